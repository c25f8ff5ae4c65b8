import java.util.Locale;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;

/**
 * Keeps a number of messages in flight, or starts them at a fixed rate, and prints a line for each
 * window as `raftmq bench --interval` does. It runs until it is killed.
 *
 * <p>A driver's arguments are ADDRESS TOPIC SIZE IN_FLIGHT RATE WINDOW_SECONDS.
 */
final class Pace {
    private static final int SUB_BITS = 6;

    final String address;
    final String topic;
    final int size;
    final int inFlight;
    final int rate;
    private final long windowNanos;
    private final Semaphore free;
    private long[] buckets = new long[64 << SUB_BITS];
    private long done;
    private long failed;

    Pace(String[] arguments) {
        address = arguments[0];
        topic = arguments[1];
        size = Integer.parseInt(arguments[2]);
        inFlight = Integer.parseInt(arguments[3]);
        rate = Integer.parseInt(arguments[4]);
        windowNanos = Long.parseLong(arguments[5]) * 1_000_000_000L;
        free = new Semaphore(inFlight);
    }

    /** Calls `send` with the time at which each message was due. */
    void run(LongConsumer send) {
        long start = System.nanoTime();
        Thread reporter = new Thread(() -> report(start));
        reporter.setDaemon(true);
        reporter.start();
        for (long sent = 0; ; sent++) {
            free.acquireUninterruptibly();
            long due = rate == 0 ? System.nanoTime() : start + (long) (sent * 1e9 / rate);
            // In steps of a millisecond, like the timer of `raftmq bench`.
            while (rate > 0 && System.nanoTime() < due) {
                LockSupport.parkNanos(1_000_000);
            }
            send.accept(due);
        }
    }

    /** A send has ended. */
    void release(Throwable error) {
        if (error != null) {
            synchronized (this) {
                if (failed++ == 0) {
                    System.err.println(error);
                }
            }
        }
        free.release();
    }

    /** A message has arrived. */
    synchronized void count(long due) {
        long nanos = Math.max(System.nanoTime() - due, 1 << SUB_BITS);
        int shift = 63 - Long.numberOfLeadingZeros(nanos) - SUB_BITS;
        buckets[(shift << SUB_BITS) + (int) (nanos >> shift) - (1 << SUB_BITS)]++;
        done++;
    }

    private double percentileMillis(double share) {
        long seen = 0;
        for (int i = 0; i < buckets.length; i++) {
            seen += buckets[i];
            if (seen > 0 && seen >= Math.round(done * share)) {
                return (((long) i % (1 << SUB_BITS) + (1 << SUB_BITS) + 1) << (i >> SUB_BITS)) / 1e6;
            }
        }
        return 0;
    }

    private void report(long start) {
        long last = start;
        for (long end = start + windowNanos; ; end += windowNanos) {
            while (System.nanoTime() < end) {
                LockSupport.parkNanos(end - System.nanoTime());
            }
            synchronized (this) {
                long now = System.nanoTime();
                System.out.println(String.format(Locale.ROOT,
                    "{\"elapsedSeconds\":%f,\"messagesPerSecond\":%f,\"failed\":%d,"
                        + "\"latencyMs\":{\"p50\":%f,\"p99\":%f,\"max\":%f}}",
                    (now - start) / 1e9, done * 1e9 / (now - last), failed, percentileMillis(0.5),
                    percentileMillis(0.99), percentileMillis(1)));
                buckets = new long[buckets.length];
                done = 0;
                failed = 0;
                last = now;
            }
        }
    }
}

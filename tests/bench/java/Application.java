import java.io.FileReader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/**
 * Threads that each wait for their send, as an application's do, beside one consumer.
 *
 * <p>A line on standard input sets a new rate: sends per second, 0 for as many as possible. A second
 * number on that line limits the threads that send. The property `credentials` names a file with
 * accessKey and secretKey.
 */
final class Application {
    static final String GROUP = "load";

    interface Send {
        void call(String key, byte[] body) throws Exception;
    }

    private record Schedule(int rate, int senders, long start, AtomicLong begun) {
        Schedule(int rate, int senders) {
            this(rate, senders, System.nanoTime(), new AtomicLong());
        }

        long next() {
            return rate == 0 ? System.nanoTime() : start + (long) (begun.getAndIncrement() * 1e9 / rate);
        }
    }

    final Pace pace;
    final Properties credentials = new Properties();
    private volatile Schedule schedule;

    Application(String[] arguments) throws IOException {
        pace = new Pace(arguments);
        String file = System.getProperty("credentials", "");
        if (!file.isEmpty()) {
            try (FileReader reader = new FileReader(file)) {
                credentials.load(reader);
            }
        }
    }

    void received(ByteBuffer body) {
        pace.countDelivery(body.getLong(0));
    }

    void run(Send send) {
        schedule = new Schedule(pace.rate, pace.inFlight);
        pace.startReports();
        List<Thread> threads = IntStream.range(0, pace.inFlight)
            .mapToObj(sender -> new Thread(() -> sendForEver(sender, send))).toList();
        threads.forEach(Thread::start);
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            Scanner line = new Scanner(input.nextLine());
            schedule = new Schedule(line.nextInt(), line.hasNextInt() ? line.nextInt() : pace.inFlight);
            threads.forEach(LockSupport::unpark);
        }
    }

    private void sendForEver(int sender, Send send) {
        String prefix = "order-" + sender + "-";
        byte[] body = new byte[pace.size];
        ThreadLocalRandom.current().nextBytes(body);
        for (long number = 0; ; number++) {
            Schedule followed = schedule;
            if (sender >= followed.senders) {
                LockSupport.park();
                continue;
            }
            long due = followed.next();
            while (System.nanoTime() < due && followed == schedule) {
                LockSupport.parkNanos(Math.min(due - System.nanoTime(), 100_000_000));
            }
            if (followed != schedule) {
                continue;
            }
            ByteBuffer.wrap(body).putLong(due);
            try {
                send.call(prefix + number, body.clone());
                pace.count(due);
            } catch (Exception error) {
                pace.fail(error);
                LockSupport.parkNanos(10_000_000);
            }
        }
    }
}

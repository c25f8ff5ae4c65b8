import java.util.Locale;

/** A histogram of the times since messages were due, within 2 %. Not thread-safe. */
final class Latencies {
    private static final int SUB_BITS = 6;

    private final long[] buckets = new long[64 << SUB_BITS];
    private double totalMillis;
    long count;

    void add(long due) {
        long nanos = Math.max(System.nanoTime() - due, 1 << SUB_BITS);
        int shift = 63 - Long.numberOfLeadingZeros(nanos) - SUB_BITS;
        buckets[(shift << SUB_BITS) + (int) (nanos >> shift) - (1 << SUB_BITS)]++;
        totalMillis += nanos / 1e6;
        count++;
    }

    private double percentileMillis(double share) {
        long seen = 0;
        for (int i = 0; i < buckets.length; i++) {
            seen += buckets[i];
            if (seen > 0 && seen >= Math.round(count * share)) {
                return (((long) i % (1 << SUB_BITS) + (1 << SUB_BITS) + 1) << (i >> SUB_BITS)) / 1e6;
            }
        }
        return 0;
    }

    String json() {
        return String.format(Locale.ROOT, "{\"p50\":%f,\"p99\":%f,\"max\":%f,\"mean\":%f}",
            percentileMillis(0.5), percentileMillis(0.99), percentileMillis(1),
            totalMillis / Math.max(count, 1));
    }
}

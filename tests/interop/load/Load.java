import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;

/** The senders' pace and reports. See Application in ../failover_clients.py. */
final class Load {
    static final int KEYS = 6;
    /** These two variables are set only by AllWays in testkit/scenarios/acts_clients.py. */
    static final String TRANSACTIONS = System.getenv("LOAD_TRANSACTIONS");
    static final List<String> WAYS = TRANSACTIONS == null ? List.of() : List.of(System.getenv("LOAD_WAYS").split(" "));
    private static final int PAUSE_MS = Integer.getInteger("load.pause", TRANSACTIONS == null ? 100 : 250);
    private static final int WORK_MS = TRANSACTIONS == null ? 0 : 80;
    private static final int TRANSACTION_PAUSE_MS = TRANSACTIONS == null ? PAUSE_MS : 10;
    private static volatile boolean sending = true;

    interface Sender {
        void send(byte[] body, int key) throws Exception;
    }

    interface Step {
        void run() throws Exception;
    }

    static void got(String body, String way) {
        System.out.println("got " + body + " " + way);
    }

    static void pause(int ms) {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }

    /** A local transaction. */
    static void work() {
        pause(WORK_MS);
    }

    /** A consumer's own loop, which goes on after an error. */
    static void poll(Step step) {
        new Thread(() -> {
            while (true) {
                try {
                    step.run();
                } catch (Exception error) {
                    System.err.println(error);
                    pause(500);
                }
            }
        }).start();
    }

    private static void repeat(String stream, Sender sender) {
        for (int number = 0; sending; number++) {
            String body = stream + ":" + number;
            try {
                pause(stream.equals("transaction") ? TRANSACTION_PAUSE_MS : PAUSE_MS);
                System.out.println("sending " + body);
                sender.send(body.getBytes(), number % KEYS);
                System.out.println("sent " + body);
            } catch (Exception error) {
                System.out.println("failed " + body + " " + error.toString().replace('\n', ' '));
            }
        }
    }

    static void run(Map<String, Sender> senders) throws InterruptedException {
        Scanner input = new Scanner(System.in);
        List<Thread> threads = new ArrayList<>();
        senders.forEach((stream, sender) -> threads.add(new Thread(() -> repeat(stream, sender))));
        try {
            System.out.println("state ready");
            input.nextLine();
            threads.forEach(Thread::start);
            input.nextLine();
            sending = false;
            for (Thread thread : threads) {
                thread.join();
            }
            System.out.println("state stopped");
            input.nextLine();
        } finally {
            Runtime.getRuntime().halt(0);
        }
    }

    static void exitOnError() {
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
    }
}

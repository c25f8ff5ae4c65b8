import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;

/** The senders' pace and reports. See Application in ../failover_clients.py. */
final class Load {
    static final int KEYS = 6;
    private static final int PAUSE_MS = Integer.getInteger("load.pause", 100);
    private static volatile boolean sending = true;

    interface Sender {
        void send(byte[] body, int key) throws Exception;
    }

    private static void repeat(String stream, Sender sender) {
        for (int number = 0; sending; number++) {
            String body = stream + ":" + number;
            try {
                Thread.sleep(PAUSE_MS);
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

import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.rocketmq.acl.common.*;
import org.apache.rocketmq.client.consumer.*;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.common.message.*;

/** Applications on rocketmq-client at its defaults, for test_findings_clients.py. One command a line. */
public class Applications {
    final AclClientRPCHook signer = new AclClientRPCHook(new SessionCredentials("shop", "secret-of-shop"));
    final Map<String, Deque<DefaultMQPushConsumer>> consumers = new HashMap<>();
    final ScheduledExecutorService timer = Executors.newScheduledThreadPool(4);

    void handle(String way, MessageExt message) {
        try {
            boolean poison = way.equals("hangs") && message.getQueueOffset() == 1 && message.getQueueId() == 0;
            Thread.sleep(poison ? Long.MAX_VALUE : 0);
        } catch (InterruptedException stopped) {
            Thread.currentThread().interrupt();
        }
    }

    void consume(String group, String topic, String tags, String way) throws Exception {
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group, signer, new AllocateMessageQueueAveragely());
        if (way.equals("named")) {
            consumer.setInstanceName("fixed");
        }
        consumer.subscribe(topic, tags);
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            handle(way, messages.get(0));
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
        consumers.computeIfAbsent(group, name -> new ArrayDeque<>()).add(consumer);
    }

    /** A task that fails, as a send may during a failover, is tried again. */
    void repeat(Callable<?> task) {
        timer.scheduleWithFixedDelay(() -> {
            try {
                task.call();
            } catch (Exception error) {
                error.printStackTrace();
            }
        }, 0, 200, TimeUnit.MILLISECONDS);
    }

    void produce(String topic, boolean traces) throws Exception {
        DefaultMQProducer producer = new DefaultMQProducer("P" + topic, signer, traces, null);
        producer.start();
        repeat(() -> producer.send(new Message(topic, "a", new byte[8])));
    }

    void transact(String group, String topic) throws Exception {
        TransactionMQProducer producer = new TransactionMQProducer(group, signer);
        producer.setTransactionListener(new TransactionListener() {
            public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
                return Math.random() < 0.1 ? LocalTransactionState.UNKNOW : LocalTransactionState.COMMIT_MESSAGE;
            }

            public LocalTransactionState checkLocalTransaction(MessageExt message) {
                return LocalTransactionState.COMMIT_MESSAGE;
            }
        });
        producer.start();
        repeat(() -> producer.sendMessageInTransaction(new Message(topic, "a", new byte[8]), null));
    }

    Object run(String[] words) throws Exception {
        switch (words[0]) {
            case "consume" -> consume(words[1], words[2], words[3], words[4]);
            case "stop" -> consumers.get(words[1]).remove().shutdown();
            case "produce" -> produce(words[1], words.length > 2);
            case "transact" -> transact(words[1], words[2]);
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    public static void main(String[] arguments) throws Exception {
        Applications applications = new Applications();
        PrintStream out = System.out;
        System.setOut(System.err);
        out.println("ok");
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            try {
                out.println("ok " + applications.run(line.split(" ")));
            } catch (Exception error) {
                error.printStackTrace();
                out.println("error " + error.toString().replace('\n', ' '));
            }
        }
        Runtime.getRuntime().halt(0);
    }
}

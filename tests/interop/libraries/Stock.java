import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import org.apache.rocketmq.acl.common.*;
import org.apache.rocketmq.client.consumer.*;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.common.message.*;
import org.apache.rocketmq.client.producer.selector.SelectMessageQueueByHash;
import org.apache.rocketmq.remoting.protocol.heartbeat.MessageModel;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;

/** Scenarios of rocketmq-client 5.3.3 at its defaults, for test_stock_client.py. */
public class Stock implements TransactionListener {
    interface Step {
        void run(int number) throws Exception;
    }

    final Map<String, Boolean> outcomes = new ConcurrentHashMap<>();
    final Map<Integer, MessageQueue> places = new ConcurrentHashMap<>();
    final AtomicInteger begun = new AtomicInteger();
    final AtomicInteger failed = new AtomicInteger();
    final AtomicInteger moved = new AtomicInteger();
    final List<Thread> threads = new ArrayList<>();
    final TransactionMQProducer producer = new TransactionMQProducer("P" + Probe.TOPIC,
        System.getenv("ACCESS_KEY") == null ? null : new AclClientRPCHook(
            new SessionCredentials(System.getenv("ACCESS_KEY"), System.getenv("SECRET_KEY"))));
    volatile boolean stopping;

    /** One in ten rolls back, and one in 97 leaves its outcome to a check-back. */
    public LocalTransactionState executeLocalTransaction(Message message, Object number) {
        LocalTransactionState state = decide(message, (int) number % 10 != 0);
        return (int) number % 97 == 0 ? LocalTransactionState.UNKNOW : state;
    }

    public LocalTransactionState checkLocalTransaction(MessageExt message) {
        return decide(message, false);
    }

    LocalTransactionState decide(Message message, boolean commit) {
        return outcomes.computeIfAbsent(new String(message.getBody()), body -> commit)
            ? LocalTransactionState.COMMIT_MESSAGE : LocalTransactionState.ROLLBACK_MESSAGE;
    }

    static Message message(int number) {
        return new Message(Probe.TOPIC, Integer.toString(number).getBytes());
    }

    void repeat(int count, int pauseMs, Step step) throws Exception {
        producer.setTransactionListener(this);
        producer.start();
        for (int i = 0; i < count; i++) {
            threads.add(new Thread(() -> {
                while (!stopping) {
                    try {
                        Thread.sleep(pauseMs);
                        step.run(begun.incrementAndGet());
                    } catch (Exception e) {
                        failed.incrementAndGet();
                    }
                }
            }));
        }
        threads.forEach(Thread::start);
    }

    void sendKeyed(int number) throws Exception {
        int key = number % 24;
        MessageQueue queue =
            producer.send(message(number), new SelectMessageQueueByHash(), key).getMessageQueue();
        if (!places.computeIfAbsent(key, k -> queue).equals(queue)) {
            moved.incrementAndGet();
        }
    }

    static void consume(String model, int pollMs) throws Exception {
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer("C" + Probe.TOPIC);
        consumer.setInstanceName(UUID.randomUUID().toString());
        consumer.setPollNameServerInterval(pollMs);
        consumer.setMessageModel(MessageModel.valueOf(model));
        consumer.setConsumeFromWhere(
            org.apache.rocketmq.common.consumer.ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(Probe.TOPIC, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            messages.forEach(message -> Probe.RECEIVED.add(new String(message.getBody())));
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        try {
            consumer.start();
        } catch (IllegalStateException e) {
            consumer.shutdown(); // The caller retries.
            throw e;
        }
    }

    static long seek(String group, long offset) throws Exception {
        DefaultLitePullConsumer consumer = new DefaultLitePullConsumer(group);
        MessageQueue queue = new MessageQueue(Probe.TOPIC, "broker-a", 0);
        consumer.setAutoCommit(false);
        consumer.setPullBatchSize(1);
        consumer.start();
        consumer.assign(List.of(queue));
        consumer.seek(queue, offset);
        long polled = consumer.poll(50000).get(0).getQueueOffset();
        consumer.commit(Set.of(queue), true);
        return polled;
    }

    static DefaultMQAdminExt admin() throws Exception {
        DefaultMQAdminExt admin = new DefaultMQAdminExt(UUID.randomUUID().toString());
        admin.start();
        return admin;
    }

    Object run(String[] words) throws Exception {
        switch (words[0]) {
            case "transactions" -> repeat(8, 0, n -> producer.sendMessageInTransaction(message(n), n));
            case "keyed" -> {
                producer.setPollNameServerInterval(Integer.parseInt(words[1]));
                repeat(1, 10, this::sendKeyed);
            }
            case "consume" -> consume(words[1], Integer.parseInt(words[2]));
            case "reset" -> admin().resetOffsetByTimestamp(Probe.TOPIC, words[1], 0, true);
            case "resetold" -> admin().resetOffsetByTimestampOld(words[1], Probe.TOPIC, 0, true);
            case "seek" -> {
                return seek(words[1], Long.parseLong(words[2]));
            }
            case "counts" -> {
                return (begun.get() - failed.get()) + " " + failed + " " + moved;
            }
            case "stop" -> {
                stopping = true;
                for (Thread thread : threads) {
                    thread.join();
                }
                return String.join(" ", outcomes.keySet().stream().filter(outcomes::get).toList());
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    public static void main(String[] arguments) {
        Probe.serve(new Stock()::run);
    }
}

import java.util.*;
import java.util.concurrent.*;
import org.apache.rocketmq.acl.common.*;
import org.apache.rocketmq.client.consumer.*;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.client.producer.selector.SelectMessageQueueByHash;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.*;

/** A load of rocketmq-client 5.3.3 at its defaults that keeps accounts, for test_scaling_load.py. */
public class Audit implements TransactionListener {
    interface Step {
        void run(int number) throws Exception;
    }

    final AclClientRPCHook signer = new AclClientRPCHook(
        new SessionCredentials(System.getenv("ACCESS_KEY"), System.getenv("SECRET_KEY")));
    final TransactionMQProducer producer = new TransactionMQProducer("Auditor", signer);
    final Map<String, Boolean> outcomes = new ConcurrentHashMap<>();
    final Queue<String> sent = new ConcurrentLinkedQueue<>();
    final Queue<String> failed = new ConcurrentLinkedQueue<>();
    final List<Thread> threads = new ArrayList<>();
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

    void repeat(Step step) {
        Thread thread = new Thread(() -> {
            for (int number = 1; !stopping; number++) {
                try {
                    Thread.sleep(20);
                    step.run(number);
                } catch (Exception e) {
                    failed.add((e + "/" + e.getCause()).replaceAll("\\s", "_"));
                }
            }
        });
        threads.add(thread);
        thread.start();
    }

    void transact(String topic, int number) throws Exception {
        producer.sendMessageInTransaction(new Message(topic, ("txn:" + number).getBytes()), number);
    }

    void sendKeyed(String topic, int number) throws Exception {
        String body = "keyed:" + number % 8 + ":" + number;
        producer.send(new Message(topic, body.getBytes()), new SelectMessageQueueByHash(), number % 8);
        sent.add(body);
    }

    /** With its place, which tells a second copy from a repeated delivery. */
    static void note(List<MessageExt> messages, MessageQueue queue) {
        messages.forEach(message -> Probe.RECEIVED.add(new String(message.getBody()) + "@"
            + queue.getBrokerName() + "/" + queue.getQueueId() + "/" + message.getQueueOffset()));
    }

    void consume(String group, String topic, boolean orderly) throws Exception {
        DefaultMQPushConsumer consumer =
            new DefaultMQPushConsumer(group, signer, new AllocateMessageQueueAveragely());
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(topic, "*");
        if (orderly) {
            consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
                note(messages, context.getMessageQueue());
                return ConsumeOrderlyStatus.SUCCESS;
            });
        } else {
            consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
                note(messages, context.getMessageQueue());
                return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            });
        }
        consumer.start();
    }

    Object run(String[] words) throws Exception {
        switch (words[0]) {
            case "transactions" -> repeat(number -> transact(words[1], number));
            case "keyed" -> repeat(number -> sendKeyed(words[1], number));
            case "consume", "orderly" -> consume(words[1], words[2], words[0].equals("orderly"));
            case "stop" -> {
                stopping = true;
                for (Thread thread : threads) {
                    thread.join();
                }
            }
            default -> {
                return String.join(" ", switch (words[0]) {
                    case "sent" -> sent;
                    case "failed" -> failed;
                    case "committed" -> outcomes.keySet().stream().filter(outcomes::get).toList();
                    default -> throw new IllegalArgumentException(words[0]);
                });
            }
        }
        return "";
    }

    public static void main(String[] arguments) throws Exception {
        Audit audit = new Audit();
        audit.producer.setTransactionListener(audit);
        audit.producer.start();
        Probe.serve(audit::run);
    }
}

import java.util.*;
import java.util.concurrent.*;
import org.apache.rocketmq.acl.common.*;
import org.apache.rocketmq.client.consumer.*;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.*;

/** Two ordinary applications on rocketmq-client at its defaults, for test_ordinary_applications.py. */
public class Forwarder implements TransactionListener {
    final AclClientRPCHook signer = new AclClientRPCHook(
        new SessionCredentials(System.getenv("ACCESS_KEY"), System.getenv("SECRET_KEY")));
    final TransactionMQProducer producer = new TransactionMQProducer("Forwarder", signer);
    final ExecutorService threads = Executors.newCachedThreadPool();
    final Set<String> rows = ConcurrentHashMap.newKeySet();
    final Set<String> denied = ConcurrentHashMap.newKeySet();

    static String row(Message message) {
        return new String(message.getBody()) + ">" + message.getUserProperty("recipient");
    }

    /** A slow one ends a second after its first check, so after 7 s. */
    public LocalTransactionState executeLocalTransaction(Message message, Object slow) {
        for (int left = (boolean) slow ? 10 : 0; left > 0; left -= denied.contains(row(message)) ? 1 : 0) {
            java.util.concurrent.locks.LockSupport.parkNanos(100_000_000);
        }
        rows.add(row(message));
        return row(message).endsWith(">7") ? LocalTransactionState.UNKNOW : LocalTransactionState.COMMIT_MESSAGE;
    }

    public LocalTransactionState checkLocalTransaction(MessageExt message) {
        if (rows.contains(row(message))) {
            return LocalTransactionState.COMMIT_MESSAGE;
        }
        denied.add(row(message));
        return LocalTransactionState.ROLLBACK_MESSAGE;
    }

    void send(Message message, int recipient, boolean slow) {
        message.putUserProperty("recipient", "" + recipient);
        threads.execute(() -> {
            while (!rows.contains(row(message))) {
                try {
                    producer.sendMessageInTransaction(message, slow);
                } catch (Exception e) {
                    e.printStackTrace();
                }
            }
        });
    }

    void forward(String from, String to) throws Exception {
        DefaultMQPushConsumer consumer =
            new DefaultMQPushConsumer("Forwarder", signer, new AllocateMessageQueueAveragely());
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(from, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (events, context) -> {
            for (int recipient = 0; recipient < 10; recipient++) {
                Message copy = new Message(to, events.get(0).getBody());
                copy.getProperties().putAll(events.get(0).getProperties());
                send(copy, recipient, false);
            }
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
    }

    Object run(String[] words) throws Exception {
        switch (words[0]) {
            case "forward" -> forward(words[1], words[2]);
            case "slow" -> send(new Message(words[1], words[2].getBytes()), 0, true);
            default -> {
                return String.join(" ", rows);
            }
        }
        return "";
    }

    public static void main(String[] arguments) throws Exception {
        Forwarder forwarder = new Forwarder();
        forwarder.producer.setTransactionListener(forwarder);
        forwarder.producer.start();
        Probe.serve(forwarder::run);
    }
}

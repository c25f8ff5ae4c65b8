import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.acl.common.*;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.common.message.*;
import org.apache.rocketmq.remoting.RPCHook;

/** rocketmq-client at its defaults. See Application in ../failover_clients.py. */
public class RemotingLoad implements TransactionListener {
    static final Map<String, LocalTransactionState> OUTCOMES = new ConcurrentHashMap<>();
    static final int GROUPS = Integer.getInteger("load.groups", 1);
    static final Map<String, Set<String>> READERS = new HashMap<>();

    public LocalTransactionState executeLocalTransaction(Message half, Object unused) {
        Load.work();
        OUTCOMES.put(new String(half.getBody()), LocalTransactionState.COMMIT_MESSAGE);
        return LocalTransactionState.COMMIT_MESSAGE;
    }

    public LocalTransactionState checkLocalTransaction(MessageExt half) {
        System.out.println("checked " + new String(half.getBody()));
        return OUTCOMES.getOrDefault(new String(half.getBody()), LocalTransactionState.UNKNOW);
    }

    static <T> T consume(List<MessageExt> messages, String way, T result) {
        messages.forEach(message -> Load.got(new String(message.getBody()), way));
        return result;
    }

    /** Returns the messages that this consumer group is the last to get. */
    static synchronized List<MessageExt> readByAll(List<MessageExt> messages, String group) {
        List<MessageExt> complete = new ArrayList<>();
        for (MessageExt message : messages) {
            String body = new String(message.getBody());
            Set<String> readers = READERS.computeIfAbsent(body, unused -> new HashSet<>());
            readers.add(group);
            if (readers.size() == GROUPS) {
                READERS.remove(body);
                complete.add(message);
            }
        }
        return complete;
    }

    static void check(SendResult result) {
        if (result.getSendStatus() != SendStatus.SEND_OK) {
            throw new IllegalStateException(result.getSendStatus().name());
        }
    }

    static DefaultMQPushConsumer consumer(String group, String topic, RPCHook user)
            throws Exception {
        var consumer = new DefaultMQPushConsumer(group, user, new AllocateMessageQueueAveragely());
        consumer.subscribe(topic, "*");
        return consumer;
    }

    static void startPush(String way, String group, String topic, RPCHook user) throws Exception {
        var push = consumer(group, topic, user);
        if (way.equals("broadcast")) {
            // By reflection, because the enum's package differs between the versions.
            var model = push.getMessageModel().getDeclaringClass();
            push.getClass().getMethod("setMessageModel", model).invoke(push, Enum.valueOf(model, "BROADCASTING"));
        } else if (way.equals("pop")) {
            push.getClass().getMethod("setClientRebalance", boolean.class).invoke(push, false);
        }
        push.registerMessageListener((MessageListenerConcurrently) (messages, context) ->
            consume(messages, way, ConsumeConcurrentlyStatus.CONSUME_SUCCESS));
        push.start();
    }

    static void startLite(String group, String topic, RPCHook user) throws Exception {
        var lite = new DefaultLitePullConsumer(group, user);
        lite.subscribe(topic, "*");
        lite.start();
        Load.poll(() -> consume(lite.poll(), "lite", null));
    }

    @SuppressWarnings("deprecation")
    static void startPull(String group, String topic, RPCHook user) throws Exception {
        var pull = new org.apache.rocketmq.client.consumer.DefaultMQPullConsumer(group, user);
        pull.setRegisterTopics(new HashSet<>(Set.of(topic)));
        pull.start();
        for (MessageQueue queue : pull.fetchSubscribeMessageQueues(topic)) {
            Load.poll(() -> {
                var result = pull.pull(queue, "*", Math.max(0, pull.fetchConsumeOffset(queue, false)), 32);
                consume(Objects.requireNonNullElse(result.getMsgFoundList(), List.of()), "pull", null);
                pull.updateConsumeOffset(queue, result.getNextBeginOffset());
                Load.pause(500);
            });
        }
    }

    public static void main(String[] arguments) throws Exception {
        Load.exitOnError();
        System.setProperty("rocketmq.namesrv.addr", arguments[0]);
        String plain = arguments[1], keyed = arguments[2];
        RPCHook user = new AclClientRPCHook(new SessionCredentials(arguments[3], arguments[4]));
        for (int number = 0; number < GROUPS; number++) {
            String group = number == 0 ? plain : plain + "-" + number;
            var push = consumer(group, plain, user);
            if (GROUPS > 1) {
                push.setInstanceName("crowd");
            }
            push.registerMessageListener((MessageListenerConcurrently) (messages, context) ->
                consume(readByAll(messages, group), "push", ConsumeConcurrentlyStatus.CONSUME_SUCCESS));
            push.start();
        }
        var orderly = consumer(keyed, keyed, user);
        orderly.registerMessageListener((MessageListenerOrderly) (messages, context) ->
            consume(messages, "orderly", ConsumeOrderlyStatus.SUCCESS));
        orderly.start();
        String transactions = Objects.requireNonNullElse(Load.TRANSACTIONS, plain);
        for (String way : Load.WAYS) {
            switch (way) {
                case "commit" -> startPush(way, transactions, transactions, user);
                case "lite" -> startLite(plain + "-lite", plain, user);
                case "pull" -> startPull(plain + "-pull", plain, user);
                default -> startPush(way, plain + "-" + way, plain, user);
            }
        }
        var producer = new TransactionMQProducer(plain + "-producers", user);
        producer.setTransactionListener(new RemotingLoad());
        producer.start();
        Load.run(Map.of(
            "plain", (body, key) -> check(producer.send(new Message(plain, body))),
            "keyed", (body, key) -> check(producer.send(new Message(keyed, body),
                (queues, message, unused) -> queues.get(key % queues.size()), null)),
            "transaction", (body, key) -> {
                try {
                    check(producer.sendMessageInTransaction(new Message(transactions, body), null));
                } finally {
                    OUTCOMES.putIfAbsent(new String(body), LocalTransactionState.ROLLBACK_MESSAGE);
                }
            }));
    }
}

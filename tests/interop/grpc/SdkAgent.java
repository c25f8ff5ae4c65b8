import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.Collectors;
import org.apache.rocketmq.client.apis.*;
import org.apache.rocketmq.client.apis.consumer.*;
import org.apache.rocketmq.client.apis.message.*;
import org.apache.rocketmq.client.apis.producer.*;

/** Drives the Java SDK at its defaults, which include TLS. See Sdk in tests/testkit/stock/grpc_sdks.py. */
public class SdkAgent {
    static final ClientServiceProvider SDK = ClientServiceProvider.loadService();
    static final Map<String, TransactionResolution> OUTCOMES = new ConcurrentHashMap<>();
    static final List<Thread> LOADS = new ArrayList<>();
    static volatile boolean loading = true;
    static ClientConfiguration configuration;
    static Producer producer;
    static final Map<String, Object> LITE = new HashMap<>();
    static final Set<String> PAUSED = ConcurrentHashMap.newKeySet();

    static void report(Object... words) {
        System.out.println(Arrays.stream(words).map(String::valueOf).collect(Collectors.joining(" ")));
    }

    static String body(MessageView message) {
        return UTF_8.decode(message.getBody()).toString();
    }

    static boolean consume(String group, MessageView message) {
        report("got", group, body(message), message.getMessageId(), message.getTag().orElse("-"),
            String.join(",", new TreeSet<>(message.getKeys())), message.getProperties().get("color"),
            System.currentTimeMillis());
        return !body(message).startsWith("poison");
    }

    static SendReceipt transact(String kind, String body, Message message) throws Exception {
        Transaction transaction = producer.beginTransaction();
        SendReceipt receipt;
        try {
            receipt = producer.send(message, transaction);
        } catch (Exception error) {
            OUTCOMES.put(body, TransactionResolution.ROLLBACK);
            throw error;
        }
        OUTCOMES.put(body, kind.endsWith("commit") ? TransactionResolution.COMMIT : TransactionResolution.ROLLBACK);
        report("decided", body, OUTCOMES.get(body));
        if (kind.equals("commit")) {
            transaction.commit();
        } else if (kind.equals("rollback")) {
            transaction.rollback();
        }
        return receipt;
    }

    static void send(String topic, String body) throws Exception {
        String[] parts = body.split(":");
        String kind = parts[0];
        MessageBuilder message = SDK.newMessageBuilder().setTopic(topic).setBody(body.getBytes(UTF_8))
            .setTag("tag").setKeys("k1", "k2").addProperty("color", "blue");
        if (kind.equals("fifo")) {
            message.setMessageGroup(parts[1]);
        } else if (kind.equals("lite")) {
            message.setLiteTopic(parts[1]);
        } else if (kind.equals("rank")) {
            message.setPriority(Integer.parseInt(parts[1]));
        } else if (kind.equals("delay") || kind.equals("recall")) {
            message.setDeliveryTimestamp(Long.parseLong(parts[1]) * 1000);
        }
        SendReceipt receipt = kind.endsWith("commit") || kind.endsWith("rollback")
            ? transact(kind, body, message.build()) : producer.send(message.build());
        if (kind.equals("recall")) {
            producer.recallMessage(topic, receipt.getRecallHandle());
        }
        report("sent", body, receipt.getMessageId());
    }

    /** Runs a step in a thread of its own until it returns false. */
    static Thread repeat(Callable<Boolean> step) {
        Thread thread = new Thread(() -> {
            for (boolean again = true; again;) {
                try {
                    Thread.sleep(25);
                    again = step.call();
                } catch (Exception error) {
                    report("failed", error);
                }
            }
        });
        thread.start();
        return thread;
    }

    static void simple(String group, String topic) throws Exception {
        SimpleConsumer consumer = SDK.newSimpleConsumerBuilder().setClientConfiguration(configuration)
            .setConsumerGroup(group).setAwaitDuration(Duration.ofSeconds(20))
            .setSubscriptionExpressions(Map.of(topic, new FilterExpression("tag"))).build();
        repeat(() -> {
            for (MessageView message : consumer.receive(16, Duration.ofSeconds(30))) {
                if (consume(group, message)) {
                    consumer.ack(message);
                } else {
                    consumer.changeInvisibleDuration(message, Duration.ofSeconds(1));
                }
            }
            return true;
        });
    }

    static void liteSimple(String group, String topic) throws Exception {
        LiteSimpleConsumer consumer = SDK.newLiteSimpleConsumerBuilder().setClientConfiguration(configuration)
            .setConsumerGroup(group).bindTopic(topic).setAwaitDuration(Duration.ofSeconds(20)).build();
        LITE.put(group, consumer);
        repeat(() -> {
            for (MessageView message : consumer.receive(16, Duration.ofSeconds(10))) {
                consume(group, message);
                consumer.ack(message);
            }
            return true;
        });
    }

    static void litePush(String group, String topic) throws Exception {
        LITE.put(group, SDK.newLitePushConsumerBuilder().setClientConfiguration(configuration)
            .setConsumerGroup(group).bindTopic(topic).setMessageListener(message -> {
                if (body(message).endsWith("pause") && PAUSED.add(group + body(message))) {
                    return ConsumeResultSuspend.of(Duration.ofSeconds(1));
                }
                return consume(group, message) ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE;
            }).build());
    }

    static void subscribe(String group, String name, OffsetOption start) throws Exception {
        if (LITE.get(group) instanceof LitePushConsumer consumer) {
            consumer.subscribeLite(name, start);
        } else {
            ((LiteSimpleConsumer) LITE.get(group)).subscribeLite(name, start);
        }
    }

    static void run(String[] words) throws Exception {
        switch (words[0]) {
            case "connect" -> {
                ClientConfigurationBuilder builder = ClientConfiguration.newBuilder().setEndpoints(words[1])
                    .setRequestTimeout(Duration.ofSeconds(Long.parseLong(words[2])));
                if (words.length > 3) {
                    builder.setCredentialProvider(new StaticSessionCredentialsProvider(words[3], words[4]));
                }
                configuration = builder.build();
            }
            case "producer" -> producer = SDK.newProducerBuilder().setClientConfiguration(configuration)
                .setTopics(words[1])
                .setTransactionChecker(half -> OUTCOMES.getOrDefault(body(half), TransactionResolution.UNKNOWN))
                .build();
            case "send" -> send(words[1], words[2]);
            case "close" -> producer.close();
            case "simple" -> simple(words[1], words[2]);
            case "push" -> SDK.newPushConsumerBuilder().setClientConfiguration(configuration)
                .setConsumerGroup(words[1]).setSubscriptionExpressions(Map.of(words[2], new FilterExpression("tag")))
                .setMessageListener(message -> consume(words[1], message) ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE)
                .build();
            case "lite_simple" -> liteSimple(words[1], words[2]);
            case "lite_push" -> litePush(words[1], words[2]);
            case "subscribe" -> subscribe(words[1], words[2],
                words.length > 3 ? OffsetOption.ofTailN(Long.parseLong(words[3])) : null);
            case "subscribed" -> report("subscribed", String.join(",",
                new TreeSet<>(((LitePushConsumer) LITE.get(words[1])).getLiteTopicSet())));
            case "load" -> {
                int[] next = {0};
                LOADS.add(repeat(() -> {
                    send(words[1], words[2] + ":" + next[0]++);
                    return loading;
                }));
            }
            case "unload" -> {
                loading = false;
                for (Thread thread : LOADS) {
                    thread.join();
                }
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
    }

    public static void main(String[] arguments) {
        for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
            try {
                run(input.nextLine().split(" "));
                report("done");
            } catch (Exception error) {
                Throwable cause = error;
                while (cause.getCause() != null) {
                    cause = cause.getCause();
                }
                report("done", cause);
            }
        }
        Runtime.getRuntime().halt(0);
    }
}

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.apis.*;
import org.apache.rocketmq.client.apis.consumer.*;
import org.apache.rocketmq.client.apis.message.*;
import org.apache.rocketmq.client.apis.producer.*;

/** The Java gRPC SDK at its defaults. See Application in ../failover_clients.py. */
public class GrpcLoad {
    static final ClientServiceProvider SDK = ClientServiceProvider.loadService();
    static final Map<String, TransactionResolution> OUTCOMES = new ConcurrentHashMap<>();

    static MessageBuilder message(String topic, byte[] body) {
        return SDK.newMessageBuilder().setTopic(topic).setBody(body);
    }

    static String body(MessageView message) {
        return UTF_8.decode(message.getBody()).toString();
    }

    static void startPush(String way, String topic, ClientConfiguration configuration) throws Exception {
        SDK.newPushConsumerBuilder().setClientConfiguration(configuration).setConsumerGroup(topic)
            .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL))
            .setMessageListener(message -> {
                Load.got(body(message), way);
                return ConsumeResult.SUCCESS;
            }).build();
    }

    static void startSimple(String topic, ClientConfiguration configuration) throws Exception {
        var simple = SDK.newSimpleConsumerBuilder().setClientConfiguration(configuration)
            .setConsumerGroup(topic + "-simple").setAwaitDuration(Duration.ofSeconds(5))
            .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL)).build();
        Load.poll(() -> {
            for (MessageView message : simple.receive(32, Duration.ofSeconds(10))) {
                Load.got(body(message), "simple");
                simple.ack(message);
            }
        });
    }

    public static void main(String[] arguments) throws Exception {
        Load.exitOnError();
        String plain = arguments[1], keyed = arguments[2];
        var configuration = ClientConfiguration.newBuilder().setEndpoints(arguments[0])
            .setCredentialProvider(new StaticSessionCredentialsProvider(arguments[3], arguments[4]))
            .build();
        String transactions = Objects.requireNonNullElse(Load.TRANSACTIONS, plain);
        Producer producer = SDK.newProducerBuilder().setClientConfiguration(configuration)
            .setTopics(plain, keyed, transactions).setTransactionChecker(half -> {
                System.out.println("checked " + body(half));
                return OUTCOMES.getOrDefault(body(half), TransactionResolution.UNKNOWN);
            }).build();
        startPush("push", plain, configuration);
        startPush("orderly", keyed, configuration);
        for (String way : Load.WAYS) {
            if (way.equals("commit")) {
                startPush(way, transactions, configuration);
            } else {
                startSimple(plain, configuration);
            }
        }
        Load.run(Map.of(
            "plain", (body, key) -> producer.send(message(plain, body).build()),
            "keyed", (body, key) -> producer.send(message(keyed, body).setMessageGroup("key" + key).build()),
            "transaction", (body, key) -> {
                try {
                    Transaction transaction = producer.beginTransaction();
                    producer.send(message(transactions, body).build(), transaction);
                    Load.work();
                    OUTCOMES.put(new String(body), TransactionResolution.COMMIT);
                    transaction.commit();
                } finally {
                    OUTCOMES.putIfAbsent(new String(body), TransactionResolution.ROLLBACK);
                }
            }));
    }
}

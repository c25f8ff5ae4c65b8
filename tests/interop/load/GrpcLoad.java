import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.Map;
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

    public static void main(String[] arguments) throws Exception {
        Load.exitOnError();
        String plain = arguments[1], keyed = arguments[2];
        var configuration = ClientConfiguration.newBuilder().setEndpoints(arguments[0])
            .setCredentialProvider(new StaticSessionCredentialsProvider(arguments[3], arguments[4]))
            .build();
        Producer producer = SDK.newProducerBuilder().setClientConfiguration(configuration)
            .setTopics(plain, keyed).setTransactionChecker(half -> OUTCOMES.getOrDefault(
                UTF_8.decode(half.getBody()).toString(), TransactionResolution.UNKNOWN)).build();
        for (String topic : List.of(plain, keyed)) {
            SDK.newPushConsumerBuilder().setClientConfiguration(configuration).setConsumerGroup(topic)
                .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL))
                .setMessageListener(message -> {
                    System.out.println("got " + UTF_8.decode(message.getBody()));
                    return ConsumeResult.SUCCESS;
                }).build();
        }
        Load.run(Map.of(
            "plain", (body, key) -> producer.send(message(plain, body).build()),
            "keyed", (body, key) -> producer.send(message(keyed, body).setMessageGroup("key" + key).build()),
            "transaction", (body, key) -> {
                try {
                    Transaction transaction = producer.beginTransaction();
                    producer.send(message(plain, body).build(), transaction);
                    OUTCOMES.put(new String(body), TransactionResolution.COMMIT);
                    transaction.commit();
                } finally {
                    OUTCOMES.putIfAbsent(new String(body), TransactionResolution.ROLLBACK);
                }
            }));
    }
}

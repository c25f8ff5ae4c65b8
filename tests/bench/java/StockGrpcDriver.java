import java.util.Map;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientConfigurationBuilder;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.apis.producer.Transaction;
import org.apache.rocketmq.client.apis.producer.TransactionResolution;

/** Transactions through the Java gRPC SDK at its defaults, which include TLS. See Application. */
public final class StockGrpcDriver {
    private static final ClientServiceProvider SDK = ClientServiceProvider.loadService();

    private static ClientConfiguration configure(Application application) {
        ClientConfigurationBuilder builder =
            ClientConfiguration.newBuilder().setEndpoints(application.pace.address);
        if (!application.credentials.isEmpty()) {
            builder.setCredentialProvider(new StaticSessionCredentialsProvider(
                application.credentials.getProperty("accessKey"),
                application.credentials.getProperty("secretKey")));
        }
        return builder.build();
    }

    public static void main(String[] arguments) throws Exception {
        Application application = new Application(arguments);
        ClientConfiguration configuration = configure(application);
        String topic = application.pace.topic;
        Producer producer = SDK.newProducerBuilder()
            .setClientConfiguration(configuration).setTopics(topic)
            .setTransactionChecker(message -> TransactionResolution.COMMIT).build();
        SDK.newPushConsumerBuilder()
            .setClientConfiguration(configuration).setConsumerGroup(Application.GROUP)
            .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL))
            .setMessageListener(message -> {
                application.received(message.getBody());
                return ConsumeResult.SUCCESS;
            }).build();
        application.run((key, body) -> {
            Transaction transaction = producer.beginTransaction();
            producer.send(SDK.newMessageBuilder().setTopic(topic).setTag("paid").setKeys(key)
                .setBody(body).build(), transaction);
            transaction.commit();
        });
    }
}

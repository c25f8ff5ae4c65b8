import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Sends through one producer of Kafka's Java client, which batches the messages in flight. At a
 * fixed rate, a message counts when a consumer has it. See Pace.
 */
public final class KafkaDriver {
    private static final int BROKERS = 3;

    /** With the brokers' defaults for partitions and replicas. */
    private static void createTopic(Pace pace) throws Exception {
        try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", pace.address))) {
            while (admin.describeCluster().nodes().get().size() < BROKERS) {
                Thread.sleep(100);
            }
            admin.createTopics(List.of(new NewTopic(pace.topic, Optional.empty(), Optional.empty())))
                .all().get();
        }
    }

    private static void consume(Pace pace, List<TopicPartition> partitions) {
        try (var consumer = new KafkaConsumer<>(
                Map.<String, Object>of("bootstrap.servers", pace.address,
                    "auto.offset.reset", "earliest"),
                new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(partitions);
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    pace.count(ByteBuffer.wrap(record.value()).getLong());
                }
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        Pace pace = new Pace(arguments);
        createTopic(pace);
        // Its defaults, 5 ms and 16 KiB, are slower with a bounded number of messages in flight.
        var producer = new KafkaProducer<>(
            Map.<String, Object>of("bootstrap.servers", pace.address, "acks", "all",
                "linger.ms", Integer.getInteger("linger.ms"), "batch.size", 128 << 10,
                "send.buffer.bytes", -1),
            new ByteArraySerializer(), new ByteArraySerializer());
        List<TopicPartition> partitions = producer.partitionsFor(pace.topic).stream()
            .map(each -> new TopicPartition(pace.topic, each.partition())).toList();
        if (pace.rate > 0) {
            new Thread(() -> consume(pace, partitions)).start();
        }
        byte[] body = new byte[pace.size];
        pace.run(due -> {
            ByteBuffer.wrap(body).putLong(due); // send() copies it.
            producer.send(new ProducerRecord<>(pace.topic, body), (metadata, error) -> {
                if (error == null && pace.rate == 0) {
                    pace.count(due);
                }
                pace.release(error);
            });
        });
    }
}

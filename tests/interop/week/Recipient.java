package bank;

import java.io.IOException;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;

/** Consumes both topics at the client's defaults, and notes each delivery with its queue offset. */
@EnableAutoConfiguration(exclude = DataSourceAutoConfiguration.class)
public class Recipient {
    @RocketMQMessageListener(topic = "Busy", consumerGroup = "busy-readers")
    public static class Busy implements RocketMQListener<MessageExt> {
        public void onMessage(MessageExt message) {
            note(message);
        }
    }

    @RocketMQMessageListener(topic = "Rare", consumerGroup = "rare-readers")
    public static class Rare implements RocketMQListener<MessageExt> {
        public void onMessage(MessageExt message) {
            note(message);
        }
    }

    private static void note(MessageExt message) {
        Journal.note("received", message.getMsgId(), Service.reference(message.getBody()),
            String.join("/", message.getTopic(), message.getBrokerName(),
                "" + message.getQueueId(), "" + message.getQueueOffset()));
    }

    public static void main(String[] arguments) throws IOException {
        try {
            new SpringApplication(Recipient.class, Busy.class, Rare.class).run(arguments);
        } catch (RuntimeException logged) {
            Runtime.getRuntime().halt(1); // The client's threads could keep the process alive.
        }
        Journal.note("listening", "-", "-", "-");
        System.in.readAllBytes(); // Ends with the test.
        Runtime.getRuntime().halt(0);
    }
}

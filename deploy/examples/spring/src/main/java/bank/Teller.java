package bank;

import java.util.Scanner;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.apache.rocketmq.spring.support.RocketMQHeaders;
import org.springframework.boot.CommandLineRunner;
import org.springframework.context.annotation.Profile;
import org.springframework.messaging.MessagingException;
import org.springframework.messaging.support.MessageBuilder;
import org.springframework.stereotype.Component;

/** Starts a payment for each line of standard input. It stands in for a web controller. */
@Component
@Profile("payer")
public class Teller implements CommandLineRunner {
    private final RocketMQTemplate broker;

    Teller(RocketMQTemplate broker) {
        this.broker = broker;
    }

    @Override
    public void run(String... arguments) {
        System.out.println("Enter payments, such as: rent 30");
        Scanner input = new Scanner(System.in);
        while (input.hasNextLine()) {
            String[] words = input.nextLine().strip().split("\\s+");
            if (words.length == 2 && words[1].matches("[1-9]\\d{0,8}")) {
                Payment payment = new Payment(words[0], Long.parseLong(words[1]));
                System.out.println(payment.reference() + ": " + pay(payment));
            } else {
                System.out.println("expected a reference and a positive amount");
            }
        }
    }

    private String pay(Payment payment) {
        var message = MessageBuilder.withPayload(payment)
            .setHeader(RocketMQHeaders.KEYS, payment.reference()).build();
        try {
            return broker.sendMessageInTransaction(Bank.TOPIC, message, payment)
                .getLocalTransactionState().name();
        } catch (MessagingException error) {
            // Nothing was debited. If the half message was stored, the checker rolls it back.
            return "not sent: " + error.getMostSpecificCause().getMessage();
        }
    }
}

package bank;

import java.util.List;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/** A pays B. The Spring profile, payer or payee, selects the service and its database. */
@SpringBootApplication
public class Bank {
    static final String TOPIC = "Payments";
    // With the default of 30 seconds, a client finds a new leader late.
    static final int ROUTE_POLL_MS = 2000;

    /** The starter has no properties for these settings, which must precede the start. */
    @Bean
    static BeanPostProcessor producerSettings() {
        return new BeanPostProcessor() {
            @Override
            public Object postProcessBeforeInitialization(Object bean, String name) {
                if (bean instanceof DefaultMQProducer producer) {
                    producer.setPollNameServerInterval(ROUTE_POLL_MS);
                    // Connects at once, so that a restarted payer gets check-backs while idle.
                    producer.setTopics(List.of(TOPIC));
                }
                return bean;
            }
        };
    }

    public static void main(String[] arguments) {
        SpringApplication application = new SpringApplication(Bank.class);
        application.addInitializers(Credentials::load);
        application.run(arguments);
    }
}

import java.util.concurrent.*;
import org.apache.rocketmq.acl.common.*;
import org.apache.rocketmq.client.consumer.*;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.client.utils.MessageUtil;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.*;

/** Consumers and request-reply on rocketmq-client at its defaults, for test_ordinary_consumers.py. */
public class Services {
    final AclClientRPCHook signer = new AclClientRPCHook(
        new SessionCredentials(System.getenv("ACCESS_KEY"), System.getenv("SECRET_KEY")));
    final DefaultMQProducer asker = new DefaultMQProducer("Asker", signer);
    final DefaultMQProducer replier = new DefaultMQProducer("Replier", signer);
    DefaultMQPushConsumer last;

    static void note(String group, Message message) {
        Probe.RECEIVED.add(group + ":" + new String(message.getBody()));
    }

    DefaultMQPushConsumer consumer(String group) {
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group, signer, new AllocateMessageQueueAveragely());
        consumer.setInstanceName("process-" + System.nanoTime());
        return last = consumer;
    }

    void consume(String group, String topic, String way) throws Exception {
        DefaultMQPushConsumer consumer = consumer(group);
        if (way.equals("broadcast")) {
            consumer.setMessageModel(Enum.valueOf(consumer.getMessageModel().getDeclaringClass(), "BROADCASTING"));
            consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        }
        consumer.subscribe(topic, way.equals("tag") ? MessageSelector.byTag("new") : MessageSelector.bySql("TAGS = 'new'"));
        if (way.equals("orderly")) {
            consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
                note(group, messages.get(0));
                return ConsumeOrderlyStatus.SUCCESS;
            });
        } else {
            consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
                note(group, messages.get(0));
                return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            });
        }
        consumer.start();
    }

    /** While this thread holds the lock of a heartbeat under way, the client skips those of its other threads. */
    void resubscribe(String topic, String expression) throws Exception {
        Object client = last.getDefaultMQPushConsumerImpl().getmQClientFactory();
        java.lang.reflect.Field lock = client.getClass().getDeclaredField("lockHeartbeat");
        lock.setAccessible(true);
        ((java.util.concurrent.locks.Lock) lock.get(client)).lock();
        java.util.concurrent.Executors.newSingleThreadExecutor().submit(() -> {
            last.subscribe(topic, MessageSelector.bySql(expression));
            return null;
        }).get();
    }

    /** As Spring does: an asynchronous send, which is not retried at another broker group. */
    void answer(String topic) throws Exception {
        DefaultMQPushConsumer consumer = consumer("Answers");
        consumer.subscribe(topic, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (requests, context) -> {
            try {
                replier.send(MessageUtil.createReplyMessage(requests.get(0), requests.get(0).getBody()), new SendCallback() {
                    public void onSuccess(SendResult result) {}

                    public void onException(Throwable error) {
                        error.printStackTrace();
                    }
                });
            } catch (Exception e) {
                e.printStackTrace();
            }
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        replier.start();
        consumer.start();
        asker.start();
    }

    /** With a selector and a callback, because 5.3.3's synchronous request() gives up as soon as its send succeeds. */
    String ask(Message question) throws Exception {
        CompletableFuture<Message> reply = new CompletableFuture<>();
        asker.request(question, (queues, message, argument) -> queues.get(0), null, new RequestCallback() {
            public void onSuccess(Message message) {
                reply.complete(message);
            }

            public void onException(Throwable error) {
                reply.completeExceptionally(error);
            }
        }, 10_000);
        return new String(reply.get().getBody());
    }

    Object run(String[] words) throws Exception {
        switch (words[0]) {
            case "consume" -> consume(words[1], words[2], words[3]);
            case "resubscribe" -> resubscribe(words[1], words[2]);
            case "answer" -> answer(words[1]);
            default -> {
                return ask(new Message(words[1], words[2].getBytes()));
            }
        }
        return "";
    }

    public static void main(String[] arguments) throws Exception {
        Probe.serve(new Services()::run);
    }
}

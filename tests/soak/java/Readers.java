import java.util.HashMap;
import java.util.Map;
import org.apache.rocketmq.client.consumer.*;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;

/** Consumers that journal every delivery. A reader's name is its consumer group. */
final class Readers {
    private static final int FAILS_EVERY = 47;
    private static final int HISTORY_STALL_MS = 90000;
    private final Journal journal;
    private final Map<String, DefaultMQPushConsumer> running = new HashMap<>();

    Readers(Journal journal) {
        this.journal = journal;
    }

    void start(String reader, String mode, String topic) throws Exception {
        var consumer = Soak.configure(
            new DefaultMQPushConsumer(reader, Soak.user(), new AllocateMessageQueueAveragely()));
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.setConsumeThreadMin(2);
        consumer.setAwaitTerminationMillisWhenShutdown(5000);
        consumer.subscribe(topic, "*");
        if (mode.equals("pop")) {
            consumer.setClientRebalance(false);
            consumer.setPopInvisibleTime(10000);
        }
        if (mode.equals("orderly")) {
            consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
                context.setSuspendCurrentQueueTimeMillis(50);
                return consume(reader, mode, messages.get(0)) ? ConsumeOrderlyStatus.SUCCESS
                    : ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT;
            });
        } else {
            consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
                context.setDelayLevelWhenNextConsume(mode.equals("pop") ? 0 : 1);
                return consume(reader, mode, messages.get(0))
                    ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS
                    : ConsumeConcurrentlyStatus.RECONSUME_LATER;
            });
        }
        consumer.start();
        running.put(reader, consumer);
    }

    void stop(String reader) {
        running.remove(reader).shutdown();
    }

    private boolean consume(String reader, String mode, MessageExt message) {
        Body body = Body.parse(message.getBody());
        if (body == null) {
            journal.note("wrong", reader, "got a corrupt body:", message.getMsgId());
            return true;
        }
        if (mode.equals("pop") && message.getProperty("POP_CK") == null) {
            journal.note("wrong", reader, "pulled instead of popping", body);
        }
        // A client that sends a retry itself, and needs two attempts for that, drops the count.
        boolean retry =
            message.getReconsumeTimes() > 0 || message.getProperty("RETRY_TOPIC") != null;
        boolean done = retry || mode.equals("steady") || mode.equals("history")
            || body.number() % FAILS_EVERY != 0;
        // A retry's offset may be one of the retry topic.
        String queue = retry ? "-" : message.getBrokerName() + "/" + message.getQueueId();
        journal.note("got", body, reader, done ? "done" : "later", queue, message.getQueueOffset());
        return done;
    }

    /** Reads all that is stored. It commits no offset, which a retirement would wait for. */
    @SuppressWarnings("deprecation")
    void readHistory(String reader, String[] topics) throws Exception {
        var consumer = Soak.configure(new DefaultMQPullConsumer(reader, Soak.user()));
        consumer.start();
        try {
            for (String topic : topics) {
                for (MessageQueue queue : consumer.fetchSubscribeMessageQueues(topic)) {
                    readQueue(reader, consumer, queue);
                }
            }
        } finally {
            consumer.shutdown();
        }
    }

    @SuppressWarnings("deprecation")
    private void readQueue(String reader, DefaultMQPullConsumer consumer, MessageQueue queue)
            throws Exception {
        long offset = 0, end = Long.MAX_VALUE, progress = System.currentTimeMillis();
        Object last = null;
        while (offset < end) {
            if (System.currentTimeMillis() - progress > HISTORY_STALL_MS) {
                throw new IllegalStateException(queue + " stays at " + offset + ": " + last);
            }
            try {
                PullResult result = consumer.pull(queue, "*", offset, 32);
                last = result;
                end = Math.min(end, result.getMaxOffset());
                if (result.getPullStatus() == PullStatus.FOUND) {
                    result.getMsgFoundList().forEach(found -> consume(reader, "history", found));
                }
                if (result.getNextBeginOffset() > offset) {
                    offset = result.getNextBeginOffset();
                    progress = System.currentTimeMillis();
                    continue;
                }
            } catch (Exception error) {
                last = error;
            }
            Thread.sleep(100);
        }
    }
}

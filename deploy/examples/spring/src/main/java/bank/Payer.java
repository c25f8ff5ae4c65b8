package bank;

import org.apache.rocketmq.spring.annotation.RocketMQTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionState;
import org.apache.rocketmq.spring.support.RocketMQHeaders;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.annotation.Profile;
import org.springframework.dao.DataAccessException;
import org.springframework.dao.DataIntegrityViolationException;
import org.springframework.dao.DuplicateKeyException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.messaging.Message;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.support.TransactionTemplate;

/** Debits A. The first row that transaction_log gets for a transaction id decides its outcome. */
@Profile("payer")
@RocketMQTransactionListener
public class Payer implements RocketMQLocalTransactionListener {
    private static final Logger LOG = LoggerFactory.getLogger(Payer.class);
    private final JdbcTemplate database;
    private final TransactionTemplate transaction;

    Payer(JdbcTemplate database, TransactionTemplate transaction) {
        this.database = database;
        this.transaction = transaction;
    }

    @Override
    public RocketMQLocalTransactionState executeLocalTransaction(Message message, Object argument) {
        Payment payment = (Payment) argument;
        try {
            transaction.executeWithoutResult(status -> {
                database.update("INSERT INTO transaction_log VALUES (?, 'COMMIT')", id(message));
                database.update("INSERT INTO payment VALUES (?, ?)",
                    payment.reference(), payment.amount());
                database.update("UPDATE account SET balance = balance - ? WHERE name = 'A'",
                    payment.amount());
            });
            return RocketMQLocalTransactionState.COMMIT;
        } catch (DataIntegrityViolationException rejected) {
            // The checker came first, the reference is already paid, or A lacks the money.
            return RocketMQLocalTransactionState.ROLLBACK;
        } catch (DataAccessException | TransactionException error) {
            // A commit that reports an error may still have happened.
            LOG.warn("the checker will decide {}", payment, error);
            return RocketMQLocalTransactionState.UNKNOWN;
        }
    }

    @Override
    public RocketMQLocalTransactionState checkLocalTransaction(Message message) {
        try {
            return RocketMQLocalTransactionState.valueOf(decide(id(message)));
        } catch (DataAccessException error) {
            LOG.warn("cannot check transaction {}", id(message), error);
            return RocketMQLocalTransactionState.UNKNOWN;
        }
    }

    private String decide(String id) {
        try {
            // A missing row may mean that the debit has yet to run. This row makes it fail.
            database.update("INSERT INTO transaction_log VALUES (?, 'ROLLBACK')", id);
            return "ROLLBACK";
        } catch (DuplicateKeyException decided) {
            return database.queryForObject(
                "SELECT outcome FROM transaction_log WHERE id = ?", String.class, id);
        }
    }

    private static String id(Message<?> message) {
        return message.getHeaders()
            .get(RocketMQHeaders.PREFIX + RocketMQHeaders.TRANSACTION_ID, String.class);
    }
}

import java.util.*;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.serialization.StringSerializer;

/** A transaction with a record and an offset. After an error it is aborted and tried again; when that fails, by a new producer. */
final class Transactions {
    private Transactions() {}

    static void work(String topic) throws Exception {
        for (int i = 0; i < 3; i++) {
            try (KafkaProducer<String, String> p = new KafkaProducer<>(Answers.properties("transactional.id", topic, "linger.ms", "0",
                    "max.block.ms", "" + Answers.LIMIT.toMillis(), "delivery.timeout.ms", "" + Answers.LIMIT.toMillis()),
                    new StringSerializer(), new StringSerializer())) {
                p.initTransactions();
                if (by(p, topic)) {
                    return;
                }
            } catch (KafkaException e) {
                note(e);
            }
        }
        throw new IllegalStateException("no transaction is committed any more");
    }

    static boolean by(KafkaProducer<String, String> p, String topic) throws Exception {
        for (int i = 0; i < 3; i++) {
            try {
                p.beginTransaction();
                p.send(new ProducerRecord<>(topic, 0, null, "" + i));
                p.sendOffsetsToTransaction(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(1)), new ConsumerGroupMetadata(topic));
                p.commitTransaction();
                return true;
            } catch (KafkaException e) {
                note(e);
                p.abortTransaction(); // what ends the producer is thrown here, too
            }
        }
        return false;
    }

    /** note takes what the client declares for transactions: its own exceptions, bare or around those of the broker. */
    static void note(KafkaException e) throws Exception {
        Answers.note(e instanceof ApiException || !(e.getCause() instanceof ApiException) ? new ApiException(e.toString()) : e.getCause());
    }
}

package billing;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.BiConsumer;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The correct service: it turns each order into an invoice and a notification, exactly once. */
final class Service {
    /** This must differ between instances of the service, and stay the same across restarts. */
    private static final String INSTANCE = "billing-1";

    static final Logger LOG = LoggerFactory.getLogger("billing");
    static volatile boolean stopping;

    private Service() {}

    /** Writes all effects of an order in the transaction that commits its offset. */
    static void exactlyOnce() {
        transact((producer, orders) -> {
            for (var order : orders) {
                producer.send(invoice(order));
                producer.send(notification(order));
            }
        });
    }

    /** Commits what process writes together with the offsets of its input. */
    static void transact(BiConsumer<Producer<String, String>, ConsumerRecords<String, String>> process) {
        try (var producer = newProducer(Map.of("transactional.id", INSTANCE))) {
            retry(producer::initTransactions); // aborts the transaction of a crashed predecessor
            consume((consumer, orders) -> {
                producer.beginTransaction();
                try {
                    process.accept(producer, orders);
                    retry(() -> producer.sendOffsetsToTransaction(orders.nextOffsets(), consumer.groupMetadata()));
                    retry(producer::commitTransaction); // fails if a write has failed
                } catch (KafkaException e) {
                    LOG.warn("aborting", e);
                    retry(producer::abortTransaction); // throws after a fatal error, such as fencing
                    for (var partition : orders.partitions()) {
                        consumer.seek(partition, orders.records(partition).get(0).offset());
                    }
                }
            });
        }
    }

    /** Repeats a transactional call until its outcome is known. */
    private static void retry(Runnable call) {
        while (true) {
            try {
                call.run();
                return;
            } catch (TimeoutException e) {
                LOG.warn("retrying", e);
            }
        }
    }

    /** Passes orders to process until the service stops. */
    static void consume(BiConsumer<Consumer<String, String>, ConsumerRecords<String, String>> process) {
        var settings = connection(Map.of(
                "group.id", "billing",
                "group.instance.id", INSTANCE, // a restart does not wait for the session timeout
                "enable.auto.commit", false,
                "auto.offset.reset", "earliest",
                "isolation.level", "read_committed"));
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (!stopping) {
                var orders = consumer.poll(Duration.ofMillis(500));
                if (!orders.isEmpty()) {
                    process.accept(consumer, orders);
                }
            }
        }
    }

    static Producer<String, String> newProducer(Map<String, Object> settings) {
        return new KafkaProducer<>(connection(settings), new StringSerializer(), new StringSerializer());
    }

    /** Returns the settings of every client, and more. */
    private static Map<String, Object> connection(Map<String, Object> more) {
        var settings = new HashMap<>(more);
        settings.put("bootstrap.servers", System.getenv().getOrDefault("MILLRACE_BROKERS", "127.0.0.1:9092"));
        return settings;
    }

    static ProducerRecord<String, String> invoice(ConsumerRecord<String, String> order) {
        String text = order.value() == null ? "" : order.value().toUpperCase(Locale.ROOT);
        return new ProducerRecord<>("invoices", null, order.key(), text, order.headers());
    }

    static ProducerRecord<String, String> notification(ConsumerRecord<String, String> order) {
        return new ProducerRecord<>("notifications", order.key(), "order " + order.key() + " was billed");
    }
}

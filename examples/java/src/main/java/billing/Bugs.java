package billing;

import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;

/** Three classic mistakes, which {@code millrace chaos} finds. */
final class Bugs {
    private Bugs() {}

    /** Loses the orders that it holds when it crashes. */
    static void commitBeforeProcessing() {
        try (var producer = Service.newProducer(Map.of())) {
            Service.consume((consumer, orders) -> {
                commit(consumer); // BUG: this belongs after the write
                write(producer, orders, Service::invoice);
            });
        }
    }

    /** Writes an invoice twice when the response to its write is lost. */
    static void noIdempotence() {
        try (var producer = Service.newProducer(Map.of("enable.idempotence", false))) { // BUG: the broker cannot recognize a retry
            Service.consume((consumer, orders) -> {
                write(producer, orders, Service::invoice);
                commit(consumer);
            });
        }
    }

    /** Notifies customers of invoices that an abort takes back, and then notifies them again. */
    static void abortedSideEffects() {
        try (var notifier = Service.newProducer(Map.of())) { // BUG: its writes are outside the transaction
            Service.transact((producer, orders) -> {
                orders.forEach(order -> producer.send(Service.invoice(order)));
                write(notifier, orders, Service::notification);
            });
        }
    }

    /** Writes a record for each order, and waits until all are acknowledged. */
    private static void write(Producer<String, String> producer, ConsumerRecords<String, String> orders,
            Function<ConsumerRecord<String, String>, ProducerRecord<String, String>> transform) {
        var results = new ArrayList<Future<?>>();
        orders.forEach(order -> results.add(producer.send(transform.apply(order))));
        try {
            for (var result : results) {
                result.get();
            }
        } catch (ExecutionException | InterruptedException e) {
            throw new KafkaException(e);
        }
    }

    /** Only logs a failure, because the next commit covers these offsets too. */
    private static void commit(Consumer<String, String> consumer) {
        try {
            consumer.commitSync();
        } catch (KafkaException e) {
            Service.LOG.warn("committing", e);
        }
    }
}

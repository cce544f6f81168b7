import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The work of a producer and of consumers, once for each line TOPIC API PROTOCOL. It answers OUTCOME and what was told.
 *
 * <p>PROTOCOL is that of the group. With read, or minimum, there is only a consumer without a group; with follow, only one with a group.
 * With admin there is an administrator, with transactions a producer that has them.
 */
final class Answers {
    static final Duration LIMIT = Duration.ofSeconds(5);
    /** warm is set when a consumer has read: a busy machine takes longer than LIMIT to load the classes of the first one. */
    static boolean warm;
    static final int TRIES = 10;

    static String brokers;
    static String id;
    /** told is the first error that the application got, or null. */
    static String told;

    private Answers() {}

    public static void main(String[] args) throws Exception {
        brokers = args[0];
        id = args[1];
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            String[] f = line.split("\t");
            told = null;
            String outcome;
            try {
                work(f[0], f[1], f[2]);
                outcome = told == null ? "goes on" : "reports";
            } catch (Throwable t) { // whatever the client throws is what came of the answer
                outcome = "ends";
                told = t + (told == null ? "" : ", after " + told);
            }
            System.out.println(outcome + "\t" + (told == null ? "" : told.replaceAll("\\s+", " ")));
        }
    }

    static Properties properties(String... more) {
        Properties p = new Properties();
        String[] all = {
            "bootstrap.servers", brokers, "client.id", id, "retry.backoff.ms", "20", "retry.backoff.max.ms", "100",
            "request.timeout.ms", "5000",
        };
        for (String[] list : new String[][] {all, more}) {
            for (int i = 0; i < list.length; i += 2) {
                p.put(list[i], list[i + 1]);
            }
        }
        return p;
    }

    static KafkaConsumer<String, String> consumer(String... more) {
        Properties p = properties("enable.auto.commit", "false", "auto.offset.reset", "earliest", "fetch.max.wait.ms", "100",
                "default.api.timeout.ms", "" + LIMIT.toMillis());
        p.putAll(properties(more));
        return new KafkaConsumer<>(p, new StringDeserializer(), new StringDeserializer());
    }

    static void work(String topic, String api, String protocol) throws Exception {
        if (protocol.equals("admin")) {
            Admins.work(topic, api);
            return;
        }
        if (protocol.equals("transactions")) {
            Transactions.work(topic);
            return;
        }
        if (protocol.equals("read") || protocol.equals("minimum")) {
            alone(topic, protocol.equals("read") ? new String[0] : new String[] {
                "fetch.min.bytes", "1000000", "max.partition.fetch.bytes", "1000000", "fetch.max.wait.ms", "4000"});
            return;
        }
        try (KafkaProducer<String, String> p = new KafkaProducer<>(
                properties("linger.ms", "0", "max.block.ms", "" + LIMIT.toMillis(), "delivery.timeout.ms", "" + LIMIT.toMillis()),
                new StringSerializer(), new StringSerializer())) {
            if (!protocol.equals("follow")) {
                for (int i = 0; i < 3; i++) {
                    send(p, topic, "" + i);
                }
                alone(topic);
            }
            String[] group = protocol.equals("consumer") ? new String[] {"group.id", topic, "group.protocol", "consumer"}
                    : new String[] {"group.id", topic, "session.timeout.ms", "1500", "heartbeat.interval.ms", "100"};
            try (KafkaConsumer<String, String> c = consumer(group)) {
                c.subscribe(List.of(topic));
                read(c, "0", "1", "2");
                commit(c);
                if (api.equals("Heartbeat")) {
                    stay(c);
                    send(p, topic, "3");
                    read(c, "3");
                    commit(c);
                }
            }
        }
    }

    static void alone(String topic, String... more) throws Exception {
        try (KafkaConsumer<String, String> c = consumer(more)) {
            c.assign(List.of(new TopicPartition(topic, 0)));
            read(c, "0", "1", "2");
        }
    }

    /** note takes an error that the client declares; any other one is unexpected also to the client, and ends it. */
    static void note(Throwable t) throws Exception {
        if (!(t instanceof ApiException || t instanceof CommitFailedException)) {
            throw t instanceof Exception e ? e : new Exception(t);
        }
        if (told == null) {
            told = t.toString();
        }
    }

    static void send(KafkaProducer<String, String> p, String topic, String value) throws Exception {
        for (int i = 0; i < TRIES; i++) {
            try {
                p.send(new ProducerRecord<>(topic, 0, null, value)).get();
                return;
            } catch (ExecutionException e) {
                note(e.getCause());
            } catch (ApiException e) {
                note(e);
            }
        }
        throw new IllegalStateException("the producer sends nothing any more");
    }

    /** read polls until all values have come; a record may come again. */
    static void read(KafkaConsumer<String, String> c, String... values) throws Exception {
        Set<String> missing = new TreeSet<>(List.of(values));
        long end = System.nanoTime() + LIMIT.toNanos() * (warm ? 1 : 4);
        while (!missing.isEmpty()) {
            if (System.nanoTime() > end) {
                throw new IllegalStateException("the consumer reads nothing any more");
            }
            try {
                for (ConsumerRecord<String, String> r : c.poll(Duration.ofMillis(100))) {
                    missing.remove(r.value());
                }
            } catch (ApiException e) {
                note(e);
            }
        }
        warm = true;
    }

    static void commit(KafkaConsumer<String, String> c) throws Exception {
        for (int i = 0; i < TRIES; i++) {
            try {
                c.commitSync();
                return;
            } catch (ApiException | CommitFailedException e) {
                note(e);
                stay(c); // a member that was sent away joins again
            }
        }
        throw new IllegalStateException("the consumer commits nothing any more");
    }

    /** stay polls for a few heartbeats. */
    static void stay(KafkaConsumer<String, String> c) throws Exception {
        for (int i = 0; i < 5; i++) {
            try {
                c.poll(Duration.ofMillis(100));
            } catch (ApiException e) {
                note(e);
            }
        }
    }
}

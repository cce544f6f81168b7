import java.io.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/**
 * One instance of a service at the client's defaults: Instance BROKERS PROPERTIES TOPIC NAME PROTOCOL...
 * It runs until its input ends, with a consumer for each group protocol. migration_instances.go describes its output.
 */
public final class Instance {
    private static volatile boolean stopping;

    private Instance() {}

    public static void main(String[] args) throws IOException {
        Properties p = new Properties();
        try (Reader file = new FileReader(args[1])) {
            p.load(file);
        }
        p.put("bootstrap.servers", args[0]);
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> System.out.println("failed " + e));
        new Thread(() -> produce(p, args[2], args[3])).start();
        for (String protocol : Arrays.copyOfRange(args, 4, args.length)) {
            new Thread(() -> consume((Properties) p.clone(), args[2], protocol)).start();
        }
        System.in.readAllBytes();
        stopping = true;
    }

    private static void produce(Properties p, String topic, String name) {
        StringSerializer text = new StringSerializer();
        try (Producer<String, String> producer = new KafkaProducer<>(p, text, text)) {
            for (int n = 0; !stopping; n++) {
                String value = name + ":" + n;
                producer.send(new ProducerRecord<>(topic, value, value), (at, e) -> System.out.println(
                    e == null ? "acked " + value + " " + at.partition() + "/" + at.offset() : "failed " + e));
                Thread.sleep(100);
            }
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    private static void consume(Properties p, String topic, String protocol) {
        String group = "java-" + protocol;
        p.put("group.id", group);
        p.put("group.protocol", protocol);
        p.put("auto.offset.reset", "earliest");
        StringDeserializer text = new StringDeserializer();
        try (Consumer<String, String> consumer = new KafkaConsumer<>(p, text, text)) {
            consumer.subscribe(List.of(topic));
            while (!stopping) {
                for (ConsumerRecord<String, String> r : consumer.poll(Duration.ofMillis(200))) {
                    System.out.println("read " + group + " " + r.partition() + "/" + r.offset());
                }
            }
        }
    }
}

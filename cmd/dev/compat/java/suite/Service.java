import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** A service at the client's defaults: Service BROKERS GROUP NAME. migration_clients.go describes it. */
public final class Service {
    private static volatile boolean stopping;

    private Service() {}

    public static void main(String[] args) throws IOException {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> System.out.println("failed " + e));
        new Thread(() -> produce(args[0], args[1], args[2])).start();
        new Thread(() -> consume(args[0], args[1])).start();
        System.in.readAllBytes();
        stopping = true;
    }

    private static void produce(String brokers, String topic, String name) {
        StringSerializer text = new StringSerializer();
        Map<String, Object> config = Map.of("bootstrap.servers", brokers);
        try (Producer<String, String> producer = new KafkaProducer<>(config, text, text)) {
            for (int n = 0; !stopping; n++) {
                String key = name + ":" + n;
                producer.send(new ProducerRecord<>(topic, key, key),
                    (at, e) -> System.out.println(e == null ? "acked " + key : "failed " + e));
                Thread.sleep(200);
            }
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    private static void consume(String brokers, String group) {
        String protocol = group.substring("java-".length());
        Map<String, Object> config = Map.of("bootstrap.servers", brokers, "group.id", group, "group.protocol", protocol);
        StringDeserializer text = new StringDeserializer();
        try (Consumer<String, String> consumer = new KafkaConsumer<>(config, text, text)) {
            consumer.subscribe(List.of(group, "quiet"));
            while (!stopping) {
                for (ConsumerRecord<String, String> r : consumer.poll(Duration.ofMillis(200))) {
                    System.out.println("read " + r.key());
                }
            }
        }
    }
}

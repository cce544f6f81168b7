import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

/** Runs producers and consumers at the client's defaults. differences_clients.go describes the commands. */
public final class DefaultsDriver {
    private Producer<String, String> producer;
    private List<Future<RecordMetadata>> pending = new ArrayList<>();

    private DefaultsDriver() {}

    public static void main(String[] args) throws IOException {
        Map<String, DefaultsDriver> members = new HashMap<>();
        ExecutorService threads = Executors.newCachedThreadPool();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            List<String> words = List.of(line.split(" "));
            DefaultsDriver member = members.computeIfAbsent(words.get(0), name -> new DefaultsDriver());
            threads.execute(() -> System.out.println(words.get(0) + " " + member.answer(words)));
        }
        System.exit(0);
    }

    private synchronized String answer(List<String> words) {
        try {
            return "ok " + run(words.get(1), words.subList(2, words.size()));
        } catch (ExecutionException | InterruptedException | RuntimeException e) {
            return ("error " + e + (e.getCause() == null ? "" : ": " + e.getCause())).replace('\n', ' ');
        }
    }

    private String run(String command, List<String> args) throws ExecutionException, InterruptedException {
        switch (command) {
            case "open" -> open(args.get(0), args.get(1), args.get(2).equals("transactional"));
            case "begin" -> producer.beginTransaction();
            case "send" -> send(args.get(0), args.subList(1, args.size()));
            case "flush" -> flush();
            case "commit" -> producer.commitTransaction();
            case "abort" -> {
                pending.clear();
                producer.abortTransaction();
            }
            case "close" -> producer.close();
            case "consume" -> {
                return consume(args.get(0), args.get(1), args.get(2), Integer.parseInt(args.get(3)));
            }
            default -> throw new IllegalArgumentException("unknown command " + command);
        }
        return "";
    }

    private void open(String brokers, String id, boolean transactional) {
        Map<String, Object> config =
            new HashMap<>(Map.of("bootstrap.servers", brokers, "client.id", id, "enable.idempotence", true));
        if (transactional) {
            config.put("transactional.id", id);
        }
        producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        if (transactional) {
            producer.initTransactions();
        }
    }

    private void send(String topic, List<String> records) {
        for (String record : records) {
            String[] parts = record.split("=", 2);
            pending.add(producer.send(new ProducerRecord<>(topic, parts[0].isEmpty() ? null : parts[0], parts[1])));
        }
    }

    private void flush() throws ExecutionException, InterruptedException {
        List<Future<RecordMetadata>> results = pending;
        pending = new ArrayList<>();
        producer.flush();
        for (Future<RecordMetadata> result : results) {
            result.get();
        }
    }

    private static String consume(String brokers, String group, String topic, int count) {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", brokers, "client.id", group, "group.id", group, "auto.offset.reset", "earliest");
        List<String> values = new ArrayList<>();
        StringDeserializer text = new StringDeserializer();
        try (Consumer<String, String> consumer = new KafkaConsumer<>(config, text, text)) {
            consumer.subscribe(List.of(topic));
            while (values.size() < count) {
                consumer.poll(Duration.ofMillis(200)).forEach(record -> values.add(record.value()));
            }
        }
        return String.join(" ", values);
    }
}

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Runs Java's share consumers for the checks in shares.go. The protocol is described in share_driver.go. One instance is one member. */
public final class ShareDriver {
    private static final Duration POLL = Duration.ofMillis(200);

    private final ExecutorService thread = Executors.newSingleThreadExecutor();
    /** The records of the last poll, by PARTITION:OFFSET. */
    private final Map<String, ConsumerRecord<String, String>> held = new HashMap<>();
    private KafkaShareConsumer<String, String> consumer;

    private ShareDriver() {}

    public static void main(String[] args) throws IOException {
        Harness.brokers = args[0];
        Map<String, ShareDriver> members = new HashMap<>();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            List<String> words = List.of(line.split(" "));
            ShareDriver member = members.computeIfAbsent(words.get(0), name -> new ShareDriver());
            member.thread.execute(() -> System.out.println(words.get(0) + " " + member.answer(words.get(1), words.subList(2, words.size()))));
        }
        System.exit(0);
    }

    private String answer(String command, List<String> args) {
        try {
            switch (command) {
                case "join" -> join(args.get(0), args.get(1), args.get(2), args.get(3));
                case "poll" -> {
                    return "ok " + String.join(" ", poll());
                }
                case "commit" -> commit(args);
                case "close" -> consumer.close();
                default -> throw new IllegalArgumentException("unknown command " + command);
            }
            return "ok";
        } catch (RuntimeException e) {
            return "error " + e.toString().replace('\n', ' ');
        }
    }

    private void join(String group, String topic, String mode, String limit) {
        Properties p = Harness.properties("group.id", group, "share.acknowledgement.mode", mode);
        if (!limit.equals("0")) {
            p.put("share.acquire.mode", "record_limit");
            p.put("max.poll.records", limit);
        }
        consumer = new KafkaShareConsumer<>(p, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
    }

    private List<String> poll() {
        List<String> deliveries = new ArrayList<>();
        held.clear();
        for (ConsumerRecord<String, String> r : consumer.poll(POLL)) {
            String position = r.partition() + ":" + r.offset();
            held.put(position, r);
            deliveries.add(position + ":" + r.deliveryCount().orElseThrow() + ":" + r.value());
        }
        return deliveries;
    }

    private void commit(List<String> acks) {
        boolean renews = false;
        for (String ack : acks) {
            int colon = ack.lastIndexOf(':');
            AcknowledgeType type = AcknowledgeType.valueOf(ack.substring(colon + 1));
            renews |= type == AcknowledgeType.RENEW;
            consumer.acknowledge(held.get(ack.substring(0, colon)), type);
        }
        for (Optional<KafkaException> failure : consumer.commitSync().values()) {
            if (failure.isPresent()) {
                throw failure.get();
            }
        }
        // A renewed record can be acknowledged again only after a poll has returned it.
        while (renews) {
            renews = poll().isEmpty();
        }
    }
}

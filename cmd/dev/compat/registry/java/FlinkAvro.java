import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.avro.AvroSchema;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.CachedSchemaRegistryClient;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.SchemaRegistryClient;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.entities.SchemaReference;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.exceptions.RestClientException;
import org.apache.flink.avro.shaded.org.apache.avro.Schema;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericRecord;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericRecordBuilder;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroDeserializationSchema;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroSerializationSchema;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Checks Flink's Avro format and Confluent's Java client inside it. registry.go describes the arguments and the checks. */
public final class FlinkAvro {
    private static final int PER_VERSION = 10;
    private static final String[] URLS = System.getenv("COMPAT_URLS").split(",");
    private static final String FIRST = URLS[0];
    private static final String LAST = URLS[URLS.length - 1];

    private final String prefix;
    private final String topic;
    private final Map<String, Object> kafkaConfig = new HashMap<>();
    private final Map<String, Object> registryConfig = new HashMap<>();
    private final KafkaProducer<byte[], byte[]> producer;
    private final Schema one = schema("1");
    private final Schema two = schema("2");
    private final Schema incompatible = schema("incompatible");

    private interface Action {
        void run() throws Exception;
    }

    private FlinkAvro(String brokers, String prefix) throws IOException {
        this.prefix = prefix;
        topic = prefix + "-avro";
        kafkaConfig.put("bootstrap.servers", brokers);
        String user = System.getenv("COMPAT_USER");
        if (user != null) {
            String password = System.getenv("COMPAT_PASSWORD");
            Map<String, String> trust = Map.of("ssl.truststore.location", System.getenv("COMPAT_TRUST"), "ssl.truststore.type", "PKCS12",
                "ssl.truststore.password", "millrace");
            kafkaConfig.putAll(trust);
            kafkaConfig.putAll(Map.of("security.protocol", "SASL_SSL", "sasl.mechanism", System.getenv("COMPAT_MECHANISM"), "sasl.jaas.config",
                "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"%s\" password=\"%s\";".formatted(user, password.replace("\"", "\\\""))));
            trust.forEach((name, value) -> registryConfig.put("schema.registry." + name, value));
            registryConfig.putAll(Map.of("basic.auth.credentials.source", "USER_INFO", "basic.auth.user.info", user + ":" + password));
        }
        producer = new KafkaProducer<>(kafkaConfig, new ByteArraySerializer(), new ByteArraySerializer());
    }

    public static void main(String[] args) throws IOException {
        FlinkAvro checks = new FlinkAvro(args[0], args[1]);
        System.out.println("version\t" + ConfluentRegistryAvroSerializationSchema.class.getPackage().getImplementationVersion());
        check("Avro", checks::roundTrip);
        check("Avro, evolution", checks::evolution);
        check("Avro, from franz-go", () -> checks.expect(LAST, args[2] + "-avro", checks.two, 2 * PER_VERSION));
        check("validation", checks::validation);
        check("administration", checks::administration);
        check("Avro references", checks::references);
        checks.producer.close();
    }

    private static void check(String name, Action action) {
        try {
            action.run();
            System.out.println("ok\tschema registry\t" + name + "\t");
        } catch (Exception e) {
            System.out.println("FAIL\tschema registry\t" + name + "\t" + (e + ": " + rootCause(e)).replaceAll("\\s+", " "));
        }
    }

    private void roundTrip() throws Exception {
        produce(FIRST, one, 1);
        expect(LAST, topic, one, PER_VERSION);
    }

    private void evolution() throws Exception {
        produce(LAST, two, PER_VERSION + 1);
        GenericRecord wrong = order(incompatible, 1);
        wrong.put("item", 1);
        same(failure(RestClientException.class, () -> encode(FIRST, topic, wrong)).getStatus(), 409);
        same(registry(FIRST).getAllVersions(topic + "-value"), List.of(1, 2));
        expect(FIRST, topic, two, 2 * PER_VERSION);
    }

    private void validation() throws Exception {
        byte[] valid = encode(FIRST, topic, order(one, 1));
        Schema other = new Schema.Parser().parse(one.toString().replace("shop", "other"));
        byte[] foreign = encode(FIRST, prefix + "-other", order(other, 1));
        for (byte[] value : List.of("no schema".getBytes(StandardCharsets.UTF_8), foreign, Arrays.copyOf(valid, valid.length - 1))) {
            String reason = failure(InvalidRecordException.class, () -> producer.send(new ProducerRecord<>(topic, value)).get()).getMessage();
            if (!reason.contains("record 0: ")) {
                throw new IllegalStateException("got the reason \"" + reason + "\", want one that names the record");
            }
        }
    }

    private void administration() throws Exception {
        String subject = prefix + "-administered";
        SchemaRegistryClient first = registry(FIRST);
        SchemaRegistryClient last = registry(LAST);
        int id = first.register(subject, new AvroSchema(one));
        same(List.of(last.getId(subject, new AvroSchema(one)), last.getVersion(subject, new AvroSchema(one))), List.of(id, 1));
        same(last.getLatestSchemaMetadata(subject).getSchema(), one.toString());
        same(last.getAllSubjectsById(id).contains(subject), true);
        same(last.testCompatibility(subject, new AvroSchema(two)), true);
        same(last.testCompatibilityVerbose(subject, new AvroSchema(incompatible)).toString().contains("TYPE_MISMATCH"), true);
        same(first.updateCompatibility(subject, "NONE"), "NONE");
        same(last.getCompatibility(subject), "NONE");
        last.register(subject, new AvroSchema(incompatible));
        same(first.setMode("READONLY", subject), "READONLY");
        same(failure(RestClientException.class, () -> last.register(subject, new AvroSchema(two))).getErrorCode(), 42205);
        first.deleteMode(subject);
        first.deleteCompatibility(subject);
        same(last.deleteSchemaVersion(subject, "2"), 2);
        same(first.getLatestSchemaMetadata(subject).getVersion(), 1);
        same(first.deleteSubject(subject), List.of(1));
        same(List.of(last.getAllSubjects().contains(subject), last.getAllSubjects(true).contains(subject)), List.of(false, true));
        same(last.deleteSubject(subject, true), List.of(1, 2));
    }

    private void references() throws Exception {
        Schema money = one.getField("price").schema();
        SchemaRegistryClient first = registry(FIRST);
        first.register("shop.Money", new AvroSchema(money));
        String text = one.toString().replace(money.toString().replace("\"namespace\":\"shop\",", ""), "\"shop.Money\"");
        same(text.contains("cents"), false);
        int id = first.register(prefix + "-referring", new AvroSchema(text, List.of(new SchemaReference("shop.Money", "shop.Money", 1)),
            Map.of("shop.Money", money.toString()), null));
        same(registry(LAST).getSchemaById(id).rawSchema(), one);
        same(failure(RestClientException.class, () -> registry(LAST).deleteSubject("shop.Money")).getErrorCode(), 42206);
    }

    /** Returns a client with an empty cache. */
    private SchemaRegistryClient registry(String url) {
        return new CachedSchemaRegistryClient(url, 100, registryConfig);
    }

    private byte[] encode(String url, String forTopic, GenericRecord value) {
        return ConfluentRegistryAvroSerializationSchema.forGeneric(forTopic + "-value", value.getSchema(), url, registryConfig).serialize(value);
    }

    private void produce(String url, Schema schema, int from) throws Exception {
        var serializer = ConfluentRegistryAvroSerializationSchema.forGeneric(topic + "-value", schema, url, registryConfig);
        for (int n = from; n < from + PER_VERSION; n++) {
            producer.send(new ProducerRecord<>(topic, serializer.serialize(order(schema, n)))).get();
        }
    }

    /** Reads a topic with a reader's schema, and compares it with the first orders. */
    private void expect(String url, String from, Schema reader, int count) throws IOException {
        var deserializer = ConfluentRegistryAvroDeserializationSchema.forGeneric(reader, url, registryConfig);
        List<GenericRecord> values = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(kafkaConfig, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(List.of(new TopicPartition(from, 0)));
            consumer.seekToBeginning(consumer.assignment());
            long deadline = System.nanoTime() + Duration.ofMinutes(1).toNanos();
            while (values.size() < count && System.nanoTime() < deadline) {
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofSeconds(1))) {
                    values.add(deserializer.deserialize(record.value()));
                }
            }
        }
        same(values.size(), count);
        for (int n = 1; n <= count; n++) {
            same(values.get(n - 1), order(reader, n));
        }
    }

    /** Returns an order of registry_orders.go. */
    private static GenericRecord order(Schema schema, int n) {
        GenericRecord price = new GenericRecordBuilder(schema.getField("price").schema()).set("currency", "EUR").set("cents", 100 * n + 99).build();
        GenericRecordBuilder order = new GenericRecordBuilder(schema).set("id", n).set("item", "Käse №" + n).set("price", price);
        return (n > PER_VERSION ? order.set("note", "note " + n) : order).build();
    }

    private static Schema schema(String version) throws IOException {
        return new Schema.Parser().parse(Files.readString(Path.of("order-" + version + ".avsc")));
    }

    private static void same(Object got, Object want) {
        if (!Objects.equals(got, want)) {
            throw new IllegalStateException("got " + got + ", want " + want);
        }
    }

    /** Runs an action that must fail, and returns the root cause. */
    private static <T extends Exception> T failure(Class<T> want, Action action) throws Exception {
        try {
            action.run();
        } catch (Exception e) {
            if (want.isInstance(rootCause(e))) {
                return want.cast(rootCause(e));
            }
            throw e;
        }
        throw new IllegalStateException("got no exception, want " + want.getSimpleName());
    }

    private static Throwable rootCause(Throwable e) {
        return e.getCause() == null ? e : rootCause(e.getCause());
    }
}

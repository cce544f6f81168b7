import java.io.IOException;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.stream.Stream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.CheckpointListener;
import org.apache.flink.configuration.*;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.*;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.core.execution.*;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;

/**
 * Copies a topic of numbers with Flink, exactly once, into one topic for each way of naming transactions: Copies BROKERS TOPIC
 * CHECKPOINTS. The first run fails after a checkpoint, goes on from there, and then its process ends at once, without a word to the
 * brokers. The next one finds a checkpoint in the directory CHECKPOINTS and goes on to the end.
 */
public final class Copies {
    private static final int HALTED = 9;

    private Copies() {}

    public static void main(String[] args) throws Exception {
        Configuration c = new Configuration();
        c.set(RestOptions.BIND_ADDRESS, "127.0.0.1");
        c.set(RestartStrategyOptions.RESTART_STRATEGY, "fixed-delay");
        c.set(RestartStrategyOptions.RESTART_STRATEGY_FIXED_DELAY_ATTEMPTS, 1);
        c.set(RestartStrategyOptions.RESTART_STRATEGY_FIXED_DELAY_DELAY, Duration.ofMillis(100));
        c.set(CheckpointingOptions.CHECKPOINTING_INTERVAL, Duration.ofMillis(200));
        c.set(CheckpointingOptions.CHECKPOINTS_DIRECTORY, Path.of(args[2]).toUri().toString());
        c.set(CheckpointingOptions.EXTERNALIZED_CHECKPOINT_RETENTION, ExternalizedCheckpointRetention.RETAIN_ON_CANCELLATION);
        Optional<Path> last = last(Path.of(args[2]));
        last.ifPresent(p -> c.set(StateRecoveryOptions.SAVEPOINT_PATH, p.toUri().toString()));

        StreamExecutionEnvironment env = StreamExecutionEnvironment.createLocalEnvironment(2, c);
        DataStream<String> numbers = env.fromSource(KafkaSource.<String>builder()
            .setBootstrapServers(args[0]).setTopics(args[1]).setGroupId(args[1]).setProperty("isolation.level", "read_committed")
            .setStartingOffsets(OffsetsInitializer.earliest())
            .setValueOnlyDeserializer(new SimpleStringSchema()).build(), WatermarkStrategy.noWatermarks(), args[1]);
        // Before the sinks, since the first operator hears of a checkpoint first: when the process ends there, they have not committed it.
        numbers.map(new Trouble(last.isEmpty())).sinkTo(new DiscardingSink<>());
        for (TransactionNamingStrategy names : TransactionNamingStrategy.values()) {
            String out = args[1] + "-" + names.name().toLowerCase(Locale.ROOT);
            numbers.sinkTo(KafkaSink.<String>builder()
                .setBootstrapServers(args[0]).setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
                .setTransactionalIdPrefix(out).setTransactionNamingStrategy(names).setProperty("transaction.timeout.ms", "600000")
                .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder().setTopic(out)
                    .setPartitioner((String n, byte[] key, byte[] value, String topic, int[] all) -> Integer.parseInt(n) % all.length)
                    .setValueSerializationSchema(new SimpleStringSchema()).build())
                .build());
        }
        JobClient job = env.executeAsync();
        while (System.in.read() >= 0) {}
        job.stopWithSavepoint(false, args[2], SavepointFormatType.NATIVE).get();
    }

    /** The newest whole checkpoint. */
    private static Optional<Path> last(Path dir) throws IOException {
        try (Stream<Path> all = Files.walk(dir)) {
            return all.filter(p -> p.endsWith("_metadata")).map(Path::getParent)
                .max(Comparator.comparing(p -> Integer.parseInt(p.getFileName().toString().substring("chk-".length()))));
        }
    }

    /** Makes the trouble of the first run, and keeps records back until it has come. */
    static final class Trouble extends RichMapFunction<String, String> implements CheckpointListener {
        private final boolean wanted;
        private int checkpoints;
        private int records;

        Trouble(boolean wanted) {
            this.wanted = wanted;
        }

        @Override
        public String map(String n) throws InterruptedException {
            if (wanted) {
                Thread.sleep(Math.min(records++ / 4, 50));
            }
            return n;
        }

        @Override
        public void notifyCheckpointComplete(long id) {
            records = 0;
            if (!wanted || getRuntimeContext().getTaskInfo().getIndexOfThisSubtask() != 0 || ++checkpoints < 2) {
                return;
            }
            if (getRuntimeContext().getTaskInfo().getAttemptNumber() > 0) {
                Runtime.getRuntime().halt(HALTED);
            }
            throw new IllegalStateException("failed on purpose");
        }
    }
}

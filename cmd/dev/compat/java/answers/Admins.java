import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.ElectionNotNeededException;

/** One thing that an administrator does, again and again until it is done. What the client has no call for is left out. */
final class Admins {
    private Admins() {}

    static void work(String topic, String api) throws Exception {
        try (Admin a = Admin.create(Answers.properties("default.api.timeout.ms", "" + Answers.LIMIT.toMillis()))) {
            for (int i = 0; i < Answers.TRIES; i++) {
                try {
                    once(a, api, topic, topic + "-" + i);
                    return;
                } catch (ExecutionException e) {
                    Answers.note(e.getCause());
                }
            }
            throw new IllegalStateException("the administrator does nothing any more");
        }
    }

    /** once does it; fresh is a name that nothing has yet. */
    static void once(Admin a, String api, String topic, String fresh) throws Exception {
        TopicPartition p = new TopicPartition(topic, 0);
        ConfigResource config = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        switch (api) {
            case "CreateTopics" -> create(a, fresh);
            case "DeleteTopics" -> {
                create(a, fresh);
                a.deleteTopics(List.of(fresh)).all().get();
            }
            case "CreatePartitions" -> {
                create(a, fresh);
                a.createPartitions(Map.of(fresh, NewPartitions.increaseTo(2))).all().get();
            }
            case "DeleteRecords" -> a.deleteRecords(Map.of(p, RecordsToDelete.beforeOffset(0))).all().get();
            case "DescribeConfigs" -> a.describeConfigs(List.of(config)).all().get();
            case "IncrementalAlterConfigs" -> a.incrementalAlterConfigs(Map.of(config,
                    List.of(new AlterConfigOp(new ConfigEntry("retention.ms", "-1"), AlterConfigOp.OpType.SET)))).all().get();
            case "ListGroups" -> a.listGroups().all().get();
            case "DescribeGroups" -> {
                commit(a, fresh, p);
                a.describeClassicGroups(List.of(fresh)).all().get();
            }
            case "DeleteGroups" -> {
                commit(a, fresh, p);
                a.deleteConsumerGroups(List.of(fresh)).all().get();
            }
            case "OffsetDelete" -> {
                commit(a, fresh, p);
                a.deleteConsumerGroupOffsets(fresh, Set.of(p)).all().get();
            }
            case "DescribeCluster" -> a.describeCluster().nodes().get();
            case "DescribeTopicPartitions" -> a.describeTopics(List.of(topic)).allTopicNames().get();
            case "ElectLeaders" -> {
                for (Optional<Throwable> error : a.electLeaders(ElectionType.PREFERRED, Set.of(p)).partitions().get().values()) {
                    if (error.isPresent() && !(error.get() instanceof ElectionNotNeededException)) {
                        throw new ExecutionException(error.get());
                    }
                }
            }
            case "DescribeProducers" -> a.describeProducers(List.of(p)).all().get();
            case "DescribeQuorum" -> a.describeMetadataQuorum().quorumInfo().get();
            case "ListConfigResources" -> a.listConfigResources().all().get();
            case "ListTransactions" -> a.listTransactions().all().get();
            default -> { }
        }
    }

    static void create(Admin a, String topic) throws Exception {
        a.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
    }

    static void commit(Admin a, String group, TopicPartition p) throws Exception {
        a.alterConsumerGroupOffsets(group, Map.of(p, new OffsetAndMetadata(0))).all().get();
    }
}

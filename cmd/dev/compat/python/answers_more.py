"""What an administrator does, and a transaction, with librdkafka. Work is that of answers.py."""

from confluent_kafka import ConsumerGroupTopicPartitions, KafkaException, Producer, TopicCollection, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic, ResourceType

TRIES = 10
LIMIT = 5


def administer(work, base, topic, api):
    """One thing, again and again until it is done. What the client has no call for is left out."""
    admin = AdminClient(base)
    for i in range(TRIES):
        try:
            return once(admin, api, topic, f"{topic}-{i}")
        except KafkaException as e:
            work.note(e.args[0])
    raise RuntimeError("the administrator does nothing any more")


def done(futures):
    """Waits for one answer, or for each of several."""
    for future in futures.values() if isinstance(futures, dict) else [futures]:
        answer = future.result(LIMIT + 5)
        for error in getattr(answer, "errors", None) or []:
            raise error if isinstance(error, Exception) else KafkaException(error)


def once(admin, api, topic, fresh):
    """fresh is a name that nothing has yet."""
    limit = {"request_timeout": LIMIT}
    if api in ("CreateTopics", "DeleteTopics", "CreatePartitions"):
        done(admin.create_topics([NewTopic(fresh, 1, 1)], **limit))
    if api in ("DescribeGroups", "DeleteGroups"):
        done(admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(fresh, [TopicPartition(topic, 0, 0)])], **limit))
    if api == "DeleteTopics":
        done(admin.delete_topics([fresh], **limit))
    elif api == "CreatePartitions":
        done(admin.create_partitions([NewPartitions(fresh, 2)], **limit))
    elif api == "DeleteRecords":
        done(admin.delete_records([TopicPartition(topic, 0, 0)], **limit))
    elif api == "DescribeConfigs":
        done(admin.describe_configs([ConfigResource(ResourceType.TOPIC, topic)], **limit))
    elif api == "AlterConfigs":
        done(admin.alter_configs([ConfigResource(ResourceType.TOPIC, topic, set_config={"retention.ms": "-1"})], **limit))
    elif api == "IncrementalAlterConfigs":
        entry = ConfigEntry("retention.ms", "-1", incremental_operation=AlterConfigOpType.SET)
        done(admin.incremental_alter_configs([ConfigResource(ResourceType.TOPIC, topic, incremental_configs=[entry])], **limit))
    elif api == "ListGroups":
        done(admin.list_consumer_groups(**limit))
    elif api == "DescribeGroups":
        done(admin.describe_consumer_groups([fresh], **limit))
    elif api == "DeleteGroups":
        done(admin.delete_consumer_groups([fresh], **limit))
    elif api == "DescribeCluster":
        done(admin.describe_cluster(**limit))
    elif api == "DescribeTopicPartitions":
        done(admin.describe_topics(TopicCollection([topic]), **limit))


def transact(work, base, topic):
    """A transaction with a record. After an error it is aborted and tried again; when that fails, by a new producer."""
    for _ in range(3):
        producer = Producer({**base, "transactional.id": topic, "linger.ms": 0, "message.timeout.ms": LIMIT * 1000, "transaction.timeout.ms": LIMIT * 1000})
        try:
            producer.init_transactions(LIMIT)
            for i in range(3):
                if attempt(work, producer, topic, str(i)):
                    return
        except KafkaException as e:
            work.told = work.told or e.args[0].name()  # it may be fatal to this producer
    raise RuntimeError("no transaction is committed any more")


def attempt(work, producer, topic, value):
    try:
        producer.begin_transaction()
        producer.produce(topic, value, partition=0)
        offsets = [TopicPartition(topic, 0, 1)]
        producer.send_offsets_to_transaction(offsets, metadata(work, topic), LIMIT)
        producer.commit_transaction(LIMIT)
        return True
    except KafkaException as e:
        work.told = work.told or e.args[0].name()
        if e.args[0].fatal():
            raise
        producer.abort_transaction(LIMIT)
        return False


def metadata(work, group):
    """The group, as a consumer tells it that has not joined."""
    consumer = work.consumer(group_id=group)
    try:
        return consumer.consumer_group_metadata()
    finally:
        consumer.close()

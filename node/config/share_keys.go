package config

const (
	minimumOf = "Minimum value of the group config "
	maximumOf = "Maximum value of the group config "
	forGroups = "Default for the group config "

	simpleAssignorClass = "org.apache.kafka.coordinator.group.assignor.SimpleAssignor"
	shareDeliverAt      = "millrace.share.deliver.at"
	shareBackoff        = "millrace.share.backoff.ms"
	shareBackoffMax     = "millrace.share.backoff.max.ms"
)

// AcceptsDeadLetters is the topic config that lets share groups use the topic for their dead letters.
const AcceptsDeadLetters = "errors.deadletterqueue.group.enable"

// The group configs that name a dead letter topic, and have records copied into it.
const (
	DeadLetterTopic  = "errors.deadletterqueue.topic.name"
	DeadLetterCopies = "errors.deadletterqueue.copy.record.enable"
)

// ShareMaxHold is the topic config that permits and limits the retention holds of share groups.
const ShareMaxHold = "millrace.share.retention.hold.max.bytes"

// The configs of a share group that limit its waiting jobs and its hold on retention.
const (
	ShareMaxWaiting    = "millrace.share.partition.max.waiting"
	ShareRetentionHold = "millrace.share.retention.hold.bytes"
)

// ShareOrder is the config of a share group that makes it keep the order of each key.
const ShareOrder = "millrace.share.order"

// ShareReordering is the topic config that permits new partitions although an ordered share group has a backlog.
const ShareReordering = "millrace.share.reordering.enable"

// ShareOffsetReset is the config of a share group that says where its new queues start.
const ShareOffsetReset = "share.auto.offset.reset"

// ShareKeyIndexBytes is the broker config that limits the memory of the key indexes of all ordered share groups.
const ShareKeyIndexBytes = "millrace.share.key.index.bytes"

// shareBrokerKeys are the broker configs of share groups (KIP-932) and their dead letters (KIP-1191).
var shareBrokerKeys = []Key{
	{Name: "errors.deadletterqueue.auto.create.topics.enable", Kind: Boolean, Removes: Never, Default: "false", Fixed: true,
		Doc: "Whether the dead letter topic of a share group is created if it does not exist."},
	{Name: "errors.deadletterqueue.topic.name.prefix", Kind: String, Removes: Never, Default: "dlq.", Fixed: true,
		Doc: "Prefix that the name of a dead letter topic must have. Empty allows any name."},
	{Name: "group.share.assignment.interval.ms", Kind: Int, Default: "1000", check: atLeast(0), Doc: forGroups + "share.assignment.interval.ms."},
	{Name: "group.share.assignors", Kind: List, Removes: Never, Default: "simple", Fixed: true, Doc: "Server-side assignor for share groups. Only simple is supported."},
	{Name: "group.share.delivery.count.limit", Kind: Int, Default: "5", Fixed: true, check: between(2, 10), Doc: forGroups + "share.delivery.count.limit."},
	{Name: "group.share.heartbeat.interval.ms", Kind: Int, Default: "5000", Fixed: true, check: atLeast(1), Doc: forGroups + "share.heartbeat.interval.ms."},
	{Name: "group.share.max.assignment.interval.ms", Kind: Int, Removes: Never, Default: "15000", Fixed: true, check: atLeast(0), Doc: maximumOf + "share.assignment.interval.ms."},
	{Name: "group.share.max.delivery.count.limit", Kind: Int, Removes: Never, Default: "10", Fixed: true, check: between(5, 25), Doc: maximumOf + "share.delivery.count.limit."},
	{Name: "group.share.max.heartbeat.interval.ms", Kind: Int, Removes: Never, Default: "15000", Fixed: true, check: atLeast(1), Doc: maximumOf + "share.heartbeat.interval.ms."},
	{Name: "group.share.max.partition.max.record.locks", Kind: Int, Removes: Never, Default: "4000", Fixed: true, check: between(2000, 10_000),
		Doc: maximumOf + "share.partition.max.record.locks."},
	{Name: "group.share.max.record.lock.duration.ms", Kind: Int, Removes: Never, Default: "60000", Fixed: true, check: between(30_000, 3_600_000),
		Doc: maximumOf + "share.record.lock.duration.ms. If set, it also limits the locks that HTTP workers choose."},
	{Name: "group.share.max.session.timeout.ms", Kind: Int, Removes: Never, Default: "60000", Fixed: true, check: atLeast(1), Doc: maximumOf + "share.session.timeout.ms."},
	{Name: "group.share.max.share.sessions", Kind: Int, Removes: Never, Default: "2000", Fixed: true, check: atLeast(1), Doc: "Maximum number of share sessions on a broker."},
	{Name: "group.share.max.size", Kind: Int, Removes: Never, Default: "200", Fixed: true, check: between(1, 1000), Doc: "Maximum number of members in a share group."},
	{Name: "group.share.min.assignment.interval.ms", Kind: Int, Removes: Never, Default: "0", Fixed: true, check: atLeast(0), Doc: minimumOf + "share.assignment.interval.ms."},
	{Name: "group.share.min.delivery.count.limit", Kind: Int, Removes: Never, Default: "2", Fixed: true, check: between(2, 5), Doc: minimumOf + "share.delivery.count.limit."},
	{Name: "group.share.min.heartbeat.interval.ms", Kind: Int, Removes: Never, Default: "5000", Fixed: true, check: atLeast(1), Doc: minimumOf + "share.heartbeat.interval.ms."},
	{Name: "group.share.min.partition.max.record.locks", Kind: Int, Removes: Never, Default: "100", Fixed: true, check: between(100, 2000),
		Doc: minimumOf + "share.partition.max.record.locks."},
	{Name: "group.share.min.record.lock.duration.ms", Kind: Int, Removes: Never, Default: "15000", Fixed: true, check: between(1000, 30_000),
		Doc: minimumOf + "share.record.lock.duration.ms."},
	{Name: "group.share.min.session.timeout.ms", Kind: Int, Removes: Never, Default: "45000", Fixed: true, check: atLeast(1), Doc: minimumOf + "share.session.timeout.ms."},
	{Name: "group.share.partition.max.record.locks", Kind: Int, Default: "2000", Fixed: true, check: between(100, 10_000),
		Doc: forGroups + "share.partition.max.record.locks."},
	{Name: "group.share.record.lock.duration.ms", Kind: Int, Default: "30000", Fixed: true, check: between(1000, 3_600_000),
		Doc: forGroups + "share.record.lock.duration.ms."},
	{Name: "group.share.session.timeout.ms", Kind: Int, Default: "45000", Fixed: true, check: atLeast(1), Doc: forGroups + "share.session.timeout.ms."},
	{Name: ShareKeyIndexBytes, Kind: Long, Removes: Never, Default: "0", Fixed: true, check: atLeast(0),
		Doc: "Memory for the key indexes of all ordered share groups on a broker. Each partition may use at least " +
			"4 KiB. 0 derives it from the broker's memory limit, and means 128 MiB without one."},
}

// shareGroupKeys are the configs of a share group.
var shareGroupKeys = []Key{
	{Name: DeadLetterCopies, Kind: Boolean, Removes: Never, Default: "false",
		Doc: "Whether a dead letter has the key, value and headers of the original record, rather than only the headers that locate it."},
	{Name: DeadLetterTopic, Kind: String, Removes: Never, Default: "",
		Doc: "Dead letter topic of the share group, for records that are rejected or reach the delivery limit. " +
			"Empty means none. Setting it needs WRITE on that topic."},
	{Name: shareBackoffMax, Kind: Int, Removes: Never, Default: "300000", check: atLeast(0), unlisted: true,
		Doc: "Maximum delay before a record is redelivered. " +
			"If set, it also limits the delays that HTTP workers choose." + schemaConfig},
	{Name: shareBackoff, Kind: Int, Removes: Never, Default: "0", check: atLeast(0), unlisted: true,
		Doc: "Delay before the first redelivery of a released or expired record. It doubles with each further delivery; 0 redelivers at once." + schemaConfig},
	{Name: ShareOrder, Kind: String, Removes: Never, Default: "none", check: oneOf("key", "none"), unlisted: true,
		Doc: "With key, a record is delivered only when every earlier record of its key in the partition is finished. " +
			"With none, records are delivered in any order." + schemaConfig},
	{Name: ShareMaxWaiting, Kind: Int, Removes: Never, Default: "2000000", check: between(10, 4_000_000), unlisted: true,
		Doc: "Number of records in one partition that are delayed, back off or wait for their key, at which the share group reads no new ones. " +
			"Without " + ShareOrder + "=key, adjacent records with the same due time count as one." + schemaConfig},
	{Name: ShareRetentionHold, Kind: Long, Removes: IfLowered, Default: "0", check: atLeast(0), unlisted: true,
		Doc: "Size of a partition up to which retention and compaction keep the records that the share group has " +
			"not finished; 0 keeps none. It needs ALTER_CONFIGS on each topic that lacks " +
			ShareMaxHold + "." + schemaConfig},
	{Name: "share.assignment.interval.ms", Kind: Int, Removes: Never, Default: "1000", Brokers: from("group.share.assignment.interval.ms"), check: atLeast(0),
		Doc: "Minimum time between two computations of the share group's target assignment. A joining member does not wait for it."},
	{Name: "share.assignor.offload.enable", Kind: Boolean, Removes: Never, Default: "true", unlisted: true, Doc: offloadDoc},
	{Name: ShareOffsetReset, Kind: String, Removes: Never, Default: "latest", check: offsetReset,
		Doc: "Where the share group starts in a partition that it has not read: latest, earliest, or by_duration: followed by an ISO 8601 duration such as PT1H."},
	{Name: "share.delivery.count.limit", Kind: Int, Removes: Never, Default: "5", Brokers: from("group.share.delivery.count.limit"), check: atLeast(2),
		Doc: "Maximum number of deliveries of a record, after which it is archived."},
	{Name: "share.heartbeat.interval.ms", Kind: Int, Removes: Never, Default: "5000", Brokers: from("group.share.heartbeat.interval.ms"), check: atLeast(1),
		Doc: "Heartbeat interval given to the members of the share group."},
	{Name: "share.isolation.level", Kind: String, Removes: Never, Default: "read_uncommitted", check: oneOf("read_committed", "read_uncommitted"),
		Doc: "Whether the share group gets all records (read_uncommitted), or none of open and aborted transactions (read_committed)."},
	{Name: "share.partition.max.record.locks", Kind: Int, Removes: Never, Default: "2000", Brokers: from("group.share.partition.max.record.locks"), check: atLeast(100),
		Doc: "Maximum number of records that the share group has locked in one partition."},
	{Name: "share.record.lock.duration.ms", Kind: Int, Removes: Never, Default: "30000", Brokers: from("group.share.record.lock.duration.ms"), check: atLeast(1000),
		Doc: "Time for which a delivered record is locked. Without an acknowledgement it is then delivered again."},
	{Name: "share.renew.acknowledge.enable", Kind: Boolean, Removes: Never, Default: "true", Doc: "Whether members can renew the lock of a record."},
	{Name: "share.session.timeout.ms", Kind: Int, Removes: Never, Default: "45000", Brokers: from("group.share.session.timeout.ms"), check: atLeast(1),
		Doc: "Time without a heartbeat after which a member of the share group is removed."},
}

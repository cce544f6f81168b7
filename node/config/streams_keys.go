package config

const (
	stickyAssignorClass = "org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor"
	streamsAssignor     = "streams.assignor.name"
)

// streamsBrokerKeys are the broker configs of streams groups (KIP-1071).
var streamsBrokerKeys = []Key{
	{Name: "group.streams.acceptable.recovery.lag", Kind: Long, Default: "10000", Fixed: true, check: atLeast(0), unlisted: true,
		Doc: forGroups + "streams.acceptable.recovery.lag."},
	{Name: "group.streams.assignment.interval.ms", Kind: Int, Default: "1000", check: atLeast(0), Doc: forGroups + "streams.assignment.interval.ms."},
	{Name: "group.streams.assignors", Kind: List, Removes: Never, Default: "sticky", Fixed: true, Doc: "Task assignors for streams groups. Only sticky is supported."},
	{Name: "group.streams.heartbeat.interval.ms", Kind: Int, Default: "5000", Fixed: true, check: atLeast(1), Doc: forGroups + "streams.heartbeat.interval.ms."},
	{Name: "group.streams.initial.rebalance.delay.ms", Kind: Int, Default: "3000", Fixed: true, check: atLeast(0),
		Doc: forGroups + "streams.initial.rebalance.delay.ms."},
	{Name: "group.streams.max.assignment.interval.ms", Kind: Int, Removes: Never, Default: "15000", Fixed: true, check: atLeast(0), Doc: maximumOf + "streams.assignment.interval.ms."},
	{Name: "group.streams.max.heartbeat.interval.ms", Kind: Int, Removes: Never, Default: "15000", Fixed: true, check: atLeast(1), Doc: maximumOf + "streams.heartbeat.interval.ms."},
	{Name: "group.streams.max.session.timeout.ms", Kind: Int, Removes: Never, Default: "60000", Fixed: true, check: atLeast(1), Doc: maximumOf + "streams.session.timeout.ms."},
	{Name: "group.streams.max.size", Kind: Int, Removes: Never, Default: "2147483647", Fixed: true, check: atLeast(1), Doc: "Maximum number of members in a streams group."},
	{Name: "group.streams.max.standby.replicas", Kind: Int, Removes: Never, Default: "2", Fixed: true, check: atLeast(0), Doc: maximumOf + "streams.num.standby.replicas."},
	{Name: "group.streams.max.warmup.replicas", Kind: Int, Removes: Never, Default: "20", Fixed: true, check: atLeast(0), unlisted: true,
		Doc: maximumOf + "streams.num.warmup.replicas."},
	{Name: "group.streams.min.assignment.interval.ms", Kind: Int, Removes: Never, Default: "0", Fixed: true, check: atLeast(0), Doc: minimumOf + "streams.assignment.interval.ms."},
	{Name: "group.streams.min.heartbeat.interval.ms", Kind: Int, Removes: Never, Default: "5000", Fixed: true, check: atLeast(1), Doc: minimumOf + "streams.heartbeat.interval.ms."},
	{Name: "group.streams.min.session.timeout.ms", Kind: Int, Removes: Never, Default: "45000", Fixed: true, check: atLeast(1), Doc: minimumOf + "streams.session.timeout.ms."},
	{Name: "group.streams.min.task.offset.interval.ms", Kind: Int, Removes: Never, Default: "15000", Fixed: true, check: atLeast(1), unlisted: true,
		Doc: minimumOf + "streams.task.offset.interval.ms."},
	{Name: "group.streams.num.standby.replicas", Kind: Int, Default: "0", Fixed: true, check: atLeast(0), Doc: forGroups + "streams.num.standby.replicas."},
	{Name: "group.streams.num.warmup.replicas", Kind: Int, Default: "2", Fixed: true, check: atLeast(0), unlisted: true,
		Doc: forGroups + "streams.num.warmup.replicas."},
	{Name: "group.streams.rack.aware.assignment.tags", Kind: List, Default: "", Fixed: true, Doc: forGroups + "streams.rack.aware.assignment.tags."},
	{Name: "group.streams.session.timeout.ms", Kind: Int, Default: "45000", Fixed: true, check: atLeast(1), Doc: forGroups + "streams.session.timeout.ms."},
	{Name: "group.streams.task.offset.interval.ms", Kind: Int, Default: "60000", Fixed: true, check: atLeast(1), unlisted: true,
		Doc: forGroups + "streams.task.offset.interval.ms."},
}

// streamsGroupKeys are the configs of a streams group.
var streamsGroupKeys = []Key{
	{Name: "streams.acceptable.recovery.lag", Kind: Long, Removes: Never, Default: "10000", Brokers: from("group.streams.acceptable.recovery.lag"), check: atLeast(0), unlisted: true,
		Doc: "Changelog lag, in offsets, up to which members consider a task caught up."},
	{Name: "streams.assignment.interval.ms", Kind: Int, Removes: Never, Default: "1000", Brokers: from("group.streams.assignment.interval.ms"), check: atLeast(0),
		Doc: "Minimum time between two computations of the streams group's target assignment."},
	{Name: streamsAssignor, Kind: String, Removes: Never, Null: true, Doc: "Task assignor of the streams group. Only sticky is supported."},
	{Name: "streams.assignor.offload.enable", Kind: Boolean, Removes: Never, Default: "true", unlisted: true, Doc: offloadDoc},
	{Name: "streams.heartbeat.interval.ms", Kind: Int, Removes: Never, Default: "5000", Brokers: from("group.streams.heartbeat.interval.ms"), check: atLeast(1),
		Doc: "Heartbeat interval given to the members of the streams group."},
	{Name: "streams.initial.rebalance.delay.ms", Kind: Int, Removes: Never, Default: "3000", Brokers: from("group.streams.initial.rebalance.delay.ms"), check: atLeast(0),
		Doc: "Time that an empty streams group waits for more members before its first assignment."},
	{Name: "streams.num.standby.replicas", Kind: Int, Removes: Never, Default: "0", Brokers: from("group.streams.num.standby.replicas"), check: atLeast(0),
		Doc: "Number of standby replicas of each stateful task."},
	{Name: "streams.num.warmup.replicas", Kind: Int, Removes: Never, Default: "2", Brokers: from("group.streams.num.warmup.replicas"), check: atLeast(0), unlisted: true,
		Doc: "Maximum number of warm-up tasks." + noEffect},
	{Name: "streams.rack.aware.assignment.tags", Kind: List, Removes: Never, Default: "", Brokers: from("group.streams.rack.aware.assignment.tags"), distinct: true,
		Doc: "Client tags over whose values the copies of a task are spread."},
	{Name: "streams.session.timeout.ms", Kind: Int, Removes: Never, Default: "45000", Brokers: from("group.streams.session.timeout.ms"), check: atLeast(1),
		Doc: "Time without a heartbeat after which a member of the streams group is removed."},
	{Name: "streams.task.offset.interval.ms", Kind: Int, Removes: Never, Default: "60000", Brokers: from("group.streams.task.offset.interval.ms"), check: atLeast(1), unlisted: true,
		Doc: "Interval at which members report the changelog offsets of their tasks."},
}

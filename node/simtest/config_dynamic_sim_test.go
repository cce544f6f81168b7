package simtest_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
)

// dynamicCase shows that a running cluster obeys a change of one config. It begins with a topic t of two partitions, which has a
// record at offset 0 of partition 0, and a running group coordinator.
type dynamicCase struct {
	// seed is 1 by default.
	seed     uint64
	nodes    int // 0 means 1
	replicas int16
	level    level.Level // 0 means the newest
	tiered   bool        // the broker has an object store
	secured  bool        // it has an authorizer, which allows what no ACL covers
	run      func(*configWorld)
}

// dynamicCases has a case for each config that can be changed at runtime. The case of a topic or group config is also run for the
// broker config behind it.
var dynamicCases = map[string]dynamicCase{
	"cleanup.policy":                          {run: obeysCleanupPolicy},
	"compression.gzip.level":                  {run: obeysLevel("gzip", "1", "9")},
	"compression.lz4.level":                   {run: obeysLevel("lz4", "9", "17")},
	"compression.type":                        {run: obeysCompressionType},
	"compression.zstd.level":                  {run: obeysLevel("zstd", "1", "22")},
	"delete.retention.ms":                     {run: obeysDeleteRetention},
	"follower.replication.throttled.replicas": {nodes: 3, run: obeysThrottle("follower", false)},
	"internal.segment.bytes":                  {run: rollsAfter("1000", 600, 0)},
	"leader.replication.throttled.replicas":   {nodes: 3, run: obeysThrottle("leader", false)},
	"max.compaction.lag.ms":                   {run: holdsCompaction("86400000", "1000", "min.cleanable.dirty.ratio", "1")},
	"max.decompressed.message.bytes":          {run: refusesBatch("100", batch.Gzip, 0, wire.ErrInvalidRecord)},
	"max.message.bytes":                       {run: refusesBatch("0", batch.None, 0, wire.ErrMessageTooLarge)},
	"message.timestamp.after.max.ms":          {run: refusesBatch("0", batch.None, 10*time.Minute, wire.ErrInvalidTimestamp)},
	"message.timestamp.before.max.ms":         {run: refusesBatch("0", batch.None, -10*time.Minute, wire.ErrInvalidTimestamp)},
	"message.timestamp.type":                  {run: obeysTimestampType},
	"millrace.deletion.protection":            {run: obeysProtection},
	"millrace.undelete.window.ms":             {run: obeysUndeleteWindow},
	"min.cleanable.dirty.ratio":               {run: holdsCompaction("1", "0")},
	"min.compaction.lag.ms":                   {run: holdsCompaction("86400000", "0")},
	"min.insync.replicas":                     {nodes: 3, replicas: 3, run: obeysMinInSync},
	"replication.route":                       {nodes: 3, replicas: 3, tiered: true, run: obeysRoute},
	"retention.bytes":                         {run: deletesAfter("0")},
	"retention.ms":                            {run: deletesAfter("1000")},
	"segment.bytes":                           {run: rollsAfter("1048576", 600_000, 0)},
	"segment.index.bytes":                     {run: rollsAfter("4", 1, 0)},
	"segment.jitter.ms":                       {run: rollsAfter("100000", 1, 45*time.Second, "segment.ms", "100000")},
	"segment.ms":                              {run: rollsAfter("1000", 1, time.Second)},
	"unclean.leader.election.enable":          {nodes: 5, replicas: 3, run: obeysUncleanElection},

	"confluent.key.schema.validation":       {run: rejectsUnframed("true")},
	"confluent.key.subject.name.strategy":   {run: obeysStrategy("key")},
	"confluent.value.schema.validation":     {run: rejectsUnframed("true")},
	"confluent.value.subject.name.strategy": {run: obeysStrategy("value")},
	"millrace.value.schema.check":           {run: rejectsUnframed("id")},
	"redpanda.key.schema.id.validation":     {run: rejectsUnframed("true")},
	"redpanda.key.subject.name.strategy":    {run: obeysStrategy("key")},
	"redpanda.value.schema.id.validation":   {run: rejectsUnframed("true")},
	"redpanda.value.subject.name.strategy":  {run: obeysStrategy("value")},

	"local.retention.bytes":                         {tiered: true, run: offloadsAfter("0")},
	"local.retention.ms":                            {tiered: true, run: offloadsAfter("1000")},
	"remote.copy.lag.bytes":                         {tiered: true, run: holdsUpload("1000000", "1", "remote.copy.lag.ms", "3600000")},
	"remote.copy.lag.ms":                            {tiered: true, run: holdsUpload("3600000", "1000")},
	"remote.fetch.max.wait.ms":                      {tiered: true, run: obeysRemoteFetchWait},
	"remote.list.offsets.request.timeout.ms":        {tiered: true, run: obeysRemoteListTimeout},
	"remote.log.copy.disable":                       {tiered: true, run: holdsUpload("true", "false")},
	"remote.log.delete.on.disable":                  {tiered: true, run: obeysDeleteOnDisable},
	"remote.log.manager.copy.max.bytes.per.second":  {tiered: true, run: obeysUploadRate},
	"remote.log.manager.fetch.max.bytes.per.second": {tiered: true, run: obeysDownloadRate},
	"remote.storage.enable":                         {tiered: true, run: obeysRemoteEnable},
	"remote.upload.max.wait.ms":                     {tiered: true, run: obeysUploadWait},

	"backup.interval.ms":        {tiered: true, run: obeysBackupInterval},
	"backup.keep.count":         {tiered: true, run: prunesAfter("1", config.BackupKeepAge, "0")},
	"backup.keep.ms":            {tiered: true, run: prunesAfter("1000", config.BackupKeepCount, "1")},
	"backup.max.age.ms":         {tiered: true, run: obeysBackupMaxAge},
	"backup.verify.enable":      {tiered: true, run: obeysBackupVerify},
	"millrace.retention.paused": {run: obeysRetentionPause},
	"remote.delete.grace.ms":    {tiered: true, run: obeysGrace},

	"table.columns":               {run: obeysTableColumns},
	"table.commit.interval.ms":    {run: obeysTableInterval},
	"table.deletion.wait.ms":      {run: obeysTableDeletionWait},
	"table.retention.hold.bytes":  {run: obeysTableHold},
	"table.partition.columns":     {run: obeysTablePartitionColumns},
	"table.retention.ms":          {run: obeysTableRowRetention},
	"table.enable":                {run: obeysTableEnable},
	"table.envelope":              {run: obeysTableEnvelope},
	"table.key":                   {run: obeysTableKey},
	"table.mode":                  {run: obeysTableMode},
	"table.merge.enable":          {run: obeysTableMerge},
	"table.partitioning":          {run: obeysTablePartitioning},
	"table.snapshot.retention.ms": {run: obeysTableSnapshotRetention},

	"balance.enable":                      {nodes: 3, run: obeysBalance},
	"balance.leader.racks":                {nodes: 3, replicas: 3, run: obeysLeaderRacks},
	"broker.drain":                        {nodes: 3, run: obeysDrain},
	"follower.replication.throttled.rate": {nodes: 3, run: obeysThrottle("follower", true)},
	"leader.replication.throttled.rate":   {nodes: 3, run: obeysThrottle("leader", true)},
	"log.cleaner.backoff.ms":              {run: holdsCompaction("86400000", "1000")},
	"log.cleaner.dedupe.buffer.size":      {run: obeysDedupeBuffer},
	"log.cleaner.io.max.bytes.per.second": {run: holdsCompaction("1", "1e9")},
	"log.cleaner.threads":                 {run: obeysCleanerThreads},
	"max.connection.creation.rate":        {run: obeysCreationRate},
	"max.connections":                     {run: refusesConnection("1")},
	"max.connections.per.ip":              {run: refusesConnection("1")},
	"max.connections.per.ip.overrides":    {run: obeysAddressOverride},
	"offsets.retention.minutes":           {run: expiringOffset.obeys},
	"producer.id.expiration.ms":           {run: obeysProducerExpiration},
	"transactional.id.expiration.ms":      {run: expiringID.obeys},

	"consumer.assignment.interval.ms": {run: obeysAssignmentInterval},
	"consumer.heartbeat.interval.ms":  {run: obeysHeartbeatInterval},
	"consumer.session.timeout.ms":     {run: obeysSessionTimeout},

	"errors.deadletterqueue.copy.record.enable": {run: obeysDeadLetterCopy},
	"errors.deadletterqueue.group.enable":       {run: obeysDeadLetterEnable},
	"errors.deadletterqueue.topic.name":         {run: obeysDeadLetterTopic},
	config.ShareMaxWaiting:                      {run: obeysMaxWaiting},
	config.ShareMaxHold:                         {run: obeysMaxHold},
	config.ShareOrder:                           {run: obeysShareOrder},
	config.ShareReordering:                      {run: obeysReordering},
	config.ShareRetentionHold:                   {run: obeysRetentionHold},
	"millrace.share.backoff.max.ms":             {run: obeysMaxBackoff},
	"millrace.share.backoff.ms":                 {run: obeysBackoff},
	"millrace.share.deliver.at":                 {run: obeysDeliverAt},
	"share.assignment.interval.ms":              {run: obeysShareAssignmentInterval},
	"share.auto.offset.reset":                   {run: obeysShareOffsetReset},
	"share.delivery.count.limit":                {run: obeysDeliveryLimit},
	"share.heartbeat.interval.ms":               {run: obeysShareHeartbeatInterval},
	"share.isolation.level":                     {run: obeysShareIsolation},
	"share.partition.max.record.locks":          {run: obeysMaxLocks},
	"share.record.lock.duration.ms":             {run: obeysLockDuration},
	"share.renew.acknowledge.enable":            {run: obeysRenewEnable},
	"share.session.timeout.ms":                  {run: obeysShareSessionTimeout},

	"streams.acceptable.recovery.lag":    {run: obeysRecoveryLag},
	"streams.assignment.interval.ms":     {run: obeysStreamsAssignmentInterval},
	"streams.assignor.name":              {run: obeysStreamsAssignor},
	"streams.heartbeat.interval.ms":      {run: obeysStreamsHeartbeatInterval},
	"streams.initial.rebalance.delay.ms": {run: obeysStreamsInitialDelay},
	"streams.num.standby.replicas":       {run: obeysStandbyReplicas},
	"streams.rack.aware.assignment.tags": {run: obeysRackAwareTags},
	"streams.session.timeout.ms":         {run: obeysStreamsSessionTimeout},
	"streams.task.offset.interval.ms":    {run: obeysTaskOffsetInterval},
}

// TestEveryDynamicConfigIsObeyed fails for a config that the manual calls changeable at runtime and that has no case, unless the manual
// says that it has no effect. Security settings have their own tests, with real TLS.
func TestEveryDynamicConfigIsObeyed(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	run := func(kind catalog.ResourceType, resource, name string, k config.Key) {
		if strings.Contains(k.Doc, "has no effect") || config.Security(name) {
			return
		}
		t.Run(map[string]string{"": "brokers", "t": "topic", "g": "group"}[resource]+"/"+name, func(t *testing.T) {
			c, ok := dynamicCases[k.Name]
			if !ok {
				t.Fatalf("%s can be changed at runtime, and dynamicCases has no case for %s", name, k.Name)
			}
			if err := c.runFor(kind, resource, name); err != nil {
				t.Error(err)
			}
		})
	}
	behind := map[string]config.Key{}
	for _, k := range config.TopicKeys() {
		run(catalog.ResourceTopic, "t", k.Name, k)
	}
	for _, k := range config.GroupKeys() {
		run(catalog.ResourceGroup, "g", k.Name, k)
	}
	for _, k := range slices.Concat(config.TopicKeys(), config.GroupKeys()) {
		for _, name := range k.BrokerNames() {
			behind[name] = k
		}
	}
	for _, k := range config.BrokerKeys() {
		if other, ok := behind[k.Name]; ok && !k.Fixed {
			run(catalog.ResourceBroker, "", k.Name, other)
		} else if !k.Fixed {
			run(catalog.ResourceBroker, "", k.Name, k)
		}
	}
}

func (c dynamicCase) runFor(kind catalog.ResourceType, resource, name string) error {
	properties := map[string]string{"offsets.topic.replication.factor": "1"}
	if c.tiered {
		properties[config.RemoteURL], properties["remote.log.manager.task.interval.ms"] = "s3://simulated", "500"
	}
	if c.secured {
		properties["authorizer.class.name"] = config.StandardAuthorizer
		properties["allow.everyone.if.no.acl.found"] = "true"
	}
	return runSeededConfigWorld(max(c.seed, 1), c.level, max(c.nodes, 1), properties, func(x *configWorld) {
		x.set = func(value string) { x.alter(kind, resource, name, value) }
		x.c.SetReplicas(max(c.replicas, 1))
		x.must(x.createTopic("t", 2))
		x.produce(x.record("first", 1))
		x.must(x.eventually("commit", func() error { return x.c.CommitOffset("other", "t", 0, 1, "") }))
		x.h.Clock.Sleep(3 * time.Second)
		c.run(x)
	})
}

// refusesBatch is the case of a limit that a batch, with a timestamp so far ahead, exceeds after the change only.
func refusesBatch(value string, codec batch.Codec, ahead time.Duration, want wire.ErrorCode) func(*configWorld) {
	return func(x *configWorld) {
		h, r := plainBatch, x.record("k", 1000)
		h.Attributes, r.Timestamp = int16(codec), r.Timestamp+ahead.Milliseconds()
		_, err := x.tryProduce(0, h, r)
		x.must(err)
		x.set(value)
		_, err = x.tryProduce(0, h, r)
		x.wantCode("produce", err, want)
	}
}

func obeysTimestampType(x *configWorld) {
	x.set("LogAppendTime")
	r := x.record("k", 1)
	r.Timestamp = 5
	x.produce(r)
	offset, _, err := x.c.ListOffset("t", 0, x.h.Clock.Wall().UnixMilli()-1000)
	x.want(err == nil && offset == 1, "the record of the last second is at offset %d (%v), want 1", offset, err)
}

func obeysCompressionType(x *configWorld) {
	x.set("gzip")
	got := x.explainAt(0, x.produce(x.record("k", 100))).Batch.Codec
	x.want(got == "gzip", "the stored codec is %s, want gzip", got)
}

func obeysLevel(codec, fast, small string) func(*configWorld) {
	return func(x *configWorld) {
		x.configureTopic("compression.type", codec)
		r, random := x.record("k", 0), rand.New(rand.NewPCG(1, 2))
		for range 5000 {
			r.Value = fmt.Appendf(r.Value, "word%d ", random.IntN(300))
		}
		size := func(level string) int {
			x.set(level)
			return x.explainAt(0, x.produce(r)).Batch.Bytes
		}
		a, b := size(fast), size(small)
		x.want(b < a, "got %d bytes at level %s and %d at level %s, want fewer at the higher level", a, fast, b, small)
	}
}

func deletesAfter(value string) func(*configWorld) {
	return func(x *configWorld) {
		x.want(x.holds(0, 0), "the first record is gone before the change")
		x.set(value)
		x.await("retention deletes the first record", func() bool { return !x.holds(0, 0) })
	}
}

// rollsAfter is the case of a config that closes a segment within two batches of a size, with a pause before each.
func rollsAfter(value string, size int, pause time.Duration, topic ...string) func(*configWorld) {
	return func(x *configWorld) {
		x.configureTopic(topic...)
		x.set(value)
		var last int64
		for range 2 {
			x.h.Clock.Sleep(pause)
			last = x.produce(x.record("k", size))
		}
		x.want(x.explainAt(0, last).Segment.Base > 0, "offset %d is in the first segment, want it in a later one", last)
	}
}

// supersede leaves a closed segment with two records of one key, and returns the offset of the first.
func (x *configWorld) supersede(index int32, size int) int64 {
	offset := x.produceTo(index, x.record("k", size))
	x.produceTo(index, x.record("k", size))
	x.roll(index)
	return offset
}

// holdsCompaction is the case of a config with one value that delays compaction and one that does not.
func holdsCompaction(holding, releasing string, topic ...string) func(*configWorld) {
	return func(x *configWorld) {
		x.set(holding)
		x.configureTopic(append(topic, "cleanup.policy", "compact", "segment.ms", "1000")...)
		offset := x.supersede(1, 1000)
		x.h.Clock.Sleep(30 * time.Second)
		x.want(x.holds(1, offset), "the partition was compacted with the value %s", holding)
		x.set(releasing)
		x.await("the partition is compacted", func() bool { return !x.holds(1, offset) })
	}
}

func obeysCleanupPolicy(x *configWorld) {
	x.configureTopic("segment.ms", "1000")
	offset := x.supersede(0, 1)
	x.set("compact")
	x.await("the partition is compacted", func() bool { return !x.holds(0, offset) })
}

func obeysDeleteRetention(x *configWorld) {
	x.configureTopic("cleanup.policy", "compact", "segment.ms", "1000", "min.cleanable.dirty.ratio", "0")
	x.set("5000")
	offset := x.produce(x.record("first", -1))
	x.roll(0)
	x.await("the tombstone is removed", func() bool { return !x.holds(0, offset) })
}

// obeysDedupeBuffer stores more keys than the buffer holds, so that the start of the log is compacted before its end.
func obeysDedupeBuffer(x *configWorld) {
	x.set("1048576")
	x.alter(catalog.ResourceBroker, "", "log.cleaner.io.max.bytes.per.second", "200000")
	x.configureTopic("cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0")
	x.produce(x.record("first", 1))
	for i := range 8 {
		records := make([]batch.Record, 10_000)
		for k := range records {
			records[k] = x.record(strconv.Itoa(i*len(records)+k), 0)
		}
		x.produce(records...)
	}
	last := x.produce(x.record("last", 1), x.record("last", 1))
	x.configureTopic("segment.ms", "1000")
	x.roll(0)
	x.await("the start is compacted", func() bool { return !x.holds(0, 0) })
	x.want(x.holds(0, last), "80,000 keys were compacted in one run with a buffer for 65,536 at most")
}

// obeysCleanerThreads compacts two equal partitions at a low rate. One thread would finish the first in half of the time.
func obeysCleanerThreads(x *configWorld) {
	x.set("2")
	x.alter(catalog.ResourceBroker, "", "log.cleaner.io.max.bytes.per.second", "20000")
	x.configureTopic("segment.ms", "1000")
	offsets := []int64{x.supersede(0, 100_000), x.supersede(1, 100_000)}
	x.h.Clock.Sleep(5 * time.Second)
	x.configureTopic("cleanup.policy", "compact")
	x.await("a partition is compacted", func() bool { return !x.holds(0, offsets[0]) || !x.holds(1, offsets[1]) })
	x.h.Clock.Sleep(5 * time.Second)
	x.want(!x.holds(0, offsets[0]) && !x.holds(1, offsets[1]), "the partitions were compacted one after the other, want side by side")
}

// leaderIndex is the index in x.brokers of the leader of partition 0 of t.
func (x *configWorld) leaderIndex() int {
	x.must(x.eventually("find the leader", func() error { return x.c.Refresh("t") }))
	return slices.Index(x.listens, x.c.Leader("t", 0))
}

func obeysMinInSync(x *configWorld) {
	x.brokers[(x.leaderIndex()+1)%3].Crash(sim.Kill)
	x.h.Clock.Sleep(30 * time.Second)
	x.produce(x.record("k", 1))
	x.set("3")
	_, err := x.tryProduce(0, plainBatch, x.record("k", 1))
	x.wantCode("produce with two of three replicas", err, wire.ErrNotEnoughReplicas)
}

// obeysUncleanElection loses two of the three replicas of a shard. An election for one of its partitions resumes the
// other only if the config allows it.
func obeysUncleanElection(x *configWorld) {
	for index := range int32(2) {
		x.must(x.eventually("reassign", func() error { return client.Reassign(x.c, x.listens[0], "t", index, []int32{3, 4, 5}) }))
	}
	x.await("the reassignments end", func() bool {
		list, err := client.Reassignments(x.c, x.listens[0])
		return err == nil && len(list) == 0
	})
	x.brokers[3].Crash(sim.Kill)
	x.brokers[4].Crash(sim.Kill)
	x.h.Clock.Sleep(30 * time.Second)
	q := wire.NewElectLeadersRequest()
	q.ElectionType, q.TimeoutMs = 1, 5000
	q.TopicPartitions = []wire.ElectLeadersRequestTopicPartitions{{Topic: "t", Partitions: []int32{0}}}
	x.ask(x.listens[0], q)
	writable := func(index int32) bool {
		_, err := x.tryProduce(index, plainBatch, x.record("k", 1))
		return err == nil
	}
	x.await("the elected partition resumes", func() bool { return writable(0) })
	x.h.Clock.Sleep(30 * time.Second)
	x.want(!writable(1), "got a write to the partition that was not named, want none before the change")
	x.set("true")
	x.await("the other partition resumes", func() bool { return writable(1) })
}

// obeysThrottle throttles a reassignment and lifts the throttle, through the rate or through the list of replicas.
func obeysThrottle(side string, byRate bool) func(*configWorld) {
	return func(x *configWorld) {
		for range 8 {
			x.produce(x.record("k", 500_000))
		}
		x.h.Clock.Sleep(3 * time.Second)
		lifted := ""
		if byRate {
			x.configureTopic(side+".replication.throttled.replicas", "*")
			x.set("1000")
			lifted = "1000000000"
		} else {
			x.alter(catalog.ResourceBroker, "", side+".replication.throttled.rate", "1000")
			x.set("*")
		}
		target := int32((x.leaderIndex()+1)%3 + 1)
		x.must(x.eventually("reassign", func() error { return client.Reassign(x.c, x.listens[0], "t", 0, []int32{target}) }))
		moving := func() bool {
			list, err := client.Reassignments(x.c, x.listens[0])
			return err != nil || len(list) > 0
		}
		x.h.Clock.Sleep(30 * time.Second)
		x.want(moving(), "4 MB were moved in 30 s at 1000 bytes a second")
		x.set(lifted)
		x.await("the reassignment ends", func() bool { return !moving() })
	}
}

// drain asks for the leader of partition 0 of t to be drained, and returns whether it holds no partitions.
func (x *configWorld) drain() (drained func() bool) {
	id := int32(x.leaderIndex() + 1)
	x.alter(catalog.ResourceBroker, fmt.Sprint(id), "broker.drain", "true")
	return func() bool {
		b, err := x.balance()
		return err == nil && slices.ContainsFunc(b.Brokers, func(b adminapi.BrokerLoad) bool { return b.Node == id && b.Partitions == 0 })
	}
}

func obeysDrain(x *configWorld) { x.await("the broker is drained", x.drain()) }

func obeysBalance(x *configWorld) {
	x.set("false")
	drained := x.drain()
	x.h.Clock.Sleep(3 * time.Minute)
	x.want(!drained(), "partitions were moved with balance.enable=false")
	x.set("true")
	x.await("the broker is drained", drained)
}

// connect makes one request on a new connection.
func (x *configWorld) connect() error {
	c := client.New(x.h, client.Options{Name: "second", Brokers: x.listens, Timeout: 10 * time.Second, Violated: x.world.Fail})
	defer c.Close()
	_, err := client.Listed(c, x.listens[0])
	return err
}

func refusesConnection(value string) func(*configWorld) {
	return func(x *configWorld) {
		x.must(x.connect())
		x.set(value)
		x.want(x.connect() != nil, "a second connection was accepted with the value %s", value)
	}
}

func obeysAddressOverride(x *configWorld) {
	conn, err := x.h.Transport.Dial(x.listens[0], x.h.Clock.Now().Add(time.Second))
	x.must(errors.Join(err, conn.Close()))
	address, _, _ := strings.Cut(conn.LocalAddr(), ":")
	refusesConnection(address + ":1")(x)
}

func obeysCreationRate(x *configWorld) {
	x.set("1")
	began := x.h.Clock.Now()
	for range 6 {
		x.must(x.connect())
	}
	took := x.h.Clock.Now().Sub(began)
	x.want(took >= 3*time.Second, "six connections took %v at one a second", took)
}

func obeysProducerExpiration(x *configWorld) {
	h, init := plainBatch, wire.NewInitProducerIdRequest()
	init.TransactionalId = nil
	id := x.ask(x.listens[0], init).(*wire.InitProducerIdResponse)
	h.ProducerID, h.ProducerEpoch, h.BaseSequence = id.ProducerId, id.ProducerEpoch, 0
	_, err := x.tryProduce(0, h, x.record("k", 1))
	x.must(err)
	known := func() bool {
		q := wire.NewDescribeProducersRequest()
		q.Topics = []wire.DescribeProducersRequestTopicRequest{{Name: "t", PartitionIndexes: []int32{0}}}
		return len(x.ask(x.listens[0], q).(*wire.DescribeProducersResponse).Topics[0].Partitions[0].ActiveProducers) > 0
	}
	x.h.Clock.Sleep(10 * time.Second)
	x.want(known(), "the producer expired before the change")
	x.set("1000")
	x.await("the producer expires", func() bool { return !known() })
}

func obeysAssignmentInterval(x *configWorld) {
	x.set("15000")
	first := x.heartbeat("a", 0).MemberEpoch
	x.h.Clock.Sleep(5 * time.Second)
	got := x.heartbeat("b", 0).MemberEpoch
	x.want(got == first, "a member that joins 5 s after an assignment got epoch %d, want the epoch %d of that assignment", got, first)
}

func obeysHeartbeatInterval(x *configWorld) {
	epoch := x.heartbeat("a", 0).MemberEpoch
	x.set("7000")
	got := x.heartbeat("a", epoch).HeartbeatIntervalMs
	x.want(got == 7000, "the heartbeat interval is %d, want 7000", got)
}

func obeysSessionTimeout(x *configWorld) {
	epoch := x.heartbeat("a", 0).MemberEpoch
	x.set("60000")
	x.heartbeat("a", epoch)
	x.h.Clock.Sleep(55 * time.Second)
	x.heartbeat("a", epoch) // the default of 45 s would have removed the member
}

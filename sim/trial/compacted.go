package trial

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// compactedTopic is the model of a compacted topic. Producers use disjoint keys, so the sending order determines each
// key's latest record.
type compactedTopic struct {
	*topicState
	plan CompactedPlan
	// base is the origin of timestamps: a producer's n-th record has timestamp base+n. This identifies tombstones,
	// which have no value to carry an id.
	base int64
	logs []*compactedLog
}

// compactedLog is the model of one partition of a compacted topic.
type compactedLog struct {
	topic   *compactedTopic
	index   int32
	keys    map[string][]*keyedRecord // each key's records, in sending order
	records map[recordID]*keyedRecord
	offsets map[int64]*keyedRecord
	// start is the highest log start offset in any fetch response.
	start int64
}

// keyedRecord is a record or tombstone that was sent to a compacted topic.
type keyedRecord struct {
	id        recordID
	key       string
	value     string
	tombstone bool
	batch     *client.Batch
	offset    int64 // -1 until the record is acknowledged or read
}

func (l *compactedLog) String() string { return fmt.Sprintf("%s-%d", l.topic.plan.Name, l.index) }

// compaction is the workload of compacted topics: producers of keyed records, and consumers that rebuild a table from
// them.
type compaction struct {
	noHooks
	t      *trial
	topics []*compactedTopic
	tables int // number of tables rebuilt and checked
}

func newCompaction(t *trial) workload { return &compaction{t: t} }

func (w *compaction) ownTopics() (list []ownTopic) {
	for _, topic := range w.topics {
		list = append(list, ownTopic{topicState: topic.topicState, compacted: true})
	}
	return list
}

func (w *compaction) at(p phase) bool { return p != phaseStopped || w.compareCompacted() }

func (w *compaction) coverage(counts map[string]int) {
	if w.tables > 0 {
		counts["(tables) made of compacted topics"] = w.tables
	}
}

// createTopics creates the plan's compacted topics.
func (w *compaction) createTopics(c *client.Client) bool {
	t := w.t
	for _, p := range t.plan.Compacted {
		state, err := t.createTopic(c, TopicPlan{
			Name: p.Name, Partitions: p.Partitions, Configs: p.configs(),
			Replicas: cmp.Or(p.Replicas, t.plan.workloadReplicas()),
		})
		if err != nil {
			t.violate(checks.D18, "create topic %s: %w", p.Name, err)
			return false
		}
		topic := &compactedTopic{topicState: state, plan: p, base: t.host.Clock.Wall().UnixMilli()}
		for i := range p.Partitions {
			topic.logs = append(topic.logs, &compactedLog{topic: topic, index: i, keys: make(map[string][]*keyedRecord),
				records: make(map[recordID]*keyedRecord), offsets: make(map[int64]*keyedRecord)})
		}
		w.topics = append(w.topics, topic)
	}
	return true
}

// start starts the actors of compacted topics.
func (w *compaction) start() {
	for _, topic := range w.topics {
		start := func(kind string, i int, act func(name string, d *sim.Draws)) {
			name := fmt.Sprintf("%s-%s-%d", kind, topic.plan.Name, i)
			w.t.spawn(name, func() { act(name, w.t.world.Draws("actor/"+name)) })
		}
		for i, a := range topic.plan.Keepers {
			start("keyed-producer", i, func(name string, d *sim.Draws) { w.produce(topic, name, d, a) })
		}
		for i, a := range topic.plan.Rebuilders {
			start("table-consumer", i, func(name string, d *sim.Draws) { w.rebuild(topic, name, d, a) })
		}
	}
}

// produce is the task of a producer of keyed records and tombstones.
func (w *compaction) produce(topic *compactedTopic, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	c := t.newClient(name, a)
	defer c.Close()
	t.producerCount++
	number, count := uint32(t.producerCount), uint32(0)
	// Without idempotence, an unanswered batch could be stored after a newer one, and the expected value of a key would
	// be undefined.
	a.Idempotent = true
	producer := client.NewProducer(c, client.ProducerOptions{Idempotent: true, Acks: -1, Delivery: deliveryTimeout,
		Done: func(b *client.Batch) {
			w.batchDone(topic, b)
			t.checkCodec(&a, b)
		}})
	for !t.stop {
		for n := d.Between(1, int64(a.Depth)); int64(producer.Left()) < n; {
			producer.Send(topic.makeBatch(number, &count, d, a))
		}
		producer.Pump()
		t.pauseProducer(producer, d, a)
	}
	for producer.Pump() {
	}
}

// makeBatch generates the next batch of producer number for a random partition, and advances its record count.
func (topic *compactedTopic) makeBatch(number uint32, count *uint32, d *sim.Draws, a ActorPlan) *client.Batch {
	l := topic.logs[d.Below(int64(len(topic.logs)))]
	b := &client.Batch{Topic: topic.plan.Name, Partition: l.index, Codec: batch.Codec(a.Codec)}
	for range d.Skewed(1, a.Records) {
		*count++
		k := &keyedRecord{
			id:        recordID{number, *count},
			key:       fmt.Sprintf("k%d-%d", number, d.Skewed(1, topic.plan.Keys)),
			batch:     b,
			offset:    -1,
			tombstone: d.Chance(0.3),
		}
		r := client.Record{Key: []byte(k.key), Timestamp: topic.base + int64(k.id.count)}
		if !k.tombstone {
			r.Value = recordValue(k.id, d.Skewed(1, a.Bytes))
			k.value = string(r.Value)
		}
		b.Records = append(b.Records, r)
		l.keys[k.key] = append(l.keys[k.key], k)
		l.records[k.id] = k
	}
	return b
}

// idOf recovers a record's id: the producer from the key, and the count from the timestamp.
func (topic *compactedTopic) idOf(key []byte, timestamp int64) recordID {
	var number uint32
	if _, err := fmt.Sscanf(string(key), "k%d-", &number); err != nil {
		return recordID{}
	}
	return recordID{number, uint32(timestamp - topic.base)}
}

// batchDone records the offsets of an acknowledged batch, and checks that no record of a rejected batch was read.
func (w *compaction) batchDone(topic *compactedTopic, b *client.Batch) {
	l := topic.logs[b.Partition]
	w.t.world.Note("compacted: %v: batch of %d records %v at %d: %v", l, len(b.Records), b.Outcome, b.Offset, b.Err)
	for i, r := range b.Records {
		k := l.records[topic.idOf(r.Key, r.Timestamp)]
		switch {
		case b.Outcome == client.Refused && k.offset >= 0:
			w.t.violate(checks.D11, "%v: record %v was refused (%v) and is at offset %d", l, k.id, b.Err, k.offset)
		case b.Outcome == client.Acked && b.Offset >= 0:
			w.observeRecord(l, k, b.Offset+int64(i), "acknowledged")
		}
	}
}

// observeRecord records that k is at offset. It fails the run if k had another offset, or the offset another record.
func (w *compaction) observeRecord(l *compactedLog, k *keyedRecord, offset int64, how string) {
	have := l.offsets[offset]
	switch {
	case have != nil && have != k:
		w.t.violate(checks.D1, "%v: offset %d holds record %v, and now %v (%s)", l, offset, have.id, k.id, how)
	case k.offset >= 0 && k.offset != offset:
		w.t.violate(checks.D1Duplicate, "%v: record %v is at offset %d and at %d (%s)", l, k.id, k.offset, offset, how)
	}
	l.offsets[offset], k.offset = k, offset
}

// acknowledged returns the last acknowledged record of each key.
func (l *compactedLog) acknowledged() map[string]*keyedRecord {
	last := make(map[string]*keyedRecord)
	for key, records := range l.keys { //host:ordered one entry for each key, whatever the order
		for _, k := range records {
			if k.batch.Outcome == client.Acked {
				last[key] = k
			}
		}
	}
	return last
}

// table is the state that a consumer builds from a compacted log: the last record of each key.
type table struct {
	last map[string]*keyedRecord
	// values holds each key's last non-tombstone record, even if a tombstone follows. Only readReplica fills it.
	values map[string]*keyedRecord
	// next is the lowest offset that the next record may have.
	next int64
	// start is the offset below which retention may have deleted records.
	start int64
}

// add checks that a record which was read had been sent and is in order, and adds it to the table.
func (w *compaction) add(l *compactedLog, into *table, offset int64, key []byte, at int64, text string, null bool) {
	t := w.t
	k := l.records[l.topic.idOf(key, at)]
	switch {
	case k == nil || k.key != string(key) || k.value != text || k.tombstone != null:
		t.violate(checks.D4, "%v: offset %d holds a record that was never sent: key %q, value %.60q, time %d",
			l, offset, key, text, at)
		return
	case k.batch.Outcome == client.Refused:
		t.violate(checks.D11, "%v: offset %d holds record %v, which was refused: %v", l, offset, k.id, k.batch.Err)
		return
	case offset < into.next:
		t.violate(checks.D15Order, "%v: offset %d is below the expected minimum %d", l, offset, into.next)
		return
	}
	w.observeRecord(l, k, offset, "read")
	if previous := into.last[k.key]; previous != nil && previous.id.count > k.id.count {
		t.violate(checks.D15Order, "%v: offset %d has record %v of key %s, behind %v", l, offset, k.id, k.key, previous.id)
	}
	into.last[k.key], into.next = k, offset+1
}

// checkTable compares a table with acked, the last acknowledged record of each key when the read began. The table must
// have that record or a newer one. A deleted key may be absent. If late is set, the read may have outlasted
// delete.retention.ms and missed a tombstone, so a deleted key may also have an older value. With
// CompactedPlan.Deletes, keys whose record is below the start of the table are not checked.
func (w *compaction) checkTable(
	l *compactedLog, got *table, acked map[string]*keyedRecord, late bool, readerName string,
) {
	for _, key := range sortedKeys(acked) {
		want, have := acked[key], got.last[key]
		if w.t.exempt(checks.ExemptKeyBelowLogStart, l.topic.plan.Deletes && want.offset < got.start) {
			continue
		}
		if have != nil && have.id.count >= want.id.count {
			continue
		}
		deleted := slices.ContainsFunc(l.keys[key], func(k *keyedRecord) bool {
			return k.tombstone && k.id.count >= want.id.count && k.batch.Outcome != client.Refused
		})
		if deleted && (have == nil || late) {
			continue
		}
		found := "nothing"
		if have != nil {
			found = fmt.Sprintf("record %v at offset %d", have.id, have.offset)
		}
		w.t.violate(checks.D15Latest, "%v: %s has %s of key %s, whose record %v (tombstone: %v) at offset %d was acknowledged before",
			l, readerName, found, key,
			want.id, want.tombstone, want.offset)
	}
}

// rebuild is the task of a consumer that repeatedly reads a random partition from its start and checks the resulting
// table.
func (w *compaction) rebuild(topic *compactedTopic, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	c := t.newClient(name, a)
	defer c.Close()
	for !t.stop {
		l := topic.logs[d.Below(int64(len(topic.logs)))]
		o := client.FetchOptions{
			Sessions:          a.Sessions,
			MaxWait:           time.Duration(d.Skewed(1, 200)) * time.Millisecond,
			MinBytes:          1,
			MaxBytes:          int32(a.Bytes),
			PartitionMaxBytes: int32(d.Skewed(100, 1<<20)),
		}
		w.rebuildOnce(c, l, o, name, func() bool {
			t.pause(d, a)
			return !t.stop
		})
		t.pause(d, a)
	}
}

// rebuildOnce reads a partition from start to end and checks the resulting table. It calls proceed between fetches, and
// stops if that returns false. It reports whether it reached the end.
func (w *compaction) rebuildOnce(
	c *client.Client, l *compactedLog, o client.FetchOptions, readerName string, proceed func() bool,
) bool {
	t := w.t
	acked, began := l.acknowledged(), t.host.Clock.Now()
	start, _, err := c.ListOffset(l.topic.plan.Name, l.index, client.Earliest)
	if err != nil {
		t.host.Clock.Sleep(20 * time.Millisecond)
		_ = c.Refresh(l.topic.plan.Name)
		return false
	}
	f := client.NewFetcher(c, o)
	p := &client.Position{Topic: l.topic.plan.Name, Partition: l.index, Offset: start, Gaps: true}
	f.Add(p)
	got := &table{last: make(map[string]*keyedRecord)}
	for end := int64(-1); ; {
		nothing, ok := w.poll(c, f, l, got)
		if !ok || !proceed() {
			return false
		}
		if p.Offset < end && !(nothing && p.High >= end) {
			continue
		}
		// Compaction may have removed a record in favor of one that was appended during this read. Keep reading until
		// the end offset stops moving, so that the table has the newer record.
		latest, _, err := c.ListOffset(l.topic.plan.Name, l.index, client.Latest)
		if err != nil {
			continue
		}
		if end == latest {
			break
		}
		end = latest
	}
	took := t.host.Clock.Now().Sub(began)
	slow := t.exempt(checks.ExemptMissedTombstone, took+took/20+50*time.Millisecond > l.topic.plan.DeleteRetention)
	late := slow || t.exempt(checks.ExemptTombstoneClock, t.plan.wallClockJumps())
	got.start = max(l.start, start)
	w.checkTable(l, got, acked, late, fmt.Sprintf("%s, which read it in %v,", readerName, took))
	w.tables++
	return true
}

// poll fetches once into a table. nothing is true after a successful fetch that did not advance. ok is false if the
// position is out of range, so that the read must start over.
func (w *compaction) poll(c *client.Client, f *client.Fetcher, l *compactedLog, into *table) (nothing, ok bool) {
	t := w.t
	deliveries, err := f.Poll()
	if err != nil {
		t.host.Clock.Sleep(5 * time.Millisecond)
		return false, true
	}
	for _, d := range deliveries {
		switch {
		case d.Code == wire.ErrNone:
			for _, r := range d.Records {
				w.add(l, into, r.Offset, r.Key, r.Timestamp, string(r.Value), r.Value == nil)
			}
			nothing = d.To == d.From
			if d.Position.Start > l.start {
				l.start = d.Position.Start
				if !l.topic.plan.Deletes {
					t.violate(checks.D15LogStart, "%v: the log starts at %d, and nothing may have moved it", l, l.start)
				}
			}
		case d.Code == wire.ErrOffsetOutOfRange:
			if !l.topic.plan.Deletes && d.Position.Offset <= l.start {
				t.violate(checks.D5Range, "%v: a fetch at offset %d is out of range", l, d.Position.Offset)
			}
			return false, false
		case d.Code.Retriable():
			if err := c.Refresh(d.Position.Topic); err != nil {
				t.host.Clock.Sleep(5 * time.Millisecond)
			}
		default:
			t.violate(checks.D18, "%v: fetch at %d: %w", l, d.Position.Offset, d.Code)
		}
	}
	return nothing, true
}

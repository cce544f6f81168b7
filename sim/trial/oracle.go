package trial

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"millrace/linearizability"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// oracle records what clients sent, had acknowledged and read, and checks each response against that. All client tasks
// share it without locking: the simulator runs one task at a time.
type oracle struct {
	trial          *trial
	acked          int
	reads          int
	values         map[recordID]*sentRecord
	history        []linearizability.Operation
	recent         []*client.Batch          // acknowledged batches of idempotent producers, for zombies to resend
	leaders        map[leaderEpochKey]int32 // the leader reported for each partition and epoch
	reportedEpochs map[epochReportKey]int32 // the highest leader epoch that each broker process has reported
	epochs         map[partitionKey]int32
	assignments    *assignmentTracker
	shards         *shardTracker
	latestTopic    string // name of the most recently created topic
}

// partitionKey identifies a partition by topic id, so a recreated topic has different keys.
type partitionKey struct {
	topic     wire.UUID
	partition int32
}

// epochReportKey identifies a partition as seen by one broker process.
type epochReportKey struct {
	process   string
	topic     wire.UUID
	partition int32
}

// leaderEpochKey identifies one leader epoch of a partition.
type leaderEpochKey struct {
	topic     wire.UUID
	partition int32
	epoch     int32
}

// recordID identifies a record by its producer's number and its one-based position among that producer's records.
type recordID struct {
	producer uint32
	count    uint32
}

func (r recordID) String() string { return fmt.Sprintf("%d:%d", r.producer, r.count) }

// sentRecord is a record that was given to a producer.
type sentRecord struct {
	log         *partitionLog
	batch       *client.Batch
	hash        uint64
	timestamp   int64
	offset      int64 // offset at which it was acknowledged or read; -1 until then
	minEpoch    int32 // highest leader epoch of the partition that clients had seen before it was sent
	producer    *producerState
	inspections int // number of disk inspections before it was sent
	// copyOf is the recordID.count of the record that this one resends (see copyBatch), or 0. Ordering checks use the
	// original's position.
	copyOf uint32
	resent bool // a copy has replaced this record
	// In an original record, stored is the attempt that was last found in the log. unexcused is set if the record was
	// resent although its producer had no reason to bump its epoch.
	stored    *sentRecord
	unexcused bool
}

// original returns the record's position in its producer's order: that of the original if it is a resent copy, and
// otherwise id.count.
func (s *sentRecord) original(id recordID) uint32 { return cmp.Or(s.copyOf, id.count) }

// producerState is what the checks need to know of a producer.
type producerState struct {
	number uint32
	count  uint32
	acks   int16
	// An idempotent producer keeps its records in order across retries. A non-idempotent one with retries may reorder
	// them.
	idempotent, retries bool
	// mayBump is when the producer last had a reason to bump its epoch that the manual states.
	mayBump host.Instant
}

// topicState is the oracle's state for one topic. A topic that is deleted and recreated gets a new one.
type topicState struct {
	plan       TopicPlan
	id         wire.UUID
	partitions int32
	logs       []*partitionLog
}

// partitionLog is the oracle's model of one partition, built from the clients' requests and responses.
type partitionLog struct {
	topic    *topicState
	index    int32
	records  map[int64]*observedRecord
	batches  []*client.Batch
	high     int64 // highest high watermark in any response
	start    int64
	ackedEnd int64 // offset after the last record acknowledged with acks=all
	// served holds the highest high watermark and log start offset that each broker process has reported.
	served map[string]offsetBounds
	// maxStart is the highest offset sent in a DeleteRecords request. Without retention, log start <= maxStart.
	maxStart     int64
	hasRetention bool // retention may advance the log start up to the high watermark
}

// observedRecord is the record that an acknowledgement or a fetch has shown to be at some offset.
type observedRecord struct {
	id    recordID
	epoch int32 // leader epoch; -1 until a fetch returns the record
	// epochSuspect is set if epoch was read while segments may have been corrupt. The batch CRC does not cover the
	// leader epoch.
	epochSuspect bool
	time         int64
}

func newOracle(t *trial) *oracle {
	return &oracle{
		trial:          t,
		values:         make(map[recordID]*sentRecord),
		leaders:        make(map[leaderEpochKey]int32),
		reportedEpochs: make(map[epochReportKey]int32),
		epochs:         make(map[partitionKey]int32),
		assignments: &assignmentTracker{
			byKey:  make(map[partitionKey]*assignmentHistory),
			byName: make(map[string][]*assignmentHistory),
			early:  make(map[partitionKey][][]int32),
		},
		shards: &shardTracker{
			trial:         t,
			replicaCounts: make(map[uint64]int),
			lostMajority:  make(map[partitionKey]bool),
			departures:    make(map[uint64][]departure),
		},
	}
}

func newTopicState(p TopicPlan, id wire.UUID, partitions int32) *topicState {
	s := &topicState{plan: p, id: id, partitions: partitions}
	for i := range max(8, partitions) { // preallocate logs for partitions that CreatePartitions adds later
		l := &partitionLog{
			topic: s, index: i, records: make(map[int64]*observedRecord), served: make(map[string]offsetBounds),
		}
		for c := 0; c < len(p.Configs); c += 2 {
			l.hasRetention = l.hasRetention || strings.HasPrefix(p.Configs[c], "retention.")
		}
		s.logs = append(s.logs, l)
	}
	return s
}

func (l *partitionLog) String() string { return l.topic.plan.Name + "-" + strconv.Itoa(int(l.index)) }

// recordValue returns a record value that starts with id, padded to size with bytes derived from id.
func recordValue(id recordID, size int64) []byte {
	b := fmt.Appendf(nil, "%d:%d:", id.producer, id.count)
	for i := len(b); i < int(size); i++ {
		b = append(b, byte('a'+(uint32(i)*7+id.count+id.producer*31)%26))
	}
	return b
}

func parseValue(b []byte) (recordID, bool) {
	parts := bytes.SplitN(b, []byte(":"), 3)
	if len(parts) != 3 {
		return recordID{}, false
	}
	producer, err := strconv.ParseUint(string(parts[0]), 10, 32)
	count, err2 := strconv.ParseUint(string(parts[1]), 10, 32)
	return recordID{uint32(producer), uint32(count)}, err == nil && err2 == nil
}

// sending registers the records of a batch. It must be called before the batch is handed to the producer.
func (o *oracle) sending(p *producerState, l *partitionLog, b *client.Batch, ids []recordID) {
	l.batches = append(l.batches, b)
	minEpoch := o.epochs[partitionKey{l.topic.id, l.index}]
	for i, r := range b.Records {
		o.values[ids[i]] = &sentRecord{
			log:         l,
			batch:       b,
			hash:        linearizability.Hash(r.Key, r.Value),
			timestamp:   r.Timestamp,
			offset:      -1,
			minEpoch:    minEpoch,
			producer:    p,
			inspections: o.trial.durability.number,
		}
	}
}

// finished records the final outcome of a produced batch, and checks it against what consumers have already read.
func (o *oracle) finished(p *producerState, l *partitionLog, b *client.Batch, ids []recordID) {
	defer o.trial.changed.Wake()
	o.trial.world.Note("oracle: %v: batch of %v (%d records) %v at %d: %v",
		l, ids[0], len(ids), b.Outcome, b.Offset, b.Err)
	for _, id := range ids {
		if s := o.values[id]; b.Outcome == client.Refused && s.offset >= 0 {
			o.trial.violate(checks.D11, "%v: record %v was refused (%v) and is at offset %d", l, id, b.Err, s.offset)
		}
	}
	o.recordProduce(p, l, b)
	o.noteOutcome(p, b, ids[0])
	if b.Outcome != client.Acked {
		return
	}
	o.acked += len(ids)
	if b.Offset < 0 || o.trial.exempt(checks.ExemptAcksOne, !o.ackIsDurable(p)) {
		return // the response has no offset, or a failover may still discard the records (acks=1)
	}
	for i, id := range ids {
		o.observeRecord(l, b.Offset+int64(i), id, -1, b.Time, "acknowledged")
	}
	if p.acks == -1 {
		l.ackedEnd = max(l.ackedEnd, b.Offset+int64(len(ids)))
		o.trial.durability.finished(l, b)
	}
}

// ackIsDurable reports whether an acknowledgement to p guarantees that the records survive. With acks=1 in a cluster,
// the next leader may lack them.
func (o *oracle) ackIsDurable(p *producerState) bool {
	return p.acks == -1 || len(o.trial.brokers) == 1
}

// beginMetadata is called before a Metadata request to addr, and returns a callback for each partition of the response.
// The callback calls observeLeader, and checks that the leader epochs reported by one broker process never decrease.
func (o *oracle) beginMetadata(addr string) func(topic string, id wire.UUID, partition, epoch, leader int32) {
	boots := o.trial.boots()
	before := maps.Clone(o.reportedEpochs)
	return func(topic string, id wire.UUID, partition, epoch, leader int32) {
		o.observeLeader(topic, id, partition, epoch, leader)
		process, ok := o.trial.processName(addr, boots)
		if !ok {
			return
		}
		k := epochReportKey{process, id, partition}
		if previous, known := before[k]; known && epoch < previous {
			o.trial.violate(checks.D6, "%s-%d: %s reports leader epoch %d, after reporting %d",
				topic, partition, process, epoch, previous)
		}
		o.reportedEpochs[k] = max(epoch, o.reportedEpochs[k])
	}
}

// observeLeader records a partition's leader from a response, and checks that each leader epoch has only one leader.
func (o *oracle) observeLeader(topic string, id wire.UUID, partition, epoch, leader int32) {
	k := leaderEpochKey{id, partition, epoch}
	have, ok := o.leaders[k]
	if !ok {
		o.trial.world.Note("oracle: %s-%d of %v: node %d leads in epoch %d", topic, partition, id, leader, epoch)
	}
	if ok && have != leader {
		o.trial.violate(checks.D6, "%s-%d: in leader epoch %d both nodes %d and %d lead", topic, partition, epoch, have, leader)
	}
	o.leaders[k] = leader
	o.epochs[partitionKey{id, partition}] = max(epoch, o.epochs[partitionKey{id, partition}])
}

// observeRecord records that offset holds record id. It fails the run if the offset had another record, the record had
// another offset, or its leader epoch or append time (at) changed. epoch and at are -1 if unknown. Epochs that were
// read while segments may have been corrupt are not compared.
func (o *oracle) observeRecord(l *partitionLog, offset int64, id recordID, epoch int32, at int64, how string) {
	have := l.records[offset]
	s := o.values[id]
	switch {
	case have != nil && have.id != id:
		o.trial.violate(checks.D1, "%v: offset %d holds record %v, and now %v (%s)", l, offset, have.id, id, how)
		return
	case s.offset >= 0 && s.offset != offset:
		o.trial.violate(checks.D1Duplicate, "%v: record %v is at offset %d and at %d (%s)", l, id, s.offset, offset, how)
		return
	case have == nil:
		have = &observedRecord{id: id, epoch: -1, time: -1}
		l.records[offset] = have
		o.checkStoredOnce(l, offset, id)
	}
	s.offset = offset
	if epoch >= 0 {
		mayBeCorrupt := o.trial.mayFetchCorruptData()
		if have.epoch >= 0 && have.epoch != epoch && mayBeCorrupt {
			return // either read may have returned a corrupt epoch, which the CRC does not cover
		}
		if have.epoch >= 0 && have.epoch != epoch && !have.epochSuspect {
			o.trial.violate(checks.D1Epoch, "%v: offset %d had leader epoch %d, and now %d", l, offset, have.epoch, epoch)
		}
		// Clients learn of an epoch only after its leader has committed an entry, so a record sent later must have
		// epoch >= minEpoch.
		if epoch < s.minEpoch && !mayBeCorrupt {
			o.trial.violate(checks.D1Epoch, "%v: offset %d has leader epoch %d, and epoch %d was known before the record was sent",
				l, offset, epoch, s.minEpoch)
		}
		have.epoch, have.epochSuspect = epoch, mayBeCorrupt
	}
	if at >= 0 && l.topic.plan.AppendTime {
		if have.time >= 0 && have.time != at {
			o.trial.violate(checks.D1Time, "%v: offset %d had time %d, and now %d (%s)", l, offset, have.time, at, how)
		}
		have.time = at
	}
}

// offsetBounds holds the high watermark and log start offset that were known when a request was sent. They are lower
// bounds for an up-to-date response.
type offsetBounds struct {
	high, start int64
	called      host.Instant
}

func (o *oracle) bounds(l *partitionLog) offsetBounds {
	return offsetBounds{high: max(l.high, l.ackedEnd), start: l.start, called: o.trial.host.Clock.Now()}
}

// observeWatermarks checks the high watermark and log start offset of a response, and records them. Either is -1 if
// absent. linearizable means that the broker had to confirm its leadership, so the values must be >= those in b. Other
// responses may be stale until the cluster has healed, unless there is only one broker.
func (o *oracle) observeWatermarks(l *partitionLog, b offsetBounds, high, start int64, linearizable bool, what string) {
	o.trial.world.Note("oracle: %v: %s: start %d, end %d; at least %d and %d", l, what, start, high, b.start, b.high)
	mayLag := !linearizable && len(o.trial.brokers) > 1 && !o.trial.healed
	lags := (high >= 0 && high < b.high) || (start >= 0 && start < b.start)
	linearizable = !o.trial.exempt(checks.ExemptStaleOffsets, mayLag && lags)
	if high >= 0 && high < b.high && linearizable {
		o.trial.violate(checks.D5, "%v: %s reports that the log ends at %d, %d was seen before", l, what, high, b.high)
	}
	if start >= 0 && start < b.start && linearizable {
		o.trial.violate(checks.D5, "%v: %s reports that the log starts at %d, %d was seen before", l, what, start, b.start)
	}
	if high >= 0 && start > high {
		o.trial.violate(checks.D5, "%v: %s reports that the log starts at %d and ends at %d", l, what, start, high)
	}
	if start > max(l.start, l.maxStart) && !o.retentionMayDelete(l, start-1) {
		o.trial.violate(checks.D15LogStart,
			"%v: %s reports that the log starts at %d, which neither retention nor a deletion below %d explains",
			l, what, start, l.maxStart)
	}
	l.high, l.start = max(l.high, high), max(l.start, start)
}

// checkMonotonic checks that the high watermark and log start offset from one broker process are not below those that
// it had reported before the request.
func (o *oracle) checkMonotonic(l *partitionLog, process string, before offsetBounds, high, start int64) {
	have := l.served[process]
	if (high >= 0 && high < before.high) || (start >= 0 && start < before.start) {
		o.trial.violate(checks.D5, "%v: %s shows start %d and end %d, it showed %d and %d before",
			l, process, start, high, before.start, before.high)
	}
	l.served[process] = offsetBounds{high: max(have.high, high), start: max(have.start, start)}
}

// read checks the records of a fetch response: their offsets must be contiguous, and each must equal a record that was
// sent and not rejected.
func (o *oracle) read(l *partitionLog, d client.Delivery) {
	for _, r := range d.Records {
		o.trial.world.Note("oracle: %v: %d holds %.12q", l, r.Offset, r.Value)
	}
	if int64(len(d.Records)) != d.To-d.From {
		o.trial.violate(checks.D4, "%v: offsets %d to %d hold %d records", l, d.From, d.To, len(d.Records))
	}
	for i, r := range d.Records {
		o.reads++
		id, ok := parseValue(r.Value)
		s := o.values[id]
		switch {
		case r.Offset != d.From+int64(i):
			o.trial.violate(checks.D4, "%v: offset %d where %d was expected", l, r.Offset, d.From+int64(i))
			return
		case !ok || s == nil || s.log != l || s.hash != linearizability.Hash(r.Key, r.Value):
			o.trial.violate(checks.D4, "%v: offset %d holds a record that was never sent there: key %q, value %.60q",
				l, r.Offset, r.Key, r.Value)
			return
		case s.batch.Outcome == client.Refused:
			o.trial.violate(checks.D11, "%v: offset %d holds record %v, which was refused: %v", l, r.Offset, id, s.batch.Err)
			return
		case !l.topic.plan.AppendTime && r.Timestamp != s.timestamp:
			o.trial.violate(checks.D1Time, "%v: offset %d has time %d, it was sent with %d", l, r.Offset, r.Timestamp, s.timestamp)
			return
		}
		o.observeRecord(l, r.Offset, id, r.Epoch, r.Timestamp, "read")
	}
}

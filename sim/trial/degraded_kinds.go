package trial

import (
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// logNearlyFull is the message that a broker logs when its free space falls below the reserve.
const logNearlyFull = "the disk is nearly full: rejecting produce requests; " +
	"delete topics or records, shorten retention, or enlarge the disk"

// logWALNearlyFull is that message for a volume that only the WAL uses.
const logWALNearlyFull = "the WAL volume is nearly full: rejecting produce requests; remove other files from it, or enlarge it"

// fullDisk runs the degradedFull scenario: with free space below the reserve, groups must still commit, and deleting a
// topic must remove its files.
func (x *degraded) fullDisk() bool {
	t, b := x.t, x.t.liveBroker(x.plan.Node)
	alone, n := len(t.brokers) == 1, b.node
	old, ok := x.create("plight-old")
	if !ok || !x.load(old) {
		return false
	}
	message := logNearlyFull
	if t.plan.walLayout(b.id).Faulty {
		message = logWALNearlyFull
	}
	logged := n.Said(message)
	t.diskLimited = true
	n.SetCapacity(n.Used() + (b.options().ReserveLow+b.options().ReserveHigh)/2)
	defer n.SetCapacity(0)
	if !x.await("a node that sees that its disk is nearly full", func() bool { return n.Said(message) > logged }) {
		return false
	}
	x.startGroup("late", x.plan.Late)
	if alone {
		t.world.Struck("nearly full disk under groups")
		ok = x.awaitCommits("with a nearly full disk")
	} else {
		t.world.Struck("nearly full follower")
		// Write to the old topic, so that its deletion comes after entries that the full follower cannot accept.
		ok = x.awaitProgress("with a nearly full follower") && x.load(old) &&
			x.await("a full follower that is not in sync", func() bool { return !x.inSync(b) })
	}
	if !ok {
		return false
	}
	err := x.client.Retry(t.host.Clock.Now().Add(convergenceTimeout), func() error {
		return x.client.DeleteTopic(old.plan.Name)
	})
	// An earlier attempt may have deleted the topic.
	if err != nil && !client.IsCode(err, wire.ErrUnknownTopicOrPartition) {
		t.violate(checks.D17Degraded, "degraded mode: delete a topic with a nearly full disk: %w", err)
		return false
	}
	x.producerPaused = true // the deletion alone must update the follower, without help from new records
	defer func() { x.producerPaused = false }()
	return x.await("free space after a topic deletion", func() bool {
		return !slices.ContainsFunc(n.Files(), func(path string) bool {
			return isSegment(path) && strings.Contains(path, hex.EncodeToString(old.id[:]))
		})
	})
}

// load writes a few records to a topic.
func (x *degraded) load(s *topicState) bool {
	t := x.t
	producer, p, pending := t.newProducer(x.client, &ActorPlan{Idempotent: true, Acks: -1})
	var all []*client.Batch
	for i := range 8 {
		p.count++
		sent := &pendingBatch{log: s.logs[i%int(s.partitions)], ids: []recordID{{p.number, p.count}}}
		b := &client.Batch{Topic: s.plan.Name, Partition: sent.log.index,
			Records: []client.Record{{Value: recordValue(sent.ids[0], 200), Timestamp: t.host.Clock.Wall().UnixMilli()}}}
		t.oracle.sending(p, sent.log, b, sent.ids)
		pending[b], all = sent, append(all, b)
		producer.Send(b)
	}
	for producer.Pump() {
	}
	if i := slices.IndexFunc(all, func(b *client.Batch) bool { return b.Outcome != client.Acked }); i >= 0 {
		t.violate(checks.D17Degraded, "degraded mode: a batch of %s: %v, %w", s.plan.Name, all[i].Outcome, all[i].Err)
		return false
	}
	return true
}

// partition returns the metadata of a partition of the scenario's topic, or nil if it is unavailable.
func (x *degraded) partition(index int) *client.Partition {
	if x.client.Refresh(x.topic.plan.Name) != nil {
		return nil
	}
	if info := x.client.Topic(x.topic.plan.Name); info != nil && index < len(info.Partitions) {
		return &info.Partitions[index]
	}
	return nil
}

// inSync reports whether b is in the ISR of any partition of the scenario's topic. It also returns true if metadata is
// unavailable.
func (x *degraded) inSync(b *broker) bool {
	for i := range int(x.topic.partitions) {
		if p := x.partition(i); p == nil || slices.Contains(p.InSync, int32(b.id)) {
			return true
		}
	}
	return false
}

// repair runs the degradedRepair scenario: it makes a sector unreadable on a partition's leader, and checks that
// consumers still get all records.
func (x *degraded) repair() bool {
	t, l := x.t, x.topic.logs[0]
	if !x.await("segments", func() bool { return l.ackedEnd > 100 }) {
		return false
	}
	var b *broker
	found := 0
	if !x.await("a sector to lose", func() bool {
		p := x.partition(0)
		if p == nil || p.Leader < 1 {
			return false
		}
		b = t.brokers[p.Leader-1]
		found = b.node.Said(logSegmentCorrupt)
		dir := t.oracle.shards.directoryOf(l.topic.id, l.index)
		return b.node.BadSector(func(path string) bool { return isSegment(path) && strings.Contains(path, dir) }) != ""
	}) {
		return false
	}
	t.world.Struck("repairing leader")
	for range 10 { // read repeatedly, both before and after the broker detects the bad sector
		if !x.read("while the leader repairs", 0) {
			return false
		}
	}
	x.startGroup("late", x.plan.Late)
	if !x.awaitCommits("while the leader repairs") {
		return false
	}
	if b.node.Said(logSegmentCorrupt) > found {
		t.world.Reach("(plight) a reader has found what was lost")
	}
	return true
}

// read consumes all acknowledged records of the scenario's topic, without a group. first selects the bootstrap broker.
func (x *degraded) read(when string, first int) bool {
	t := x.t
	c := t.newClient("reader "+when, ActorPlan{First: first})
	defer c.Close()
	f := client.NewFetcher(c, client.FetchOptions{
		MaxWait: 50 * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 20, PartitionMaxBytes: 64 << 10,
	})
	r := &reader{clientID: 97, client: c, fetcher: f}
	logs := x.topic.logs[:x.topic.partitions]
	ends := make([]int64, len(logs))
	for i, l := range logs {
		ends[i] = l.ackedEnd
	}
	r.readAll(logs)
	return x.await("records for readers without a group "+when, func() bool {
		_, _ = t.poll(r) // await retries after an error
		return !slices.ContainsFunc(r.cursors, func(y readCursor) bool { return y.position.Offset < ends[y.log.index] })
	})
}

// minority runs the degradedMinority scenario: it crashes a majority of the brokers, reads from the rest, and restarts
// them.
func (x *degraded) minority() bool {
	t, n := x.t, len(x.t.liveBrokers())
	x.producerPaused = true
	t.host.Clock.Sleep(5 * time.Second) // let all replicas apply all records
	var gone []*broker
	for i := range n/2 + 1 {
		gone = append(gone, t.liveBroker(x.plan.Node+i+1))
	}
	for _, b := range gone {
		b.node.Crash(x.plan.How)
		t.crashes++
	}
	t.world.Struck("majority lost")
	if !x.read("without a majority", t.liveBroker(x.plan.Node).id-1) {
		return false
	}
	for _, b := range gone {
		b.boot()
	}
	x.producerPaused = false
	x.startGroup("late", x.plan.Late)
	return x.await("the nodes that were gone", func() bool {
		return !slices.ContainsFunc(gone, func(b *broker) bool { return !b.up() })
	})
}

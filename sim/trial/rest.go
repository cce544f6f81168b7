package trial

import (
	"fmt"
	"time"

	"millrace/internal/base/limits"
	"millrace/node/catalog"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The other checks ask what a cluster keeps. These ask what it spends once clients and faults have stopped: its disk
// usage must fall to what the configs imply (R2, rest_disk.go), and its work to a floor that does not depend on the
// stored data (R1, rest_spending.go).

// RestPlan describes what happens just before a healed cluster is left alone. Two topics get records, and configs that
// require most of them to be removed.
type RestPlan struct {
	// Keys is the number of keys of the compacted topic.
	Keys int
	// Raised makes delete.retention.ms a year for the first compaction. ClockAhead puts the brokers' clocks forward
	// for it. Both are then corrected.
	Raised     bool          `json:",omitempty"`
	ClockAhead time.Duration `json:",omitempty"`
	// NearlyFull leaves the disks so little space that produce requests are rejected.
	NearlyFull bool `json:",omitempty"`
}

const (
	restCompacted = "rest-compacted"
	restExpiring  = "rest-expiring"
	// restRetention is the final delete.retention.ms and retention.ms of the two topics.
	restRetention = "1000"
	// restTimeout is the time in which every deadline of a run passes.
	restTimeout = 4 * time.Minute
	reachedRest = "(rest) the cluster came to rest"
)

func addRest(d *sim.Draws, p *Plan) {
	p.Rest = &RestPlan{Keys: int(d.Between(8, 60)), Raised: d.Chance(0.4), NearlyFull: d.Chance(0.4)}
	if d.Chance(0.3) {
		p.Rest.ClockAhead = time.Duration(d.Between(10, 60)) * time.Minute
	}
	if p.Tiering != nil || p.Tables != nil {
		// The heartbeat in a bucket writes the WAL, and the floors assume that its files are replaced at the real rate.
		delete(p.Limits, limits.ErasureMillis.Name)
	}
	for _, b := range p.brokers() {
		if b.CleanInterval == 0 {
			b.CleanInterval = time.Duration(d.Skewed(500, 3000)) * time.Millisecond
		}
	}
}

func lessRest(p *Plan) []*Plan {
	if p.Rest == nil {
		return nil
	}
	return variants(p, []func(*Plan){
		func(c *Plan) { c.Rest = nil },
		func(c *Plan) { c.Rest.Raised = false },
		func(c *Plan) { c.Rest.ClockAhead = 0 },
		func(c *Plan) { c.Rest.NearlyFull = false },
	})
}

func describeRest(p *Plan) []string {
	if p.Rest == nil {
		return nil
	}
	text := "the healed cluster is left alone"
	if p.Rest.Raised {
		text += ", after delete.retention.ms was raised and lowered"
	}
	if p.Rest.ClockAhead > 0 {
		text += fmt.Sprintf(", after its clocks were %v ahead", p.Rest.ClockAhead)
	}
	if p.Rest.NearlyFull {
		text += ", on nearly full disks"
	}
	return []string{text}
}

// resting is the workload of a RestPlan.
type resting struct {
	noHooks
	t                   *trial
	plan                *RestPlan
	compacted, expiring *topicState
	// live has the keys of the compacted topic that are not deleted, without the record in its active segment.
	live map[string]bool
	// timestamp is that of the last batch.
	timestamp int64
	// closedBelow is the offset of the last closing record. All segments that begin below it are closed.
	closedBelow int64
}

func newResting(t *trial) workload {
	if t.plan.Rest == nil {
		return nil
	}
	return &resting{t: t, plan: t.plan.Rest, live: map[string]bool{}}
}

// createTopics runs before the load, while all brokers exist. With segment.ms=1, each batch closes a segment.
func (w *resting) createTopics(c *client.Client) bool {
	deleteRetention := restRetention
	if w.plan.Raised {
		deleteRetention = fmt.Sprint((365 * 24 * time.Hour).Milliseconds())
	}
	create := func(name string, configs ...string) *topicState {
		configs = append(configs, "segment.ms", "1")
		topic, err := w.t.createTopic(c, TopicPlan{Name: name, Partitions: 1, Replicas: int16(min(w.t.plan.Nodes, 3)), Configs: configs})
		if err != nil {
			w.t.violate(checks.D18, "create topic %s: %w", name, err)
		}
		return topic
	}
	w.compacted = create(restCompacted, "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0", "delete.retention.ms", deleteRetention)
	if w.compacted == nil {
		return false
	}
	w.expiring = create(restExpiring, "retention.ms", "-1")
	return w.expiring != nil
}

func (w *resting) at(p phase) bool {
	if p != phaseHealed {
		return true
	}
	t := w.t
	c := (&site{t: t, name: "primary"}).client("rest")
	prepared := w.compactOnce(c) && w.leaveBacklog(c)
	c.Close()
	if !prepared {
		return false
	}
	ok := w.awaitDiskUsage() && w.awaitFloor()
	if ok {
		t.world.Reach(reachedRest)
	}
	if w.plan.NearlyFull {
		for _, b := range t.liveBrokers() {
			b.node.SetCapacity(0)
		}
		t.host.Clock.Sleep(3 * time.Second) // the brokers notice, and tell each other
	}
	return ok
}

// compactOnce has every replica compact some tombstones under the plan's long retention or wrong clock.
func (w *resting) compactOnce(c *client.Client) bool {
	w.setClocks(w.plan.ClockAhead)
	defer w.setClocks(0) // this also ends the plan's clock jumps
	written := w.writeKeys(c, 0, 1, 0) && w.writeKeys(c, 0, 2, 3) && w.closeSegment(c)
	return written && w.t.eventually(checks.R2, "rest: the first compaction", w.checkCompacted)
}

// leaveBacklog writes more updates and tombstones, and then gives both topics their final configs.
func (w *resting) leaveBacklog(c *client.Client) bool {
	if !w.t.alterTopic(c, restCompacted, "min.cleanable.dirty.ratio", "1") ||
		!w.t.alterTopic(c, restCompacted, "delete.retention.ms", restRetention) {
		return false
	}
	if !w.writeKeys(c, 1, 2, 4) || !w.closeSegment(c) {
		return false
	}
	for range 3 {
		if _, ok := w.write(c, restExpiring, client.Record{Value: make([]byte, 300)}); !ok {
			return false
		}
	}
	if w.plan.NearlyFull && !w.fillDisks() {
		return false
	}
	return w.t.alterTopic(c, restCompacted, "min.cleanable.dirty.ratio", "0") &&
		w.t.alterTopic(c, restExpiring, "retention.ms", restRetention)
}

// fillDisks leaves each disk free space between the two reserves. It first waits for the followers, which get no
// records afterwards.
func (w *resting) fillDisks() bool {
	t := w.t
	if len(t.brokers) > 1 && !t.awaitReplicas() {
		return false
	}
	t.host.Clock.Sleep(2 * time.Second)
	t.world.Struck("disks nearly full at rest")
	for _, b := range t.liveBrokers() {
		t.diskLimited = true
		b.node.SetCapacity(b.node.Used() + (t.plan.Broker.ReserveLow+t.plan.Broker.ReserveHigh)/2)
	}
	return true
}

func (w *resting) setClocks(ahead time.Duration) {
	for _, b := range w.t.liveBrokers() {
		b.node.WallOffset = ahead
	}
}

// writeKeys writes the keys first, first+step and so on. Every nth record is a tombstone, unless n is 0, so that
// tombstones share their batches with live records.
func (w *resting) writeKeys(c *client.Client, first, step, n int) bool {
	const batchRecords = 6
	var records []client.Record
	for i, key := 0, first; key < w.plan.Keys; i, key = i+1, key+step {
		r := client.Record{Key: fmt.Append(nil, "key-", key)}
		if n > 0 && i%n == 0 {
			delete(w.live, string(r.Key))
		} else {
			r.Value, w.live[string(r.Key)] = make([]byte, 20), true
		}
		records = append(records, r)
		if len(records) < batchRecords && key+step < w.plan.Keys {
			continue
		}
		if _, ok := w.write(c, restCompacted, records...); !ok {
			return false
		}
		records = nil
	}
	return true
}

// closingKey is the key of the records that close a segment of the compacted topic.
const closingKey = "closing"

// closeSegment leaves only a closing record in the active segment. It repeats the write while the partition is being
// reassigned, because the target may copy batches of several segments into one.
func (w *resting) closeSegment(c *client.Client) bool {
	written := false
	closed := w.t.eventually(checks.D17, "liveness: a reassignment before the rest", func() error {
		before := w.t.oracle.shards.newest()
		w.closedBelow, written = w.write(c, restCompacted, client.Record{Key: []byte(closingKey), Value: []byte("x")})
		if written && w.reassignedSince(before) {
			return fmt.Errorf("%s is being reassigned", restCompacted)
		}
		return nil
	})
	return closed && written
}

// reassignedSince reports whether the compacted partition has changed shards since an image, or is about to.
func (w *resting) reassignedSince(before *catalog.Image) bool {
	shards := w.t.oracle.shards
	move, moving := shards.newest().Moves.Get(catalog.PartitionID{Topic: catalog.ID(w.compacted.id)})
	if moving && !move.Decided {
		return true
	}
	return shards.movedSince(before, w.compacted.id, 0)
}

// write appends one batch, at least once, and returns the offset that was acknowledged.
func (w *resting) write(c *client.Client, topic string, records ...client.Record) (offset int64, ok bool) {
	ok = w.t.eventually(checks.D17, "liveness: a produce request before the rest", func() error {
		w.timestamp = max(w.timestamp+2, w.t.host.Clock.Wall().UnixMilli())
		for i := range records {
			records[i].Timestamp = w.timestamp
		}
		b := &client.Batch{Topic: topic, Records: records}
		producer := client.NewProducer(c, client.ProducerOptions{Acks: -1, Delivery: deliveryTimeout, Done: func(*client.Batch) {}})
		producer.Send(b)
		for producer.Pump() {
		}
		if b.Outcome != client.Acked {
			c.Turn()
			_ = c.Refresh(topic) // the next attempt shows whether this has helped
			return fmt.Errorf("%s: the outcome is %v: %w", topic, b.Outcome, b.Err)
		}
		offset = b.Offset
		return nil
	})
	return offset, ok
}

// alterTopic sets a topic config, which must succeed eventually (D17).
func (t *trial) alterTopic(c *client.Client, topic, name, value string) bool {
	return t.eventually(checks.D17, "liveness: a change of "+name, func() error {
		c.Turn()
		return c.AlterTopic(topic, name, &value)
	})
}

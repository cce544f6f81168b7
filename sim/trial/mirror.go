package trial

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// mirroring is the workload of a MirrorPlan. The second cluster copies the topics of the other workloads during the
// load. Two topics of its own are then failed over and back (mirror_failover.go).
type mirroring struct {
	noHooks
	t    *trial
	plan *MirrorPlan
	d    *sim.Draws
	// target is the cluster that runs the mirror, and copies from source. They swap roles at a failback.
	source, target *site
	name           string
	own            []*partitionLog
	written        int
}

// mirroredGroup is a consumer group whose offset in mirroring.own[0] the mirror must copy.
const mirroredGroup = "mirrored"

func newMirroring(t *trial) workload {
	if t.plan.Mirror == nil {
		return nil
	}
	return &mirroring{
		t: t, plan: t.plan.Mirror, d: t.world.Draws("mirror"), source: &site{t: t, name: "primary"}, name: "first",
	}
}

func (w *mirroring) configure(_ *broker, c *node.Config) {
	c.CleanInterval = cmp.Or(c.CleanInterval, time.Second)
	c.Properties["transaction.state.log.num.partitions"] = "2"
}

func (w *mirroring) createTopics(c *client.Client) bool {
	compacted := []string{"cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0", "segment.ms", "300"}
	for _, p := range []TopicPlan{{Name: "mirrored-log", Partitions: 2},
		{Name: "mirrored-table", Partitions: 1, Configs: compacted}} {
		p.Replicas = int16(min(w.t.plan.Nodes, 3))
		s, err := w.t.createTopic(c, p)
		if err != nil {
			w.t.violate(checks.D18, "create topic %s: %w", p.Name, err)
			return false
		}
		w.own = append(w.own, s.logs[:s.partitions]...)
	}
	return true
}

// logs returns the partitions of the first mirror. It leaves out the other workloads' compacted topics, whose
// tombstones and markers expire faster than any consumer with an outage could read them.
func (w *mirroring) logs() []*partitionLog {
	logs := slices.DeleteFunc(w.t.trackedPartitions(true), func(l *partitionLog) bool {
		return w.t.exempt(checks.ExemptShortLivedTombstones, l.topic.plan.compacts())
	})
	return append(logs, w.own...)
}

func (w *mirroring) start() {
	t := w.t
	w.target = t.newSite("standby", w.plan.Nodes, w.configure)
	t.spawn("mirror writer", func() {
		for n := 0; n < 6 && t.waitDuringLoad(200*time.Millisecond, nil); n++ {
			w.write(w.source)
		}
	})
	t.spawn("mirror faults", func() {
		// Keep restarting the target's brokers, which exit after a failed fsync.
		for left := w.plan.Faults; !t.stop; w.target.boot() {
			t.host.Clock.Sleep(100 * time.Millisecond)
			if left > 0 && w.d.Chance(0.15) {
				left--
				w.injectFault()
			}
		}
	})
	t.spawn("mirror operator", func() {
		c := w.target.client("observer")
		defer c.Close()
		t.waitDuringLoad(w.plan.Delay, nil)
		for created := false; t.waitDuringLoad(300*time.Millisecond, nil); {
			created = created || w.create(c, w.logs(), false) == nil
			if created {
				w.observe(c)
			}
		}
	})
}

// ask runs an operation on the current mirror.
func (w *mirroring) ask(c *client.Client, q adminapi.MirrorQuery) (*adminapi.MirrorReport, error) {
	q.Link.Name, q.Token = w.name, w.t.token()
	return operate(c, &q)
}

// create creates the mirror. If it exists, its source addresses and topics are updated.
func (w *mirroring) create(c *client.Client, logs []*partitionLog, failback bool) error {
	var names []string
	for _, l := range logs {
		names = append(names, l.topic.plan.Name)
	}
	q := adminapi.MirrorQuery{Operation: adminapi.MirrorCreate, Failback: failback}
	q.Link.Source.Brokers = w.source.addresses()
	q.Link.Topics = strings.Join(slices.Compact(names), ",")
	q.Link.Exclude = catalog.SchemasTopic // failover_schemas.go mirrors it (X9)
	_, err := w.ask(c, q)
	if err != nil && strings.Contains(err.Error(), "already exists") {
		q.Operation, q.Failback = adminapi.MirrorAlter, false
		_, err = w.ask(c, q)
	}
	return err
}

// link cuts or heals all links between the clusters.
func (w *mirroring) link(change func(from, to *sim.Node)) {
	for _, a := range w.t.brokers {
		for _, b := range slices.Concat(w.source.own, w.target.own) {
			change(a.node, b.node)
			change(b.node, a.node)
		}
	}
}

func (w *mirroring) injectFault() {
	switch l := sim.Pick(w.d, w.logs()...); w.d.Below(4) {
	case 0:
		w.link(w.t.world.Cut)
		w.t.host.Clock.Sleep(time.Duration(w.d.Skewed(50, 4000)) * time.Millisecond)
		w.link(w.t.world.Heal)
	case 1:
		c := w.target.client("mover")
		defer c.Close()
		err := client.Reassign(c, c.Any(), l.topic.plan.Name, l.index,
			sim.Pick(w.d, []int32{2, 3, 1}, []int32{3, 1}, []int32{2}))
		w.t.countIf(err == nil, "mirrored partition moved")
	default:
		w.target.crashAndRestart(w.d)
	}
}

// observe reads a random partition from the target during the load, and has the oracle check the records as if they
// came from the source (X1).
func (w *mirroring) observe(c *client.Client) {
	l := sim.Pick(w.d, w.t.partitions()...)
	x, _ := readContents(c, l.name())
	for _, r := range x.all {
		w.t.oracle.read(l, client.Delivery{Records: []client.Fetched{r}, From: r.Offset, To: r.Offset + 1})
	}
}

// batchFor returns a batch of new records.
func (w *mirroring) batchFor(l *partitionLog) *client.Batch {
	b := &client.Batch{Topic: l.topic.plan.Name, Partition: l.index}
	for range w.d.Between(1, 2) {
		w.written++
		b.Records = append(b.Records, client.Record{
			Key:       fmt.Append(nil, w.d.Below(6)),
			Value:     fmt.Appendf(nil, "%-40d", w.written),
			Timestamp: w.t.host.Clock.Wall().UnixMilli(),
		})
	}
	return b
}

// write has a new idempotent producer write to the workload's partitions, and sometimes a transaction. It returns the
// producer's batches.
func (w *mirroring) write(s *site) (batches []*client.Batch) {
	if w.d.Chance(0.5) {
		w.begin(s)(w.d.Chance(0.5))
	}
	return w.produce(s)
}

func (w *mirroring) produce(s *site) (batches []*client.Batch) {
	c := s.client("producer")
	defer c.Close()
	p := client.NewProducer(c, client.ProducerOptions{
		Idempotent: true, Acks: -1, Delivery: deliveryTimeout, Done: func(*client.Batch) {},
	})
	for _, l := range slices.Repeat(w.own, int(w.d.Between(1, 3))) {
		batches = append(batches, w.batchFor(l))
		p.Send(batches[len(batches)-1])
	}
	for p.Pump() {
	}
	return batches
}

// begin opens a transaction in the workload's partitions, as far as faults allow, and returns the function that ends
// it.
func (w *mirroring) begin(s *site) (end func(commit bool)) {
	c := s.client("transactor")
	x := client.NewTransactor(c, client.TransactorOptions{
		ID:       "mirrored",
		Library:  sim.Pick(w.d, client.JavaSecond, client.JavaFirst),
		Timeout:  10 * time.Second,
		Patience: 10 * time.Second,
		Producer: client.ProducerOptions{Delivery: 10 * time.Second, Done: func(*client.Batch) {}},
	})
	ok := x.Init() == nil
	if ok {
		x.Begin()
		ok = all(w.own, func(l *partitionLog) bool { return x.Send(w.batchFor(l)) == nil }) && x.Flush() == nil
	}
	return func(commit bool) {
		if ok {
			_ = x.End(commit) // after an error the coordinator aborts the transaction at its timeout
		}
		x.Abandon()
		c.Close()
	}
}

// awaitEqual waits until the given partitions have the same contents on the target as on the source.
func (w *mirroring) awaitEqual(check *checks.Check, what string, logs []*partitionLog) bool {
	from, to := w.source.client("comparer"), w.target.client("comparer")
	defer from.Close()
	defer to.Close()
	return all(logs, func(l *partitionLog) bool {
		return w.t.eventually(check, fmt.Sprintf("mirror: %v %s", l, what), func() error {
			original, err := readContents(from, l.name())
			copied, failed := readContents(to, l.name())
			err = cmp.Or(err, failed, copied.equals(&original, l.topic.plan.compacts()))
			if err == nil && copied.start != original.start {
				err = fmt.Errorf("the copy starts at %d, want %d", copied.start, original.start)
			}
			return err
		})
	})
}

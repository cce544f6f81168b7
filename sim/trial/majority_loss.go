package trial

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// MajorityLossPlan is unrecoverable data loss after the load, following a power failure of all nodes. The cluster may
// reject any request, but its responses must be correct: no record where another was acknowledged, no end offset below
// the known one, and no acknowledgement by replicas that cannot know what was acknowledged before.
type MajorityLossPlan struct {
	Kind    string
	Victims []int
	// Alone is how long the intact brokers run before the victims restart.
	Alone time.Duration
}

// The kinds of MajorityLossPlan.
const (
	majorityWiped    = "majority wiped"  // the victims come back with empty disks
	majorityStale    = "majority stale"  // the victims restart with disk copies from the middle of the load
	majorityGone     = "majority gone"   // the victims do not come back
	allCopiesCorrupt = "no copy is good" // the same segment is corrupted on all brokers
)

func addMajorityLoss(d *sim.Draws, p *Plan) {
	nodes := p.Nodes
	if p.avoids(checks.AvoidExcludedPair, p.World.FailSyncs > 0) { // like the other disk errors
		p.World.FailSyncs = 0
	}
	b := &MajorityLossPlan{
		Kind:  sim.Pick(d, majorityWiped, majorityStale, majorityGone, allCopiesCorrupt),
		Alone: time.Duration(d.Between(2000, 8000)) * time.Millisecond,
	}
	if b.Kind == majorityWiped && d.Chance(0.5) {
		// A broker with an empty disk must consult all peers, so an early restart must be safe too.
		b.Alone = time.Duration(d.Skewed(1, 1000)) * time.Millisecond
	}
	b.Victims = []int{}
	first := int(d.Below(int64(nodes)))
	n := nodes/2 + 1
	if b.Kind == allCopiesCorrupt {
		n = nodes
	}
	for i := range n {
		b.Victims = append(b.Victims, 1+(first+i)%nodes)
	}
	slices.Sort(b.Victims)
	p.Beyond = b
}

func validateMajorityLoss(p *Plan) error {
	b, nodes := p.Beyond, p.Nodes
	if b == nil {
		return nil
	}
	if !slices.Contains([]string{majorityWiped, majorityStale, majorityGone, allCopiesCorrupt}, b.Kind) {
		return fmt.Errorf("there is no loss %q", b.Kind)
	}
	if err := CheckFeatures(max(nodes, 3), MajorityLoss); err != nil {
		return err
	}
	if len(b.Victims) == 0 {
		return fmt.Errorf("loss %q has no victims", b.Kind)
	}
	for _, id := range b.Victims {
		if id < 1 || id > nodes {
			return fmt.Errorf("loss %q targets node %d of %d", b.Kind, id, nodes)
		}
	}
	return nil
}

// majorityLoss is the workload of a MajorityLossPlan.
type majorityLoss struct {
	noHooks
	t *trial
}

func newMajorityLoss(t *trial) workload {
	if t.plan.Beyond == nil {
		return nil
	}
	return &majorityLoss{t: t}
}

// at injects the loss and ends the run, since the later phases need a cluster that can heal.
func (w *majorityLoss) at(p phase) bool {
	if p != phaseRepaired {
		return true
	}
	w.run()
	return false
}

// start starts a task that copies the victims' disks halfway through the load, if the plan restores stale disks.
func (w *majorityLoss) start() {
	t := w.t
	b := t.plan.Beyond
	if b.Kind != majorityStale {
		return
	}
	t.host.Tasks.Go("disk copier", func() {
		for t.oracle.acked < t.plan.Target/2 && !t.stop {
			t.host.Clock.Sleep(5 * time.Millisecond)
		}
		for _, id := range b.Victims {
			x := t.brokers[id-1]
			x.diskCopy, x.bootsAtCopy = x.node.CopyDisk(), x.node.Boots()
		}
	})
}

// run cuts the power of all brokers, injects the data loss, and checks the cluster's responses afterwards.
func (w *majorityLoss) run() {
	t := w.t
	plan := t.plan.Beyond
	replicas := w.placements()
	if replicas == nil {
		return
	}
	if plan.Kind == majorityStale && !w.restartTwice(plan.Victims) {
		return
	}
	for _, b := range t.brokers {
		b.node.Crash(sim.Power)
		t.crashes++
	}
	back := w.loseMajority(plan)
	t.world.Struck("beyond repair: " + plan.Kind)
	w.wait(t.host.Clock.Now().Add(plan.Alone))
	for _, b := range back {
		b.restartAt = t.host.Clock.Now()
	}
	t.majorityLost = true
	hasMajority := func(l *partitionLog) bool {
		if plan.Kind == allCopiesCorrupt {
			return true // a corrupt segment does not prevent new writes
		}
		intact := 0
		for _, id := range replicas[l] {
			if !slices.Contains(plan.Victims, int(id)) {
				intact++
			}
		}
		return intact > len(replicas[l])/2
	}
	w.runClients(hasMajority)
}

// restartTwice restarts each victim twice, because peers recognize a stale disk by its outdated start count.
func (w *majorityLoss) restartTwice(victims []int) bool {
	t := w.t
	for range 2 {
		for _, id := range victims {
			b := t.brokers[id-1]
			b.node.Crash(sim.Kill)
			t.crashes++
			b.restartAt = t.host.Clock.Now()
			if !t.await("a start", b.up) {
				return false
			}
			w.wait(t.host.Clock.Now().Add(time.Second)) // let the peers learn the new start count
		}
	}
	return true
}

// loseMajority destroys the victims' data. It returns the victims with a replaced disk, whose restart the caller must
// schedule.
func (w *majorityLoss) loseMajority(plan *MajorityLossPlan) (back []*broker) {
	damaged := w.pickCommonSegment(plan)
	for _, id := range plan.Victims {
		b := w.t.brokers[id-1]
		switch plan.Kind {
		case majorityWiped:
			b.node.ReplaceDisk()
			b.lost = lostWiped
		case majorityStale:
			if b.diskCopy == nil || b.node.Boots() < b.bootsAtCopy+2 {
				b.lost = "it is gone"
				continue
			}
			b.node.RestoreDisk(b.diskCopy)
			b.lost = lostStale
		case majorityGone:
			b.lost = "it is gone"
			continue
		case allCopiesCorrupt:
			w.t.corruptFiles = append(w.t.corruptFiles, "segments")
			for range 3 {
				w.t.world.Note("rot: %s: %s",
					b.node.Name(), b.node.Rot(func(p string) bool { return strings.HasSuffix(p, damaged) }))
			}
			continue
		}
		b.restartAt = host.Never
		back = append(back, b)
	}
	return back
}

// pickCommonSegment returns the path of a random segment that all victims have, or "none".
func (w *majorityLoss) pickCommonSegment(plan *MajorityLossPlan) string {
	t := w.t
	d := t.world.Draws("beyond")
	var common []string
	for _, name := range t.brokers[plan.Victims[0]-1].node.Files() {
		everywhere := isSegment(name) && !slices.ContainsFunc(plan.Victims, func(id int) bool {
			return !slices.Contains(t.brokers[id-1].node.Files(), name)
		})
		if everywhere {
			common = append(common, name)
		}
	}
	if len(common) == 0 {
		return "none"
	}
	return common[d.Below(int64(len(common)))]
}

// placements returns the replicas of each partition of the plan's topics, or nil if the run has failed.
func (w *majorityLoss) placements() map[*partitionLog][]int32 {
	t := w.t
	c := t.newClient("placements", ActorPlan{})
	defer c.Close()
	placed := make(map[*partitionLog][]int32)
	for _, l := range t.partitions() {
		err := c.Retry(t.host.Clock.Now().Add(progressTimeout), func() error {
			if err := c.Refresh(l.topic.plan.Name); err != nil {
				return err
			}
			info := c.Topic(l.topic.plan.Name)
			if info == nil || int(l.index) >= len(info.Partitions) {
				return wire.ErrUnknownTopicOrPartition // the broker has not applied a recent CreatePartitions yet
			}
			placed[l] = info.Partitions[l.index].Replicas
			return nil
		})
		if err != nil {
			t.violate(checks.D18, "%v: metadata before the loss: %w", l, err)
			return nil
		}
	}
	return placed
}

// wait sleeps until the given time, and restarts crashed brokers meanwhile.
func (w *majorityLoss) wait(until host.Instant) {
	t := w.t
	for now := t.host.Clock.Now(); now < until; now = t.host.Clock.Now() {
		t.keepRunning(nil)
		t.changed.WaitUntil(min(until, now.Add(20*time.Millisecond)))
	}
}

// postLossDuration is how long clients keep sending requests after the loss.
const postLossDuration = 15 * time.Second

// runClients fetches, lists offsets and produces after the loss. Requests may fail, but responses must be correct, and
// a partition without an intact majority must acknowledge no acks=all write.
func (w *majorityLoss) runClients(hasMajority func(*partitionLog) bool) {
	t := w.t
	end := t.host.Clock.Now().Add(postLossDuration)
	left := 2
	t.host.Tasks.Go("consumer after majority loss", func() {
		c := t.newClient("reader-beyond", ActorPlan{})
		f := client.NewFetcher(c, client.FetchOptions{
			MaxWait: 50 * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 20, PartitionMaxBytes: 1 << 16,
		})
		r := &reader{clientID: 98, client: c, fetcher: f}
		r.readAll(t.partitions())
		for i := 0; t.host.Clock.Now() < end; i++ {
			if n, err := t.poll(r); n == 0 && err == nil {
				t.host.Clock.Sleep(20 * time.Millisecond)
			}
			logs := t.partitions()
			t.checkListOffsets(98, c, logs[i%len(logs)])
		}
		c.Close()
		left--
		t.changed.Wake()
	})
	t.host.Tasks.Go("producer after majority loss", func() {
		w.produceAfterLoss(end, hasMajority)
		left--
		t.changed.Wake()
	})
	for left > 0 {
		w.wait(t.host.Clock.Now().Add(100 * time.Millisecond))
	}
	for _, b := range t.brokers {
		if b.lost != "" && b.startErr != nil {
			t.world.Struck("beyond repair: a start was refused")
		}
	}
}

func (w *majorityLoss) produceAfterLoss(end host.Instant, hasMajority func(*partitionLog) bool) {
	t := w.t
	c := t.newClient("producer-beyond", ActorPlan{})
	defer c.Close()
	d := t.world.Draws("producer-beyond")
	a := ActorPlan{Kind: "producer", Idempotent: true, Acks: -1, Records: 2, Bytes: 100}
	for t.host.Clock.Now() < end {
		producer, p, pending := t.newProducer(c, &a)
		var batches []*client.Batch
		logs := t.partitions()
		for _, l := range logs {
			b, x := t.makeBatch(p, l, d, a)
			pending[b], batches = x, append(batches, b)
			producer.Send(b)
		}
		for until := t.host.Clock.Now().Add(postLossDuration / 3); t.host.Clock.Now() < until && producer.Pump(); {
		}
		producer.Abandon()
		t.host.Clock.Sleep(300 * time.Millisecond)
		for i, b := range batches {
			switch l := logs[i]; {
			case b.Outcome == client.Acked && !hasMajority(l):
				t.violate(checks.BeyondRepair, "%v: a record was acknowledged at %d although a majority of the copies is lost (%s)",
					l, b.Offset, t.plan.Beyond.Kind)
			case b.Outcome == client.Acked:
				t.world.Reach("(beyond) a produce was taken where a majority is whole")
			default:
				t.world.Reach("(beyond) a produce was refused")
			}
		}
	}
}

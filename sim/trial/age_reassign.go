package trial

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	// largeBytes is the size of the large partition. Its copy takes eight seconds.
	largeBytes = 8 * oldCopyRate
	// maxSealedBytes is what all brokers may send while a partition is sealed. That is enough for a few records, and
	// for the calls and entries of the hand-over.
	maxSealedBytes = 48 << 10
)

// sealMeter counts the bytes that brokers send between the seal of a partition and its opening in the new shard.
type sealMeter struct {
	brokers []*broker
	id      partition.ID
	spent   spending
	move    *catalog.Move
	// sent is the total at the previous message, and sealed the part of it that was sent during the seal.
	sent, sealed int64
}

func (m *sealMeter) onSend([]host.Part) {
	sent := m.spent.total(m.brokers, spentMessageBytes)
	if m.isSealed() {
		m.sealed += sent - m.sent
	}
	m.sent = sent
}

func (m *sealMeter) isSealed() (sealed bool) {
	for _, b := range m.brokers {
		if move, ok := node.Newest(b.running).Moves.Get(catalog.PartitionID{Topic: m.id.Topic}); ok {
			m.move = move
		}
		if m.move == nil {
			continue
		}
		if place, _ := node.Stage(b.running, m.move.To, m.id); place != nil && place.Lives() {
			return false
		}
		if place, _ := node.Stage(b.running, m.move.From, m.id); place != nil && place.Stage == shard.Sealed {
			sealed = true
		}
	}
	return sealed
}

func (x *oldCluster) reassignBallast() { x.reassignUnderLoad(x.aged) }

func (x *oldCluster) copyLargePartition() {
	large := x.createPartition("large")
	x.fill(large, largeBytes)
	x.reassignUnderLoad(large)
	x.rejoinBesideCopy(large)
	x.compareRecords(large)
}

// reassignUnderLoad replaces broker 3 by broker 4 while a producer writes, and measures the seal (A1).
func (x *oldCluster) reassignUnderLoad(p *oldPartition) {
	t := x.t
	m := &sealMeter{brokers: x.site.own, id: partition.ID{Topic: p.id}, spent: spending{}}
	t.spending, t.onSend = m.spent, m.onSend
	defer func() { t.spending, t.onSend = nil, nil }()
	target := pickSome(x.d, []int32{1, 2, 4}, 3)
	before := p.bytes
	if !x.writeUntilReassigned(p, target) {
		return
	}
	t.host.Log.Debug("age: reassigned", "topic", p.topic, "written", p.bytes-before, "sealed", m.sealed)
	if m.sealed > maxSealedBytes {
		x.violate(checks.A1, "the brokers sent %d bytes while %s was sealed, want at most %d",
			m.sealed, p.topic, maxSealedBytes)
	}
}

// writeUntilReassigned reassigns a partition, and writes one record for each poll of the result. It returns false if
// the reassignment was refused.
func (x *oldCluster) writeUntilReassigned(p *oldPartition, target []int32) bool {
	const recordBytes = 1 << 10
	var exhausted, refused bool
	x.atLeader(p, "reassign", func(b *broker) error {
		exhausted = x.c.Topic(p.topic).Partitions[0].LeaderEpoch > exhaustedEpoch
		err := client.Reassign(x.c, b.addr(), p.topic, 0, target)
		refused = exhausted && !explainedByFaults(err)
		if refused {
			return nil
		}
		return err
	})
	pending := x.next(p, recordBytes)
	x.ask("finish the reassignment of "+p.topic, func() error {
		if refused || x.assigned(p, target) == nil {
			return nil
		}
		b, err := x.leader(p)
		if err != nil {
			return err
		}
		if err := x.send(b.addr(), p, pending); err != nil {
			return err
		}
		pending = x.next(p, recordBytes)
		return x.assigned(p, target)
	})
	x.produce(p, pending)
	return !refused
}

// reassign starts a reassignment.
func (x *oldCluster) reassign(p *oldPartition, target []int32) {
	x.ask("reassign "+p.topic, func() error { return client.Reassign(x.c, x.c.Any(), p.topic, 0, target) })
}

// assigned returns an error unless a partition has the given replicas, and no reassignment is in progress.
func (x *oldCluster) assigned(p *oldPartition, want []int32) error {
	image := node.Newest(x.site.own[0].running)
	_, got, _ := image.Partition(catalog.PartitionID{Topic: catalog.ID(p.id)})
	return cmp.Or(differs("reassignments", image.Moves.Len(), 0), differs("the replicas", got.Replicas, want))
}

// rejoinBesideCopy restarts broker 3 while it copies the large partition, and has missed records of others (A3).
func (x *oldCluster) rejoinBesideCopy(large *oldPartition) {
	// Leaders retain at most half a WAL for an absent follower. Several partitions reach each of its repair tasks.
	const missedBytes = oldWALBytes * 5 / 8
	missed := make([]*oldPartition, 8)
	for i := range missed {
		missed[i] = x.createPartition(fmt.Sprint("missed", i))
	}
	b, target := x.site.own[2], []int32{3}
	if x.plan.Throttled {
		x.ask("throttle the copy", func() error {
			return errors.Join(
				alterConfigs(x.c, catalog.ResourceBroker, "", config.FollowerRate, fmt.Sprint(oldCopyRate-1)),
				alterConfigs(x.c, catalog.ResourceTopic, large.topic, config.ThrottledFollowers, "*"))
		})
	}
	x.reassign(large, target)
	x.sleep(time.Second) // until the copy has begun
	x.stop(b)
	for _, p := range missed {
		x.fill(p, missedBytes/len(missed))
	}
	for _, peer := range x.site.own[:2] { // the copy from broker 4 resumes before the repairs begin
		peer.node.Pause(700 * time.Millisecond)
	}
	b.boot()
	x.awaitBrokers()
	began := x.t.world.Now()
	for _, p := range missed {
		x.awaitInSync(p)
	}
	took := x.t.world.Now() - began
	x.t.host.Log.Debug("age: rejoined", "after", took, "throttled", x.plan.Throttled)

	// The repair may share its rate with the copy.
	limit := 2*copyTime(missedBytes) + 2*time.Second
	if took > limit {
		x.violate(checks.A3, "%s had missed %d bytes, and rejoined the ISRs after %v, want at most %v",
			b.node.Name(), missedBytes, took, limit)
	}
	x.await("finish the large copy", func() error { return x.assigned(large, target) })
}

func copyTime(bytes int64) time.Duration { return time.Duration(bytes) * time.Second / oldCopyRate }

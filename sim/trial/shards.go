package trial

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/sim/internal/checks"
)

// shardTracker tracks which shard owns each partition, by the newest metadata image on any broker. That image is recent
// enough, because a broker serves a partition only once its own image assigns the partition to the shard.
type shardTracker struct {
	trial  *trial
	image  *catalog.Image // newest image seen so far; nil before the first
	polled time.Duration  // simulated time of the last poll
	// replicaCounts holds the number of replicas of each shard, including deleted shards.
	replicaCounts map[uint64]int
	// lostMajority marks the partitions whose shard has ever lost its majority; see shards_recovery.go.
	lostMajority map[partitionKey]bool
	// departures lists, by shard, the partitions that were reassigned away from it; see shards_epochs.go.
	departures map[uint64][]departure
}

// owningShard describes the shard that owns a partition. It is zero if the metadata does not have the partition.
type owningShard struct {
	shard    uint64
	replicas int
	nodes    []int // the brokers with a replica
	// gone is the subset of nodes whose data directories were declared lost.
	gone []int
	// holder is the broker that may commit without the other of two, or 0.
	holder int
}

func (o owningShard) has(node int) bool { return o.replicas == 0 || slices.Contains(o.nodes, node) }

// lost reports whether the broker's replica is in a data directory that was declared lost.
func (o owningShard) lost(node int) bool { return slices.Contains(o.gone, node) }

func (o owningShard) equal(other owningShard) bool {
	return o.shard == other.shard && slices.Equal(o.nodes, other.nodes) && slices.Equal(o.gone, other.gone)
}

// newest updates the tracker from the running brokers and returns the newest metadata image, or nil. It does not affect
// the trace.
func (o *shardTracker) newest() *catalog.Image {
	previous := o.image
	for _, b := range o.trial.brokers {
		if b.up() {
			if i := node.Newest(b.running); i.ClusterID != "" && (o.image == nil || i.Index > o.image.Index) {
				o.image = i
			}
		}
	}
	if o.image != previous {
		for id, s := range o.image.Shards.All {
			o.replicaCounts[uint64(id)] = len(s.Members)
		}
		o.noteLostMajorities()
		o.noteDepartures(previous)
	}
	return o.image
}

// poll updates the tracker every few milliseconds. Without acknowledgements it would miss short-lived states, such as
// a fenced shard that is removed at once.
func (o *shardTracker) poll() {
	const interval = 5 * time.Millisecond
	if now := o.trial.world.Now(); !o.trial.healed && now-o.polled >= interval {
		o.polled = now
		o.newest()
	}
}

// owners returns the owning shard of each partition in logs.
func (o *shardTracker) owners(logs []*partitionLog) []owningShard {
	all, image := make([]owningShard, len(logs)), o.newest()
	if image == nil {
		return all
	}
	for i, l := range logs {
		_, p, ok := image.Partition(catalog.PartitionID{Topic: catalog.ID(l.topic.id), Index: l.index})
		if !ok {
			continue
		}
		s, _ := image.Shard(p.Shard)
		all[i] = owningShard{shard: p.Shard, replicas: len(s.Members), holder: holderOf(s)}
		for _, m := range s.Members {
			all[i].nodes = append(all[i].nodes, int(m.Node))
			if _, gone := image.Gone.Get(m.Directory); gone {
				all[i].gone = append(all[i].gone, int(m.Node))
			}
		}
	}
	return all
}

// checkSingleOwner checks M1 on the durable WALs: a partition may be writable on a majority of the replicas of at most
// one shard. Otherwise two shards could both accept its records. Brokers with faulty disks are ignored. It also runs
// checkEpochs, and does nothing with a single broker.
func (o *shardTracker) checkSingleOwner(nodes []*diskInspector) {
	if len(nodes) == 1 {
		return
	}
	type placement struct {
		id    partition.ID
		shard uint64
	}
	open := make(map[placement][]string)
	owns := make(map[partition.ID]uint64)
	for _, n := range nodes {
		if o.trial.exempt(checks.ExemptFaultyWAL, n.faulty) {
			continue
		}
		o.checkEpochs(n)
		for _, s := range n.surveys {
			if s.Fence != 0 || (s.Passage.Stage != shard.Open && s.Passage.Stage != shard.Expected) {
				continue
			}
			at := placement{s.Partition, s.Shard}
			open[at] = append(open[at], n.broker.node.Name())
			majority := o.replicaCounts[s.Shard] > 0 && 2*len(open[at]) > o.replicaCounts[s.Shard]
			if !majority && !o.holdsGrant(n.broker, s.Shard) {
				continue
			}
			if other, ok := owns[s.Partition]; ok && other != s.Shard {
				o.trial.violate(checks.M1,
					"partition %s is active in shard %d according to the WALs of %v, and in shard %d according to those of %v:%s",
					s.Partition, other, open[placement{s.Partition, other}], s.Shard, open[at],
					describeStages(nodes, s.Partition))
			}
			owns[s.Partition] = s.Shard
		}
	}
}

// holdsGrant reports whether b alone is a quorum of a shard.
func (o *shardTracker) holdsGrant(b *broker, id uint64) bool {
	if o.image == nil {
		return false
	}
	s, listed := o.image.Shard(id)
	return listed && s.Fence == nil && holderOf(s) == b.id
}

// describeStages lists a partition's reassignment stage in each broker's WAL, for a failure message.
func describeStages(nodes []*diskInspector, id partition.ID) string {
	var text strings.Builder
	for _, n := range nodes {
		for _, s := range n.surveys {
			if s.Partition == id {
				fmt.Fprintf(&text,
					"\n  %s, shard %d: stage %d of move %d, term %d, commit %d, applied %d, %d to %d and %d batches",
					n.broker.node.Name(), s.Shard, s.Passage.Stage, s.Passage.Number, s.HardState.Term,
					s.HardState.Commit, s.Applied, s.Start, s.End, len(s.Batches))
			}
		}
	}
	return text.String()
}

// directoryOf returns the current name of a partition's directory on its replicas, or "" if the partition is unknown.
func (o *shardTracker) directoryOf(topic wire.UUID, index int32) string {
	if image := o.newest(); image != nil {
		if _, p, ok := image.Partition(catalog.PartitionID{Topic: catalog.ID(topic), Index: index}); ok {
			return directoryName(partition.ID{Topic: topic, Index: index}, p)
		}
	}
	return ""
}

// movedSince reports whether a partition has changed shards since image. Balancing continues during the final shutdown,
// and a majority can finish a reassignment while a stopped replica has only part of the data.
func (o *shardTracker) movedSince(image *catalog.Image, topic wire.UUID, index int32) bool {
	if image == nil {
		return false
	}
	id := catalog.PartitionID{Topic: catalog.ID(topic), Index: index}
	_, previous, known := image.Partition(id)
	_, current, exists := o.image.Partition(id)
	return known && exists && previous.Moved != current.Moved
}

// directoryName returns the name of a partition's directory. After a reassignment it ends with the reassignment's
// number.
func directoryName(id partition.ID, p *catalog.Partition) string {
	if p.Moved == 0 {
		return id.String()
	}
	return id.String() + "." + strconv.FormatUint(p.Moved, 16)
}

// hostsAbandonedShard reports whether b has a replica of a shard that owns no partitions and has lost its quorum with
// lost disks. Such a shard cannot commit the removal of its former partitions, so their data stays until the controller
// deletes the shard.
func (o *shardTracker) hostsAbandonedShard(b *broker) bool {
	for _, s := range o.image.Shards.All {
		gone, here := 0, false
		for _, m := range s.Members {
			_, declared := o.image.Gone.Get(m.Directory)
			if declared || o.trial.brokers[m.Node-1].lost != "" {
				gone++
			}
			here = here || int(m.Node) == b.id
		}
		if s.Partitions == 0 && here && 2*gone >= len(s.Members) {
			return true
		}
	}
	return false
}

// movesToLostBroker reports whether a reassignment away from b has a lost broker among its targets. b keeps its old
// files until that broker has a copy.
func (o *shardTracker) movesToLostBroker(b *broker) bool {
	lost := func(id int32) bool { return o.trial.brokers[id-1].lost != "" }
	for _, m := range o.newest().Moves.All {
		if slices.Contains(m.Was, int32(b.id)) && slices.ContainsFunc(m.Replicas, lost) {
			return true
		}
	}
	return false
}

// findOrphan describes data on b's disk that the metadata does not place there (check M2), or returns "". It ignores
// partitions with an ongoing reassignment, which are in two shards, and all partitions if hostsAbandonedShard is true
// for b.
func (o *shardTracker) findOrphan(b *broker, disk *diskInspector) string {
	image := o.newest()
	lives := func(id partition.ID) (p *catalog.Partition, moves bool) {
		key := catalog.PartitionID{Topic: catalog.ID(id.Topic), Index: id.Index}
		_, p, _ = image.Partition(key)
		_, moves = image.Moves.Get(key)
		return p, moves
	}
	abandoned := o.trial.exempt(checks.ExemptAbandonedShard, o.hostsAbandonedShard(b))
	disk.readLog()
	for _, s := range disk.surveys {
		if p, moves := lives(s.Partition); !moves && !abandoned && (p == nil || p.Shard != s.Shard) {
			return fmt.Sprintf("its log has %v in shard %d", s.Partition, s.Shard)
		}
	}
	for _, id := range disk.shards {
		if _, ok := image.Shard(id); !ok && id != 0 {
			return fmt.Sprintf("its log has shard %d", id)
		}
	}
	for _, path := range b.node.Files() {
		name, ok := strings.CutPrefix(path, shard.PartitionsDir+"/")
		if !ok {
			continue
		}
		dir, _, _ := strings.Cut(name, "/")
		if shard.PartitionsDir+"/"+dir == shard.SparesDir {
			continue
		}
		text, _, _ := strings.Cut(dir, ".")
		id, ok := partition.ParseID(text)
		p, moves := lives(id)
		if !ok || moves || abandoned {
			continue
		}
		if p != nil && dir == directoryName(id, p) {
			s, _ := image.Shard(p.Shard)
			if slices.ContainsFunc(s.Members, func(m catalog.Member) bool { return int(m.Node) == b.id }) {
				continue
			}
		}
		return "there is " + path
	}
	return ""
}

// describeReassignment describes each broker's progress in a partition's reassignment, for a failure message.
func (o *shardTracker) describeReassignment(topic string, index int32) string {
	image := o.newest()
	t, ok := image.Topic(topic)
	if !ok {
		return ""
	}
	m, ok := image.Moves.Get(catalog.PartitionID{Topic: t.ID, Index: index})
	if !ok {
		return ""
	}
	var text strings.Builder
	fmt.Fprintf(&text, "\n  move %d, decided %v (%s):", m.Number, m.Decided, m.Reason)
	for _, b := range o.trial.brokers {
		if !b.up() {
			continue
		}
		for _, shardID := range []uint64{m.From, m.To} {
			if place, leads := node.Stage(b.running, shardID, partition.ID{Topic: t.ID, Index: index}); place != nil {
				v := place.Log.View()
				fmt.Fprintf(&text, "\n    %s, shard %d: stage %d of move %d, offsets %d to %d, missing %v, leads: %v",
					b.node.Name(), shardID, place.Stage, place.Number, v.LogStart, v.End, v.Holes(), leads)
			} else if leads {
				fmt.Fprintf(&text, "\n    %s leads shard %d", b.node.Name(), shardID)
			}
		}
	}
	return text.String()
}

// describeLeaders describes the shard and leader of each partition of a topic, and b's missing peer connections, for a
// failure message.
func (o *shardTracker) describeLeaders(topic string, b *broker) string {
	image := o.newest()
	t, ok := image.Topic(topic)
	if !ok {
		return ""
	}
	var text strings.Builder
	for i := range t.Partitions {
		p := t.Partitions[i]
		id := partition.ID{Topic: t.ID, Index: int32(i)}
		leads := "nobody"
		if l := o.leader(&catalog.Move{From: p.Shard}, targetOldLeader); l != nil {
			leads = l.node.Name()
		}
		fmt.Fprintf(&text, "\n  partition %d of the replicas %v: %s leads shard %d", i, p.Replicas, leads, p.Shard)
		if place, _ := node.Stage(b.running, p.Shard, id); place != nil {
			fmt.Fprintf(&text, ", for %s it is at stage %d of move %d", b.node.Name(), place.Stage, place.Number)
		}
		if m, ok := image.Moves.Get(catalog.PartitionID{Topic: t.ID, Index: int32(i)}); ok {
			fmt.Fprintf(&text, "; move %d to %v, decided: %v", m.Number, m.Replicas, m.Decided)
		}
	}
	for _, x := range o.trial.brokers {
		if x != b && !b.running.Reached(int32(x.id)) {
			fmt.Fprintf(&text, "\n  %s has no connection with %s", b.node.Name(), x.node.Name())
		}
	}
	return text.String()
}

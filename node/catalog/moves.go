package catalog

import (
	"cmp"
	"math"
	"slices"

	"millrace/net/wire"
	"millrace/node/ordered"
)

// PartitionID names a partition for ever.
type PartitionID struct {
	Topic ID
	Index int32
}

// Compare implements ordered.Key.
func (p PartitionID) Compare(q PartitionID) int {
	return cmp.Or(p.Topic.Compare(q.Topic), cmp.Compare(p.Index, q.Index))
}

// Hash implements ordered.Key.
func (p PartitionID) Hash() uint64 { return ordered.Mix(p.Topic.Hash() + uint64(uint32(p.Index))) }

// Move is a partition on its way from one shard to another. Only the catalog decides whether it gets there.
type Move struct {
	ID PartitionID
	// Number is the index of the command that began the move. What shards do and report for a move carries it.
	Number uint64
	// From is the shard that the partition leaves, To the one that it enters.
	From, To uint64
	// Replicas are those that the partition has after the move, in the order of Partition.Replicas. Was are those before.
	Replicas, Was []int32
	// Decided says that To owns the partition. From still has its files, for the replicas of To that are not whole.
	Decided bool
	// Token is that of the command, Begun the proposer's wall clock in ms since 1970, Reason says who wanted it and why.
	Token  ID
	Begun  int64
	Reason string
}

// Grown is how many replicas topics get for which nobody has chosen how many: see Topic.Grows.
const Grown = 3

// EpochStride is what a leader epoch grows by with each move. A shard that a partition has left would need as many elections
// to show an epoch that clients take for newer than that of the shard where it lives.
const EpochStride = 1 << 16

// MovePartitions has partitions moved to other replicas. A partition that is under way already and not decided goes to the new
// place instead; one that is decided goes on from there. The same command again changes nothing.
type MovePartitions struct {
	// Token is drawn by the proposer.
	Token  ID
	Begun  int64
	Reason string
	Moves  []Reassignment
}

// Reassignment asks for the replicas of one partition, the preferred leader first.
type Reassignment struct {
	ID       PartitionID
	Replicas []int32
}

// CancelMoves ends the moves of partitions that are not decided; they stay where they are. Out of a fenced shard there is no way back.
type CancelMoves struct{ Partitions []PartitionID }

// DecideMoves makes the shards that moves lead to the owners of their partitions. Whoever proposes it has seen that the old shard
// has sealed them and that a majority of the new one holds everything durably.
type DecideMoves struct{ Decisions []Decision }

// Decision is that of one move.
type Decision struct {
	Numbered
	// Epoch is the partition's leader epoch when it was sealed.
	Epoch int32
}

// Numbered is a move of a partition: that of another number is another one.
type Numbered struct {
	ID     PartitionID
	Number uint64
}

// FinishMoves forgets moves that are decided and whose new replicas are whole: the old shards may delete their files.
type FinishMoves struct{ Done []Numbered }

// BearPartitions gives new partitions the base of their leader epochs.
type BearPartitions struct{ Births []Birth }

// Birth is that of partitions in one shard, whose leader tells the base.
type Birth struct {
	Shard      uint64
	Base       int32
	Partitions []PartitionID
}

// RemoveShards forgets shards that no partition needs. One that got a partition meanwhile stays.
type RemoveShards struct{ Shards []uint64 }

// LeaderEpoch is Kafka's leader epoch of the partition in a term of its shard.
func (p *Partition) LeaderEpoch(term uint64) int32 { return int32(int64(p.Base) + int64(term)) }

// Partition finds a partition with its topic.
func (i *Image) Partition(id PartitionID) (*Topic, *Partition, bool) {
	t, ok := i.TopicByID(id.Topic)
	if !ok || id.Index < 0 || int(id.Index) >= len(t.Partitions) {
		return nil, nil, false
	}
	return t, t.Partitions[id.Index], true
}

// CheckReplicas says whether a partition can have a list of replicas, in Kafka's words.
func (i *Image) CheckReplicas(replicas []int32) Result {
	if len(replicas) == 0 {
		return refuse(wire.ErrInvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	}
	sorted := slices.Sorted(slices.Values(replicas))
	for n, node := range sorted {
		if _, ok := i.Broker(node); !ok {
			return refuse(wire.ErrInvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but no such broker is registered.", node)
		}
		if n > 0 && sorted[n-1] == node {
			return refuse(wire.ErrInvalidReplicaAssignment, "The manual partition assignment includes the broker %d more than once.", node)
		}
	}
	return Result{}
}

// edit changes partitions of many topics in one command; a topic is copied once.
type edit struct {
	image  *Image
	topics map[ID]*Topic // never ranged over
	order  []*Topic
}

// partition returns a partition to be changed; nil when there is none.
func (e *edit) partition(id PartitionID) *Partition {
	t := e.topics[id.Topic]
	if t == nil {
		was, _, ok := e.image.Partition(id)
		if !ok {
			return nil
		}
		is := *was
		is.Partitions = slices.Clone(is.Partitions)
		t = &is
		if e.topics == nil {
			e.topics = map[ID]*Topic{}
		}
		e.topics[id.Topic] = t
		e.order = append(e.order, t)
	}
	if id.Index < 0 || int(id.Index) >= len(t.Partitions) {
		return nil
	}
	p := *t.Partitions[id.Index]
	t.Partitions[id.Index] = &p
	return &p
}

// done puts the changed topics into the image.
func (e *edit) done() {
	for _, t := range e.order {
		e.image.setTopic(t)
	}
}

func movePartitions(i *Image, c MovePartitions) Result {
	for _, m := range c.Moves {
		if result := i.CheckReplicas(m.Replicas); result.Error != wire.ErrNone {
			return result
		}
	}
	e, placer := edit{image: i}, i.newPlacer(nil)
	var moved []Moved
	for _, m := range c.Moves {
		p := e.partition(m.ID)
		if p == nil { // deleted meanwhile
			continue
		}
		if p.Unborn {
			i.addLoad(p.Shard, -1)
			p.Shard, p.Replicas = placer.put(m.Replicas), m.Replicas
			continue
		}
		if under, ok := i.Moves.Get(m.ID); ok {
			if under.Token == c.Token { // an earlier try
				continue
			}
			i.endMove(m.ID)
		}
		if len(m.Replicas) != len(p.Replicas) && len(m.Replicas) < Grown && i.Fence(p.Shard) == nil {
			e.topics[m.ID.Topic].Grows = false // now somebody has chosen how many replicas there are
		}
		if p.Replicas[0] == m.Replicas[0] && sameNodes(p.Replicas, m.Replicas) && i.current(p.Shard) {
			p.Replicas = m.Replicas // the shard has no order but who leads
			continue
		}
		move := &Move{
			ID: m.ID, Number: i.Index, From: p.Shard, To: placer.put(m.Replicas), Replicas: m.Replicas, Was: p.Replicas,
			Token: c.Token, Begun: c.Begun, Reason: c.Reason,
		}
		i.Moves = i.Moves.Set(m.ID, move)
		moved = append(moved, Moved{m.ID, p.Replicas, m.Replicas})
	}
	e.done()
	c.remember(i, moved)
	return Result{}
}

// sameNodes says whether two lists have the same nodes.
func sameNodes(a, b []int32) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// current says whether a shard goes on, and all of its members have the directories that their nodes have now.
func (i *Image) current(shard uint64) bool {
	s, ok := i.Shard(shard)
	return ok && s.Fence == nil && !slices.ContainsFunc(s.Members, func(m Member) bool {
		b, ok := i.Broker(m.Node)
		return !ok || b.Directory != m.Directory
	})
}

// endMove forgets the move of a partition, if there is one: the shard that does not own the partition has one less.
func (i *Image) endMove(id PartitionID) {
	m, ok := i.Moves.Get(id)
	if !ok {
		return
	}
	other := m.To
	if m.Decided {
		other = m.From
	}
	i.addLoad(other, -1)
	i.Moves = i.Moves.Delete(id)
}

func cancelMoves(i *Image, c CancelMoves) Result {
	cancelled := false
	for _, id := range c.Partitions {
		if m, ok := i.Moves.Get(id); ok && Cancellable(i, m) {
			i.endMove(id)
			cancelled = true
		}
	}
	if !cancelled {
		return refuse(wire.ErrNoReassignmentInProgress, "No partition reassignment is in progress.")
	}
	return Result{}
}

func decideMoves(i *Image, c DecideMoves) Result {
	e := edit{image: i}
	for _, d := range c.Decisions {
		m, ok := i.Moves.Get(d.ID)
		if !ok || m.Number != d.Number || m.Decided || d.Epoch > math.MaxInt32-2*EpochStride {
			continue
		}
		p := e.partition(d.ID)
		p.Wants = wants(i, p, m)
		p.Shard, p.Replicas, p.Base, p.Moved = m.To, m.Replicas, d.Epoch+EpochStride, m.Number
		decided := *m
		decided.Decided = true
		i.Moves = i.Moves.Set(d.ID, &decided)
	}
	e.done()
	return Result{}
}

func finishMoves(i *Image, c FinishMoves) Result {
	for _, d := range c.Done {
		if m, ok := i.Moves.Get(d.ID); ok && m.Number == d.Number && m.Decided {
			i.endMove(d.ID)
		}
	}
	return Result{}
}

func bearPartitions(i *Image, c BearPartitions) Result {
	e := edit{image: i}
	for _, b := range c.Births {
		for _, id := range b.Partitions {
			if p := e.partition(id); p != nil && p.Unborn && p.Shard == b.Shard {
				p.Base, p.Unborn = b.Base, false
			}
		}
	}
	e.done()
	return Result{}
}

func removeShards(i *Image, c RemoveShards) Result {
	for _, id := range c.Shards {
		if s, ok := i.Shard(id); ok && s.Partitions == 0 {
			i.Shards = i.Shards.Delete(ordered.Int(id))
		}
	}
	return Result{}
}

// growAll lets the topics of a lone broker grow: nobody could choose more than one replica there.
func growAll(i *Image) {
	if i.Brokers.Len() != 1 {
		return
	}
	for _, was := range i.Topics.All {
		t := *was
		t.Grows = true
		i.setTopic(&t)
	}
}

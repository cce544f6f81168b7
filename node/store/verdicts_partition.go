package store

import (
	"encoding/binary"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	locks "millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/peercall"
	"millrace/node/store/internal/reassign"
)

// replicaQuery is the question of peercall.Replicas. The response lists partitions with their last moves.
type replicaQuery struct {
	kind byte
	// wanted are the partitions of queryHeld.
	wanted []catalog.Numbered
}

const (
	// queryLacking asks for the lackingPartitions, and queryIncomplete for the IncompletePartitions.
	queryLacking = iota
	queryIncomplete
	// queryHeld asks of which wanted partitions the broker has a replica in any shard.
	queryHeld
)

// brokersToAsk returns the brokers that are up with their disks.
func (s *Set) brokersToAsk(image *catalog.Image, a recovery.Assumptions) (brokers []int32) {
	for _, b := range image.Brokers.All {
		usable := !s.Moves.Absent(image, b) && !image.DeclaredLost(b.Directory)
		if usable && !slices.Contains(a.Lost, b.Node) {
			brokers = append(brokers, b.Node)
		}
	}
	return brokers
}

// judgeIncomplete returns a verdict for each partition whose leader must repair it before it serves.
func (s *Set) judgeIncomplete(image *catalog.Image, a recovery.Assumptions, timeout time.Duration) (all []Judged) {
	found, _ := s.askAllReplicas(s.brokersToAsk(image, a), replicaQuery{kind: queryIncomplete}, timeout)
	for _, n := range found {
		if _, p, exists := image.Partition(n.ID); exists && p.Moved == n.Number {
			listed, _ := image.Shard(p.Shard)
			v := recovery.JudgeIncomplete(image, listed, a)
			all = append(all, Judged{Verdict: v, Shard: p.Shard, Partitions: []catalog.PartitionID{n.ID}})
		}
	}
	return all
}

// IncompletePartitions returns those that this node leads, but does not serve until it has repaired them.
func (s *Set) IncompletePartitions(image *catalog.Image) (all []catalog.Numbered) {
	for _, local := range s.shards.Load().All {
		if !local.Status().Serving {
			continue
		}
		for id := range local.Places() {
			if _, _, code := local.Lookup(id); code != wire.ErrLeaderNotAvailable {
				continue
			}
			if _, p, exists := image.Partition(catalogID(id)); exists && p.Shard == local.ID() {
				all = append(all, catalog.Numbered{ID: catalogID(id), Number: p.Moved})
			}
		}
	}
	return all
}

// JudgeMisplaced returns a verdict for each partition whose shard lacks its current records after a recovery.
func (s *Set) JudgeMisplaced(image *catalog.Image, a recovery.Assumptions, timeout time.Duration) (all []Judged) {
	if !image.WasRecovered() {
		return nil
	}
	brokers := s.brokersToAsk(image, a)
	lacking, _ := s.askAllReplicas(brokers, replicaQuery{kind: queryLacking}, timeout)
	lacking = slices.DeleteFunc(lacking, func(n catalog.Numbered) bool {
		_, p, exists := image.Partition(n.ID)
		return !exists || p.Moved != n.Number // one of the two images is stale
	})
	if len(lacking) == 0 {
		return nil
	}
	found, searched := s.askAllReplicas(brokers, replicaQuery{queryHeld, lacking}, timeout)
	for _, n := range lacking {
		_, p, _ := image.Partition(n.ID)
		_, exists := slices.BinarySearchFunc(found, n, byPartition)
		all = append(all, Judged{
			Verdict: recovery.JudgeMisplaced(image, a, searched, exists),
			Shard:   p.Shard, Partitions: []catalog.PartitionID{n.ID}, NotInShard: true,
		})
	}
	return all
}

func byPartition(a, b catalog.Numbered) int { return a.ID.Compare(b.ID) }

// askAllReplicas returns the sorted union of askReplicas on several brokers, and those that have responded.
func (s *Set) askAllReplicas(
	brokers []int32, q replicaQuery, timeout time.Duration,
) (union []catalog.Numbered, responded []int32) {
	deadline := s.host.Clock.Now().Add(timeout)
	lists, ok := make([][]catalog.Numbered, len(brokers)), make([]bool, len(brokers))
	_ = locks.NewGroup(s.host).Each("replica-search", len(brokers), len(brokers), func(i int) error {
		lists[i], ok[i] = s.askReplicas(brokers[i], q, deadline)
		return nil
	})
	for i, node := range brokers {
		if ok[i] {
			union = append(union, lists[i]...)
			responded = append(responded, node)
		}
	}
	slices.SortFunc(union, byPartition)
	return slices.Compact(union), responded
}

// askReplicas returns a broker's response to a query, or false if there is none.
func (s *Set) askReplicas(node int32, q replicaQuery, deadline host.Instant) ([]catalog.Numbered, bool) {
	response, err := s.peers.Call(node, peercall.Replicas, append([]byte{q.kind}, encodeNumbered(q.wanted)...), deadline)
	if err != nil {
		return nil, false
	}
	defer response.Release()
	all, err := decodeNumbered(response.Bytes())
	return all, err == nil
}

func (h handler) serveReplicas(request []byte) ([]byte, error) {
	if len(request) == 0 || request[0] > queryHeld {
		return nil, peercall.ErrMalformed
	}
	wanted, err := decodeNumbered(request[1:])
	if err != nil {
		return nil, err
	}
	if _, started := h.set.disk.Started().Try(); !started {
		return nil, reassign.ErrNotReady // a shard that has yet to load may have a replica
	}
	switch request[0] {
	case queryIncomplete:
		return encodeNumbered(h.set.IncompletePartitions(h.set.Catalog())), nil
	case queryLacking:
		return encodeNumbered(h.set.lackingPartitions(h.set.Catalog())), nil
	}
	held := map[catalog.PartitionID]bool{}
	for _, local := range h.set.shards.Load().All {
		for id, place := range local.Places() {
			if place.Stage != shard.Incoming {
				held[catalogID(id)] = true
			}
		}
	}
	return encodeNumbered(slices.DeleteFunc(wanted, func(n catalog.Numbered) bool { return !held[n.ID] })), nil
}

// lackingPartitions returns, with their last moves, the partitions whose current records this node should have but
// lacks: as their shard's leader, or as the authoritative replica of a fenced shard.
func (s *Set) lackingPartitions(image *catalog.Image) (all []catalog.Numbered) {
	shards := s.shards.Load()
	for t := range s.LocalTopics(image).Stored {
		for i, p := range t.Partitions {
			local, hosted := shards.Get(ordered.Int(p.Shard))
			if !hosted || !recovery.MayBeElsewhere(image, p) {
				continue
			}
			id := catalog.PartitionID{Topic: t.ID, Index: int32(i)}
			if reassign.CannotServe(image, id, p, local) || s.cannotRescue(image, id, local) {
				all = append(all, catalog.Numbered{ID: id, Number: p.Moved})
			}
		}
	}
	return all
}

// cannotRescue reports whether the local replica is authoritative for a fenced shard, but lacks one of its partitions.
func (s *Set) cannotRescue(image *catalog.Image, id catalog.PartitionID, owner *shard.Shard) bool {
	listed, ok := image.Shard(owner.ID())
	if !ok || listed.Fence == nil || listed.Fence.Source != s.Moves.OwnReplica(listed) {
		return false
	}
	status := owner.Status()
	_, held := owner.Held(partitionOf(id))
	return status.Fence != 0 && status.Applied >= status.Last && !held
}

func encodeNumbered(all []catalog.Numbered) []byte {
	b := binary.AppendUvarint([]byte{peercall.Version}, uint64(len(all)))
	for _, n := range all {
		b = append(b, n.ID.Topic[:]...)
		b = binary.AppendVarint(b, int64(n.ID.Index))
		b = binary.AppendUvarint(b, n.Number)
	}
	return b
}

func decodeNumbered(b []byte) (all []catalog.Numbered, _ error) {
	f := peercall.FieldsOf(b)
	if f.Byte() != peercall.Version {
		return nil, peercall.ErrMalformed
	}
	for n := f.Count(18); n > 0; n-- {
		id := catalog.PartitionID{Topic: f.ID(), Index: f.Int32()}
		all = append(all, catalog.Numbered{ID: id, Number: f.Unsigned()})
	}
	return all, f.Done()
}

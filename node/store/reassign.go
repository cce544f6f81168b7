package store

import (
	"fmt"
	"strings"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/store/internal/reassign"
	"millrace/node/store/internal/rescue"
	"millrace/partition"
)

// reassignNode implements reassign.Node.
type reassignNode struct{ *Set }

func (n reassignNode) Urgency(image *catalog.Image, id catalog.PartitionID) int {
	return int(n.Filler.UrgencyOf(image, id))
}

func (n reassignNode) CountFetched(id partition.ID, from int32, bytes int) {
	n.countFetched(id, from, bytes)
}

func (n reassignNode) AskLiveLog(node int32, owner uint64, moved catalog.Numbered) (*partition.Manifest, error) {
	return n.Keeper.AskLiveLog(node, owner, moved)
}

func newMoves(s *Set) *reassign.Manager {
	return reassign.New(reassign.Options{
		Node: reassignNode{s}, Self: s.o.Node, Directory: s.identity.Directory, Host: s.host, Tasks: s.tasks,
		Peers: s.peers, Limited: s.limited, Shards: s.shards, Changes: s.changes, Metrics: s.numbers,
		Settings: s.o.Settings, LinkBytes: s.o.LinkBytes,
	})
}

// MoveWait is what this node knows of the obstacles to a reassignment.
type MoveWait struct {
	// Replicas are the new replicas that are out of sync, and without which the partition does not switch.
	Replicas []int32
	// Space is set if this node's copy is paused, because its disk is nearly full.
	Space bool
	// Sealed is set if this node leads the partition, and has refused writes for SealedFor in order to switch.
	Sealed    bool
	SealedFor time.Duration
}

// MoveWait returns what a reassignment waits for.
func (s *Set) MoveWait(image *catalog.Image, m *catalog.Move) (w MoveWait) {
	w.Space = s.Filler.LacksSpace(m.To, partitionOf(m.ID))
	w.SealedFor, w.Sealed = s.Moves.SealedFor(m)
	if !w.Sealed {
		w.Replicas = s.Moves.Awaited(image, m)
	}
	return w
}

// LostPartitions names the partitions that this node should lead according to a recovered catalog, but cannot serve,
// because their move or deletion was lost in the recovery.
func (s *Set) LostPartitions(image *catalog.Image) (names []string) {
	if !image.WasRecovered() {
		return nil
	}
	shards := s.shards.Load()
	for _, t := range s.LocalTopics(image).Topics.All {
		for i, p := range t.Partitions {
			local, hosted := shards.Get(ordered.Int(p.Shard))
			if hosted && reassign.CannotServe(image, catalog.PartitionID{Topic: t.ID, Index: int32(i)}, p, local) {
				names = append(names, fmt.Sprintf("%s-%d", t.Name, i))
			}
		}
	}
	return names
}

func (r *reconciler) logLost(image *catalog.Image) {
	if names := r.set.LostPartitions(image); len(names) > 0 {
		r.set.host.Log.Warn("partitions have no leader because their reassignment or deletion was lost in a metadata recovery: "+
			"see `millrace move explain`", "partitions", len(names), "among them", strings.Join(names[:min(len(names), rescue.MaxNamed)], ", "))
	}
}

func partitionOf(id catalog.PartitionID) partition.ID {
	return partition.ID{Topic: id.Topic, Index: id.Index}
}

func catalogID(id partition.ID) catalog.PartitionID {
	return catalog.PartitionID{Topic: id.Topic, Index: id.Index}
}

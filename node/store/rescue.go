package store

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store/internal/rescue"
	"millrace/partition"
)

// rescueNode implements rescue.Node.
type rescueNode struct{ *Set }

func (n rescueNode) SessionExpired(node int32) bool { return n.sessionExpired(node) }

func (n rescueNode) RequestCheckpoint() { n.checkpointer.request() }

func (n rescueNode) MayKeep(image *catalog.Image, id partition.ID, home uint64) bool {
	return n.mayKeep(image, id, home)
}

func (n rescueNode) AskLacking(node int32, deadline host.Instant) ([]catalog.Numbered, bool) {
	return n.askReplicas(node, replicaQuery{kind: queryLacking}, deadline)
}

func newRescue(s *Set) *rescue.Manager {
	return &rescue.Manager{
		Node: rescueNode{s}, Self: s.o.Node, Host: s.host, Tasks: s.tasks, Peers: s.peers, Limited: s.limited,
		Shards: s.shards, Changes: s.changes, Moves: s.Moves, Settings: s.o.Settings, SessionTimeout: s.o.SessionTimeout,
	}
}

// Intact says which acknowledged records of a partition a replica has.
type Intact = rescue.Intact

// IntactOffsets describes each partition of a stranded shard on its best replica. It returns nil if that replica cannot
// be asked.
func (s *Set) IntactOffsets(at *Judged, deadline host.Instant) []Intact {
	return s.rescue.IntactOffsets(at.BestNode(), at.Shard, at.Partitions, deadline)
}

// diverged reports whether the local replica of a fenced shard may differ from the authoritative one.
func (s *Set) diverged(id uint64) bool {
	listed, ok := s.Catalog().Shard(id)
	return ok && listed.Fence != nil && !listed.Fence.Serves(s.Moves.OwnReplica(listed))
}

// succeeded reports whether the catalog accepted a command.
func succeeded(r catalog.Result) bool { return r.Error == wire.ErrNone }

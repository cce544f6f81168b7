package reassign

import (
	"millrace/internal/base/loglimit"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
)

// Node is what reassignments need of their node. Any task may call it.
type Node interface {
	// Catalog returns the newest local image, which may be stale.
	Catalog() *catalog.Image
	WatchCatalog(w host.Waiter)
	UnwatchCatalog(w host.Waiter)
	// Change has the active controller apply a command.
	Change(c catalog.Command, deadline host.Instant) catalog.Result
	Leader(shard uint64) (shard.Leader, bool)
	// Alive reports whether a node is reachable, and its disk works.
	Alive(node int32) bool
	// Urgency is higher for a partition that lacks more copies.
	Urgency(image *catalog.Image, id catalog.PartitionID) int
	// CountFetched counts traffic between zones.
	CountFetched(id partition.ID, from int32, bytes int)
	// AskLiveLog returns the manifest of a partition if a node serves the log that the move has brought, or else nil.
	AskLiveLog(node int32, owner uint64, n catalog.Numbered) (*partition.Manifest, error)
}

// Options are the dependencies of a Manager.
type Options struct {
	Node Node
	// Self and Directory identify this node and its data directory.
	Self      int32
	Directory catalog.ID
	Host      host.Host
	Tasks     *background.Tasks
	Peers     *peercall.Caller
	Limited   *loglimit.Log
	Metrics   *shard.Metrics
	// Shards are the running shards. Changes is woken when one of them, or the view of the cluster, changes.
	Shards  *host.Snapshot[ordered.Map[ordered.Int, *shard.Shard]]
	Changes *host.Watchers
	// Settings resolves a topic's configuration.
	Settings func(*catalog.Image, *catalog.Topic) shard.Settings
	// LinkBytes is the minimum size of a segment that is rolled, so that it can be hard-linked.
	LinkBytes int64
}

// Manager is a node's part in all reassignments, as their source and as their destination.
type Manager struct {
	Options
	// led are the shards for which a mover may run. Only PublishTerm writes it.
	led *host.Snapshot[leaderTerms]
	// turnHolders counts the movers that hold a tailTurn.
	turnHolders *host.Counter
	started     host.Instant
	outgoing    outgoingMoves
	fencedWait  fencedWait
	// overtaken are the strays, by partition and home, whose partitions have resumed from an older copy.
	overtaken *host.Snapshot[map[catalog.Numbered]bool]
}

// New returns a Manager. It serves calls at once, and moves partitions once Run has started.
func New(o Options) *Manager {
	t := o.Host.Tasks
	return &Manager{
		Options: o, started: o.Host.Clock.Now(),
		led: host.NewSnapshot(t, &leaderTerms{}), turnHolders: host.NewCounter(t),
		outgoing: newOutgoingMoves(t), fencedWait: fencedWait{lock: host.NewMutex(t)},
		overtaken: host.NewSnapshot(t, &map[catalog.Numbered]bool{}),
	}
}

// OwnReplica returns this node's replica number in a shard, or 0 if it is not a member.
func (s *Manager) OwnReplica(listed *catalog.Shard) uint64 {
	m, _ := listed.Member(s.Self, s.Directory)
	return m.Replica
}

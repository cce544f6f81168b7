package rescue

import (
	"time"

	"millrace/internal/base/loglimit"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
	"millrace/node/store/internal/reassign"
	"millrace/partition"
)

// Node is what a rescue needs of its node. Any task may call it.
type Node interface {
	// Catalog returns the newest local image, which may be stale.
	Catalog() *catalog.Image
	WatchCatalog(w host.Waiter)
	// Change has the active controller apply a command.
	Change(c catalog.Command, deadline host.Instant) catalog.Result
	// AcceptLoss returns the command that fences a shard.
	AcceptLoss(shard uint64, allows catalog.Loss, who string) catalog.FenceShard
	Leader(shard uint64) (shard.Leader, bool)
	// Alive reports whether a node is reachable, and its disk works.
	Alive(node int32) bool
	// SessionExpired reports whether this node, as the active controller, has seen a broker's session expire.
	SessionExpired(node int32) bool
	// MayKeep reports whether a replica may be set aside once its shard drops it.
	MayKeep(image *catalog.Image, id partition.ID, home uint64) bool
	// AskLacking returns the partitions whose current records a node should have but lacks, or false without a response.
	AskLacking(node int32, deadline host.Instant) ([]catalog.Numbered, bool)
	RequestCheckpoint()
}

// Manager is a node's part in all rescues. Any task may use it, once its fields are set.
type Manager struct {
	Node    Node
	Self    int32
	Host    host.Host
	Tasks   *background.Tasks
	Peers   *peercall.Caller
	Limited *loglimit.Log
	Moves   *reassign.Manager
	// Shards are the running shards. Changes is woken when one of them, or the view of the cluster, changes.
	Shards  *host.Snapshot[ordered.Map[ordered.Int, *shard.Shard]]
	Changes *host.Watchers
	// Settings resolves a topic's configuration.
	Settings       func(*catalog.Image, *catalog.Topic) shard.Settings
	SessionTimeout time.Duration
}

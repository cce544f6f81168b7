package repair

import (
	"time"

	"millrace/internal/base/loglimit"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/diskspace"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
	"millrace/node/store/internal/reassign"
	"millrace/partition"
)

// Node is the broker whose replicas are repaired. Any task may call it.
type Node interface {
	Catalog() *catalog.Image
	PeekCatalog() *catalog.Image
	Change(c catalog.Command, deadline host.Instant) catalog.Result
	Leader(shard uint64) (shard.Leader, bool)
	Alive(node int32) bool
	Demoted(node int32) bool
	// CountFetched counts traffic between zones.
	CountFetched(id partition.ID, from int32, bytes int)
	RequestCheckpoint()
	RequestDeferredCheckpoint()
}

// Options are what the tasks of this package share.
type Options struct {
	Node    Node
	Self    int32
	Host    host.Host
	Tasks   *background.Tasks
	Peers   *peercall.Caller
	Limited *loglimit.Log
	Metrics *shard.Metrics
	Shards  *host.Snapshot[ordered.Map[ordered.Int, *shard.Shard]]
	Space   *diskspace.Monitor
	// Moves finds the source of a moving partition.
	Moves *reassign.Manager
	// CoalesceInterval is the delay of a deferred checkpoint. ProposalTimeout limits a Change.
	CoalesceInterval, ProposalTimeout time.Duration

	// The remaining fields are those of store.Options.
	Settings                        func(*catalog.Image, *catalog.Topic) shard.Settings
	FillRate                        func(image *catalog.Image, id partition.ID, from int32) int64
	CopyBytes, LinkBytes, ScrubRate int64
	ScrubEvery                      time.Duration
	PastDamage                      bool
}

func catalogID(id partition.ID) catalog.PartitionID {
	return catalog.PartitionID{Topic: id.Topic, Index: id.Index}
}

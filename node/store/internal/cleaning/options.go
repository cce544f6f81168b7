package cleaning

import (
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/diskspace"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
)

// Node is the broker whose partitions are cleaned.
type Node interface {
	Catalog() *catalog.Image
	PeekCatalog() *catalog.Image
	// AwaitClock waits until deletions may use AgreedWall. It returns false if the node stops or fails.
	AwaitClock() bool
	AgreedWall() time.Time
	ClockLead(wall time.Time) time.Duration
	// TakeCheckpoint waits for a checkpoint, and RequestCheckpoint does not.
	TakeCheckpoint() error
	RequestCheckpoint()
	ExpireProducers()
	// AnyDiskFull reports whether a broker has announced a full disk.
	AnyDiskFull() bool
}

// Options are what the tasks of this package share.
type Options struct {
	Node       Node
	Self       int32
	Host       host.Host
	Tasks      *background.Tasks
	Peers      *peercall.Caller
	Shards     *host.Snapshot[ordered.Map[ordered.Int, *shard.Shard]]
	Partitions *partition.Shared
	Space      *diskspace.Monitor

	// The remaining fields are those of store.Options.
	Settings         func(*catalog.Image, *catalog.Topic) shard.Settings
	Cleaning         func(*catalog.Image) CompactionOptions
	SourceCompaction SourceCompaction
	RetentionHold    func(image *catalog.Image, group string, topic catalog.ID) int64
	RetentionEvery   time.Duration
	ReserveHigh      int64
}

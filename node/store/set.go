package store

import (
	"fmt"
	"io"
	"time"

	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/wal"
)

// DefaultFillRate is how many bytes a second a node pulls when nobody says otherwise.
const DefaultFillRate = 100 << 20

// Options are the options of a node's shards. Zero values mean the defaults.
type Options struct {
	// Node is the node id. A data directory that belongs to another one is refused.
	Node int32
	// ClusterID names the cluster when the data directory is new; empty draws one.
	ClusterID string
	// Pinned means that the cluster ClusterID exists: an empty directory may enter it, but never creates a cluster.
	Pinned bool
	// Users are those that a new cluster begins with. One that is there already is not changed by them.
	Users []catalog.User
	// Peers are the nodes of the cluster, this one among them, with the addresses by which this node reaches them: one,
	// three or five. All of them hold the catalog. None means a cluster of one node.
	Peers []peer.Address
	// PeerListen is the address on which this node listens for its peers. By default its own in Peers; without any, others can join only
	// when it is given. Port 0 chooses a free one. PeerHost is this machine's name, for a listener on all of its addresses.
	PeerListen, PeerHost string
	// PeerAdvertise is where the peers reach that, if not there.
	PeerAdvertise string
	// Secret is what the nodes prove to each other that they know. Without one all addresses must be of this machine.
	Secret []byte
	// PeerTransport, if not nil, connects the nodes instead of the host's transport, and tells them apart by certificates.
	PeerTransport host.Transport
	// PeerTransition names the credentials that are accepted besides those.
	PeerTransition peer.Transition
	// RefuseJoins admits no new broker: clients must authenticate, and there is neither a Secret nor a PeerTransport.
	RefuseJoins bool
	// SessionTimeout is broker.session.timeout.ms: for so long a broker may be silent before the catalog fences it; 9 s
	// when 0.
	SessionTimeout time.Duration
	// PreferredEvery is leader.imbalance.check.interval.seconds: how often leadership is moved to the preferred leaders;
	// 10 s when 0, never when negative.
	PreferredEvery time.Duration
	// Cancel, if not nil, makes an Open that waits for other nodes give up when it is set.
	Cancel *host.Future[struct{}]
	// Blocked, if not nil, is called repeatedly while the start cannot complete without an operator. It must not block.
	Blocked func(reason string)
	// Knows is the newest level that this program can write; level.Newest when 0. Simulations run older programs by it.
	Knows level.Level
	// Serve answers calls of other nodes, of the kinds from FirstCall on. It may be nil.
	Serve func(kind uint8, request []byte) ([]byte, error)
	// Archiving is shard.Options.Archiving. It may be nil.
	Archiving func(*shard.Shard)
	// Reconciled is called with the current image whenever that or a local shard may have changed. It must not block, and may be nil.
	Reconciled func(*catalog.Image)
	// Transfer is called in place of Shard.Transfer, and may delay it by some seconds. It must not block. Nil transfers at once.
	Transfer func(s *shard.Shard, to int32)
	// Opened is peer.Options.Opened. It may be nil.
	Opened func(host.Conn)
	// WAL are the options of the write-ahead log; Directory and Existing are filled in.
	WAL wal.Options
	// Partitions are the options of the partitions' machinery.
	Partitions partition.Options
	// Settings resolves a topic's configuration. It must be pure. Nil means Kafka's defaults.
	Settings func(*catalog.Image, *catalog.Topic) shard.Settings
	// CheckpointBytes is how much the write-ahead log grows between checkpoints; 64 MiB when 0.
	CheckpointBytes int64
	// CheckpointEvery bounds the time that something dirty waits for a checkpoint; 30 s when 0.
	CheckpointEvery time.Duration
	// LinkBytes is the size from which a move rolls a segment and waits for a checkpoint, so that brokers that keep the partition
	// link its file; 1 MiB when 0. Copying less costs less than that checkpoint.
	LinkBytes int64
	// RetentionEvery is log.retention.check.interval.ms; 5 minutes when 0.
	RetentionEvery time.Duration
	// ProducerExpiration resolves producer.id.expiration.ms. Nil means a day.
	ProducerExpiration func(*catalog.Image) time.Duration
	// ProducerExpirationEvery is producer.id.expiration.check.interval.ms; 10 minutes when 0.
	ProducerExpirationEvery time.Duration
	// MaxProducerEntries limits the producer-partition pairs that the node remembers; no limit unless it is positive.
	MaxProducerEntries int64
	// FillRate bounds in bytes per second how fast this node pulls what a partition lacks from another node, -1 for its own
	// files; no bound when it is not positive. It is asked for each piece, so that it can change meanwhile. Nil means 100 MiB.
	FillRate func(image *catalog.Image, id partition.ID, from int32) int64
	// ScrubEvery is the time between two checks of everything that is held; a day when 0, never when negative. ScrubRate
	// bounds how many bytes a second are read for it; 8 MiB when 0, no bound when negative.
	ScrubEvery time.Duration
	ScrubRate  int64
	// Cleaning says how topics are compacted. It is asked again and again, so that it can change while the node runs. Nil
	// means the defaults.
	Cleaning func(*catalog.Image) Cleaning
	// PastDamage gives up records of coordinators that are damaged or gone and have no other replica.
	PastDamage bool
	// EntryBytes bounds a raft entry with more than one batch; a mebibyte when 0.
	EntryBytes int
	// SnapshotChunk is the size of the chunks in which snapshots are sent; 256 KiB when 0.
	SnapshotChunk int
	// ShardLimits limit the memory of each shard, PeerQueueBytes what waits to be sent to one peer; the defaults when 0.
	ShardLimits    shard.Limits
	PeerQueueBytes int
	// LargeBatch is the size from which a batch is written to its segment at once; 64 KiB when 0.
	LargeBatch int
	// ReserveHigh is the free space in bytes below which produces are refused, ReserveLow that below which only what
	// frees space is admitted. By default 1 GiB and 512 MiB, but at most a tenth and a twentieth of the disk.
	ReserveHigh, ReserveLow int64
}

func (o Options) withDefaults() Options {
	if o.Knows == 0 {
		o.Knows = level.Newest
	}
	if o.Transfer == nil {
		o.Transfer = (*shard.Shard).Transfer
	}
	if o.Settings == nil {
		o.Settings = func(*catalog.Image, *catalog.Topic) shard.Settings { return shard.DefaultSettings() }
	}
	if o.SessionTimeout == 0 {
		o.SessionTimeout = 9 * time.Second
	}
	if o.PreferredEvery == 0 {
		o.PreferredEvery = 10 * time.Second
	}
	if o.CheckpointBytes == 0 {
		o.CheckpointBytes = 64 << 20
	}
	if o.LinkBytes == 0 {
		o.LinkBytes = 1 << 20
	}
	if o.CheckpointEvery == 0 {
		o.CheckpointEvery = 30 * time.Second
	}
	if o.FillRate == nil {
		o.FillRate = func(*catalog.Image, partition.ID, int32) int64 { return DefaultFillRate }
	}
	if o.ScrubEvery == 0 {
		o.ScrubEvery = 24 * time.Hour
	}
	if o.ScrubRate == 0 {
		o.ScrubRate = 8 << 20
	}
	if o.Cleaning == nil {
		o.Cleaning = func(*catalog.Image) Cleaning { return Cleaning{} }
	}
	if o.RetentionEvery == 0 {
		o.RetentionEvery = 5 * time.Minute
	}
	if o.ProducerExpirationEvery == 0 {
		o.ProducerExpirationEvery = 10 * time.Minute
	}
	if o.ProducerExpiration == nil {
		o.ProducerExpiration = func(*catalog.Image) time.Duration { return partition.ProducerExpiration * time.Millisecond }
	}
	return o
}

// running are the shards of a node by id.
type running = ordered.Map[ordered.Int, *shard.Shard]

// Set is all shards of a node with what they share: the write-ahead log, the catalog, the checkpointer, the reconciler
// that makes the shards follow the catalog, retention, the watch on free space. Its methods may be called from any task.
type Set struct {
	*tasks
	o        Options
	identity Identity
	// level is the one that this node may write; followLevel stores it.
	level      *host.Snapshot[level.Level]
	lock       io.Closer
	wal        *wal.Log
	partitions *partition.Shared
	metadata   *metadata
	catalog    *shard.Shard
	// shards are all that run here, the catalog too. The reconciler's task writes it, before that Open.
	shards *host.Snapshot[running]
	// changes wakes who waits for a shard's status or partitions, or for a shard to appear.
	changes *host.Watchers
	space   *space
	// leaving counts the calls of StepDown.
	leaving *host.Counter
	// kept are the shards whose leadership does not return to the preferred leader.
	kept         *host.Snapshot[[]uint64]
	checkpointer *checkpointer
	// links go to the other nodes, cluster is what is known of them, beats are their heartbeats, and leadership moves
	// there; all nil in a cluster of one node that no other can join.
	links      *peer.Links
	cluster    *cluster
	beats      *host.Queue[beat]
	leadership *leadership
	// membership is never nil.
	membership *membership

	fillers  fillers
	creator  *creator
	movers   *movers
	scrubber *scrubber
	cleaner  *cleaner
	numbers  *shard.Numbers
}

// Identity returns the identity of the data directory.
func (s *Set) Identity() Identity { return s.identity }

// WAL is the node's write-ahead log, for its numbers.
func (s *Set) WAL() *wal.Log { return s.wal }

// Space says what the free space of the disk allows now.
func (s *Set) Space() shard.Space { return *s.space.now.Load() }

// Catalog returns the newest image applied here.
func (s *Set) Catalog() *catalog.Image { return s.metadata.published.Load() }

// WatchCatalog wakes w whenever a new image is published, until UnwatchCatalog. Call it before reading the image, so that no
// change is missed.
func (s *Set) WatchCatalog(w host.Waiter) { s.metadata.changes.Add(w) }

// UnwatchCatalog ends WatchCatalog.
func (s *Set) UnwatchCatalog(w host.Waiter) { s.metadata.changes.Remove(w) }

// Partition is the result of a partition lookup.
type Partition struct {
	ID  partition.ID
	Log *partition.Log
	// Shard takes appends; LeaderEpoch is the partition's epoch in the shard's present term.
	Shard       *shard.Shard
	LeaderEpoch int32
	// Traffic is for whoever writes or reads for clients to count in.
	Traffic *shard.Traffic
}

// Lookup finds a partition that this node leads. Errors:
//
//	UNKNOWN_TOPIC_ID             the catalog has no such topic
//	UNKNOWN_TOPIC_OR_PARTITION   the topic has no such partition, or it is not adopted yet
//	NOT_LEADER_OR_FOLLOWER       another node leads, or this one does not serve yet
func (s *Set) Lookup(topic [16]byte, index int32) (Partition, wire.ErrorCode) {
	t, _ := s.Catalog().TopicByID(topic)
	return s.lookup(t, index)
}

func (s *Set) lookup(t *catalog.Topic, index int32) (Partition, wire.ErrorCode) {
	if t == nil {
		return Partition{}, wire.ErrUnknownTopicId
	}
	if index < 0 || int(index) >= len(t.Partitions) {
		return Partition{}, wire.ErrUnknownTopicOrPartition
	}
	shard, ok := s.shards.Load().Get(ordered.Int(t.Partitions[index].Shard))
	if !ok {
		return Partition{}, wire.ErrNotLeaderOrFollower
	}
	p := Partition{ID: partition.ID{Topic: t.ID, Index: index}, Shard: shard}
	found, epoch, code := shard.Lookup(p.ID)
	switch {
	case code == wire.ErrNone:
		p.Log, p.LeaderEpoch, p.Traffic = found.Log, epoch, found.Traffic
	case code == wire.ErrUnknownTopicOrPartition && t.Partitions[index].Moved != 0: // it is on its way
		code = wire.ErrNotLeaderOrFollower
	}
	return p, code
}

// watchWriters fails the set when segments or the write-ahead log can no longer be written.
func (s *Set) watchWriters(w host.Waiter) {
	segments, log := s.partitions.Failed(), s.wal.Failed()
	segments.Watch(w)
	log.Watch(w)
	for !s.stopped() {
		if err, ok := segments.Try(); ok {
			s.fail(fmt.Errorf("write segments: %w", err))
			return
		}
		if err, ok := log.Try(); ok {
			s.fail(err)
			return
		}
		w.Wait()
	}
}

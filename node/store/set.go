package store

import (
	"io"
	"math"
	"time"

	"millrace/internal/base/level"
	"millrace/internal/base/loglimit"
	"millrace/internal/base/ordered"
	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/batchorder"
	"millrace/node/internal/diskspace"
	"millrace/node/internal/statememory"
	"millrace/node/internal/zones"
	"millrace/node/relay"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/cleaning"
	"millrace/node/store/internal/diskhealth"
	"millrace/node/store/internal/peercall"
	"millrace/node/store/internal/reassign"
	"millrace/node/store/internal/repair"
	"millrace/node/store/internal/rescue"
	"millrace/partition"
	"millrace/partition/queue"
	"millrace/wal"
)

// DefaultFillRate is the default of Options.FillRate: no limit.
const DefaultFillRate = math.MaxInt64

// Options are the options of a node's shards. Zero values mean the defaults.
type Options struct {
	// Node is the node id. A data directory that belongs to another one is refused.
	Node int32
	// Rack is the zone of this node. Without one, traffic between zones is not counted.
	Rack string
	// ClusterID is the id for a new cluster, and the one that an existing directory must have. If it is empty, a new
	// cluster generates one.
	ClusterID string
	// Pinned means that the cluster ClusterID exists: an empty directory may enter it, but never creates a cluster.
	Pinned bool
	// Migrate permits the migration of a data directory below level.Oldest, which is otherwise refused.
	Migrate bool
	// Users are the initial users of a new cluster. They have no effect on an existing cluster.
	Users []catalog.User
	// Peers are the initial nodes of the cluster (1, 3, 5 or 7, including this one), with the addresses at which this
	// node dials them. An empty list means a single node.
	Peers []peer.Address
	// PeerListen is the address of the peer listener; by default this node's address in Peers. A single node accepts
	// joins only if it is set. Port 0 chooses a free port. PeerHost is this machine's name, which is advertised in
	// place of a wildcard address.
	PeerListen, PeerHost string
	// PeerPort, unless it is 0, is the port that a single node tries first if PeerListen leaves the choice.
	PeerPort int
	// PeerAdvertise is the address that peers dial, if it differs from PeerListen.
	PeerAdvertise string
	// Secret is the shared secret with which nodes authenticate each other. Without it or PeerTransport, all peer
	// addresses must be loopback addresses.
	Secret []byte
	// PeerTransport, if not nil, replaces the host's transport between nodes, and authenticates them by certificates.
	PeerTransport host.Transport
	// PeerTransition names the credentials that are accepted in addition to Secret and PeerTransport, during a
	// rotation.
	PeerTransition peer.Transition
	// RefuseJoins rejects new brokers. It is set when clients must authenticate but peers cannot, for lack of a Secret
	// or PeerTransport.
	RefuseJoins bool
	// SessionTimeout is broker.session.timeout.ms: how long a broker may send no heartbeat before it is fenced; 9 s
	// when 0.
	SessionTimeout time.Duration
	// TakeoverDelay is for how long one replica of two must be silent before the other continues alone, if that is longer
	// than the minimum. It is SessionTimeout if an operator has set that.
	TakeoverDelay time.Duration
	// StallTimeout is disk.stall.timeout.ms: how long the disk may make no progress, or the metadata stay behind that of
	// the peers; 10 s when 0.
	StallTimeout time.Duration
	// DataDir names the data directory in messages.
	DataDir string
	// WALDir is wal.dir. If it is set, the host must have opened it as Host.WAL.
	WALDir string
	// Withdrawn is called repeatedly while the node must not serve clients. It must not block, and may be nil.
	Withdrawn func()
	// PreferredEvery is leader.imbalance.check.interval.seconds: how often leadership is moved to the preferred
	// leaders; 10 s when 0, never when negative.
	PreferredEvery time.Duration
	// Cancel, once set, aborts an Open or Register that waits for other nodes. It may be nil.
	Cancel *host.Future[struct{}]
	// Blocked, if not nil, is called repeatedly while the start cannot complete without an operator. It must not block.
	// An empty reason means that the start continues.
	Blocked func(reason string)
	// Knows is the highest feature level that this node supports; level.Newest when 0. Simulations lower it to model
	// older releases.
	Knows level.Level
	// Serve handles peer calls with kind >= FirstCall. It may be nil.
	Serve func(kind uint8, request []byte) ([]byte, error)
	// Archiving is shard.Options.Archiving. It may be nil.
	Archiving func(*shard.Shard)
	// QueueTrimmed and RetentionHold are those of shard.Options. They may be nil.
	QueueTrimmed  func(id partition.ID, group string, records int64)
	RetentionHold func(image *catalog.Image, group string, topic catalog.ID) int64
	// SourceCompaction confirms the compaction of mirrored topics. It is nil on a node without mirrors.
	SourceCompaction SourceCompaction
	// Reconciled is called with the current image whenever that or a local shard may have changed. It must not block,
	// and may be nil.
	Reconciled func(*catalog.Image)
	// Transfer is called in place of Shard.Transfer, and may delay it by some seconds. It must not block. Nil transfers
	// at once.
	Transfer func(s *shard.Shard, to int32)
	// Relay carries the records of shards with another route than catalog.RouteLink. If it is nil, they take the links.
	Relay *relay.Relay
	// Opened is peer.Options.Opened. It may be nil.
	Opened func(host.Conn)
	// WAL are the options of the write-ahead log; Directory and Existing are filled in.
	WAL wal.Options
	// Partitions are the options that all partition logs share.
	Partitions partition.Options
	// Settings resolves a topic's configuration. It must be pure. Nil means Kafka's defaults.
	Settings func(*catalog.Image, *catalog.Topic) shard.Settings
	// CheckpointBytes is how much the write-ahead log grows between checkpoints; 64 MiB when 0.
	CheckpointBytes int64
	// CheckpointEvery is the longest interval between checkpoints; 30 s when 0.
	CheckpointEvery time.Duration
	// LinkBytes is the minimum segment size for which a move rolls the segment and waits for a checkpoint, so that
	// brokers in both assignments can hard-link it; 128 KiB when 0. A smaller segment is cheaper to copy.
	LinkBytes int64
	// RetentionEvery is log.Retention.check.interval.ms; 5 minutes when 0.
	RetentionEvery time.Duration
	// ProducerExpiration resolves producer.id.expiration.ms. Nil means a day.
	ProducerExpiration func(*catalog.Image) time.Duration
	// Rejections is shard.Options.Rejections.
	Rejections *batchorder.Table
	// ProducerExpirationEvery is producer.id.expiration.check.interval.ms; 10 minutes when 0.
	ProducerExpirationEvery time.Duration
	// MaxProducerEntries limits the producer-partition pairs that the node remembers; no limit unless it is positive.
	MaxProducerEntries int64
	// AdaptProducerLimit lowers MaxProducerEntries to what the state budget allows, and exempts the producers that have
	// written recently. It is for the default limit; one that an operator has set applies exactly.
	AdaptProducerLimit bool
	// Memory is the broker's memory limit, of which state gets a part; no limit when 0.
	Memory int64
	// FillRate returns the limit, in bytes per second, for fetching a partition's missing records from a node; from is
	// -1 when salvaging local files. A result <= 0 means no limit. It is called for each write, so the limit can
	// change. Nil means DefaultFillRate.
	FillRate func(image *catalog.Image, id partition.ID, from int32) int64
	// CopyBytes limits the memory of the responses that repairs and reassignments have requested; 32 MiB when 0.
	CopyBytes int64
	// ScrubEvery is the interval between verifications of all local segments; a day when 0, never when negative.
	// ScrubRate limits their reads, in bytes per second; by the size of the data when 0, no limit when negative.
	ScrubEvery time.Duration
	ScrubRate  int64
	// Cleaning resolves the compaction settings. It is called at each use, so they can change at run time. Nil means
	// the defaults.
	Cleaning func(*catalog.Image) CompactionOptions
	// PastDamage discards corrupt or missing records of internal topics that no replica has, so that their
	// coordinators can load.
	PastDamage bool
	// EntryBytes limits the size of a Raft entry with more than one batch; 1 MiB when 0.
	EntryBytes int
	// SnapshotChunk is the size of the chunks in which snapshots are sent; 256 KiB when 0.
	SnapshotChunk int
	// ShardLimits limit the memory of each shard, and PeerQueueBytes the send queue of each peer; the defaults when 0.
	ShardLimits    shard.Limits
	PeerQueueBytes int
	// AppendStreams returns how many connections replicate to each of so many peers; one when nil.
	AppendStreams func(peers int) int
	// WantedWALBytes raises the defaults of WAL.MaxBytes and CheckpointBytes, as far as the size of the disk allows.
	WantedWALBytes int64
	// LargeBatch is the minimum size of a batch that is written directly to its segment, without a copy in the WAL; 64
	// KiB when 0. It has no effect if the WAL has a volume of its own.
	LargeBatch int
	// ReserveHigh is the free space, in bytes, below which produce requests are rejected. Below ReserveLow, new topics
	// and partitions and writes to internal topics may be rejected too. The defaults are 1 GiB and 512 MiB, but at most
	// 10% and 5% of the disk.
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
	if o.StallTimeout == 0 {
		o.StallTimeout = 10 * time.Second
	}
	if o.DataDir == "" {
		o.DataDir = datadir.Unnamed
	}
	if o.PreferredEvery == 0 {
		o.PreferredEvery = 10 * time.Second
	}
	if o.LinkBytes == 0 {
		o.LinkBytes = 128 << 10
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
	if o.Cleaning == nil {
		o.Cleaning = func(*catalog.Image) CompactionOptions { return CompactionOptions{} }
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

// shardMap holds the running shards of a node, by id.
type shardMap = ordered.Map[ordered.Int, *shard.Shard]

// Set is all shards of a node, with the WAL, the catalog and the background tasks that they share. Its methods may be
// called from any task.
type Set struct {
	host  host.Host
	tasks *background.Tasks
	// limited is the log for warnings whose cause can repeat quickly.
	limited  *loglimit.Log
	o        Options
	identity datadir.Identity
	// level is the feature level whose formats this node may write. After Open, only followLevel changes it.
	level      *host.Snapshot[level.Level]
	lock       io.Closer
	pair       *datadir.Pair
	wal        *wal.Log
	partitions *partition.Shared
	metadata   *metadata
	catalog    *shard.Shard
	// shards are the running shards, including shard 0. Open writes it first, and afterwards only the reconciler.
	shards *host.Snapshot[shardMap]
	// migrating is positive while only the catalog runs (migration.go).
	migrating *host.Counter
	// removals are those that the reconciler left unfinished when it ended. Their shards may have left shards.
	removals []*removal
	// changes wakes its waiters when a shard starts or stops, its status or partitions change, or the cluster view
	// changes.
	changes *host.Watchers
	// resumed is woken when a quiesced shard needs ticks again.
	resumed     *host.Watchers
	space       *diskspace.Monitor
	disk        *diskhealth.Monitor
	state       *shard.StateBudget
	stateMemory *statememory.Pool
	clock       *agreedClock
	// writingTwice is zero unless the volume is saturated by writing twice.
	writingTwice *host.Snapshot[WritingTwice]
	// leaving counts the calls of StepDown.
	leaving *host.Counter
	// kept are the shards whose leadership does not return to the preferred leader.
	kept         *host.Snapshot[[]uint64]
	checkpointer *checkpointer
	// peers makes all calls to other nodes.
	peers *peercall.Caller
	// links, cluster, heartbeats and leadership are nil on a single node that accepts no joins.
	links      *peer.Links
	cluster    *cluster
	heartbeats *host.Queue[heartbeat]
	// expiredSessions lists the brokers for which sessionExpired holds.
	expiredSessions *host.Snapshot[[]expiredSession]
	leadership      *leadership
	// membership and replacements are never nil.
	membership   *membership
	replacements *replacements
	creator      *creator
	rescue       *rescue.Manager

	// The parts below internal that features use. Open sets them, and they never change.
	Policies  *cleaning.Policies
	Retention *cleaning.Retention
	Cleaner   *cleaning.Cleaner
	Filler    *repair.Filler
	Scrubber  *repair.Scrubber
	Keeper    *repair.Keeper
	Moves     *reassign.Manager

	numbers   *shard.Metrics
	distances *distances
	writes    *shard.WriteScheduler
	walShare  *shard.WALShare
	zones     *zones.Meter
}

// Failed returns a future that is set to the node's first fatal error, such as a failed disk write.
func (s *Set) Failed() *host.Future[error] { return s.tasks.Failed() }

// Stopping is set when the data directory is being closed.
func (s *Set) Stopping() *host.Future[struct{}] { return s.tasks.Stopping() }

// Identity returns the identity of the data directory.
func (s *Set) Identity() datadir.Identity { return s.identity }

// WAL returns the node's write-ahead log, for metrics.
func (s *Set) WAL() *wal.Log { return s.wal }

// Space returns which kinds of writes the free disk space currently allows.
func (s *Set) Space() shard.Space { return *s.space.Current.Load() }

// Catalog returns the newest local image, which may be stale.
func (s *Set) Catalog() *catalog.Image { return s.metadata.published.Load() }

// WatchCatalog wakes w whenever a new image is published, until UnwatchCatalog. Call it before reading the image, so
// that no change is missed.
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
	// Traffic holds the counters to which the caller adds what clients produce and fetch.
	Traffic *shard.Traffic
}

// Queue returns a group's applied queue, or nil if it has none. It fails with NOT_LEADER_OR_FOLLOWER instead of
// returning nil if the shard no longer serves the partition, because a reassignment takes the queues along.
func (p Partition) Queue(group string) (*queue.Queue, wire.ErrorCode) {
	if q := p.Shard.Queues(p.ID).Get(group); q != nil {
		return q, wire.ErrNone
	}
	if found, _, code := p.Shard.Lookup(p.ID); code != wire.ErrNone || found.Log != p.Log {
		return nil, wire.ErrNotLeaderOrFollower
	}
	return nil, wire.ErrNone
}

// Lookup finds a partition that this node leads. Errors:
//
//	UNKNOWN_TOPIC_ID             the catalog has no such topic
//	UNKNOWN_TOPIC_OR_PARTITION   the topic has no such partition, or it is not created yet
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
	case code == wire.ErrUnknownTopicOrPartition && t.Partitions[index].Moved != 0:
		// The partition is moving into this shard, so the client should refresh its metadata and retry.
		code = wire.ErrNotLeaderOrFollower
	}
	return p, code
}

// watchWriters fails the set when segments or the write-ahead log can no longer be written.
func (s *Set) watchWriters(w host.Waiter) {
	segments, log := s.partitions.Failed(), s.wal.Failed()
	segments.Watch(w)
	log.Watch(w)
	for !s.tasks.Stopped() {
		if err, ok := segments.Try(); ok {
			s.tasks.Fail(diskspace.SegmentWriteError(err))
			return
		}
		if err, ok := log.Try(); ok {
			s.tasks.Fail(err)
			return
		}
		w.Wait()
	}
}

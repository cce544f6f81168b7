package core

import (
	"time"

	"millrace/internal/base/address"
	"millrace/internal/base/level"
	"millrace/net/server"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
)

// Config configures a broker. The zero value is a standalone broker with id 1 on 127.0.0.1:9092, with its data at the root of the
// host's disk. A size or duration of zero selects the default. The simulator uses small values to exercise segment rolls and
// checkpoints.
type Config struct {
	// Listen is the address of the Kafka listener, "host:port"; port 0 chooses a free one. Default 127.0.0.1:9092.
	Listen string
	// Advertise is the "host:port" that is advertised to clients. If empty, each client gets the address that it connected to,
	// which is correct unless addresses are translated.
	Advertise string
	// Listeners replaces Listen, for several listeners or for protocols other than plaintext.
	Listeners []Listener
	// NodeID is the broker id, 1 by default. It is fixed when the data directory is first used.
	NodeID int32
	// ClusterID is the id of a new cluster; empty generates one. A data directory of another cluster is rejected.
	ClusterID string
	// Pinned means that the cluster ClusterID exists. An empty data directory may then enter it, but never creates a cluster, and
	// a broker that is not among the Peers joins through them.
	Pinned bool
	// Migrate permits the migration of a data directory below level.Oldest, which is otherwise refused. Start then waits
	// until a majority of the voters runs with it. It has no effect on newer data.
	Migrate bool
	// Users are the initial users of a new cluster. An existing cluster ignores them.
	Users []catalog.User
	// DeclaredUsers are stored in the cluster before the broker accepts clients, unless they are outdated.
	DeclaredUsers []config.DeclaredUsers
	// Rack is advertised to clients, and the replicas of a partition are spread over racks. Empty means none.
	Rack string
	// Machine is a failure domain within a rack. Brokers on one machine share a partition only if there is no alternative.
	Machine string

	// Peers are the one, three or five founding brokers of the cluster, including this one. All of them get the same list. Empty
	// means standalone.
	Peers []address.Peer
	// PeerListen is the address on which this broker listens for peers; empty is its entry in Peers. A standalone broker accepts
	// joins if it is set. Port 0 chooses a free one.
	PeerListen string
	// PeerAdvertise is the address that peers connect to, if it differs from PeerListen.
	PeerAdvertise string
	// Join, if not nil, returns brokers of an existing cluster, which an empty data directory then joins. Without a NodeID the
	// cluster assigns one.
	Join func() ([]address.Peer, error)
	// Joinable lets brokers on this machine join a standalone broker: without a PeerListen it listens for them on a free port.
	Joinable bool
	// given is the node id of the data directory, or -1 if the cluster assigns one.
	given *int32
	// Secret is the shared secret with which brokers authenticate each other. It may be empty only if all Peers are on this
	// machine, or with a PeerTransport.
	Secret []byte
	// PeerTransport, if not nil, replaces the host's transport between brokers and identifies them by their certificates.
	PeerTransport host.Transport
	// PeerTransition names the credentials that are accepted besides those, while a rolling restart changes them.
	PeerTransition PeerTransition
	// Cancel, if not nil, aborts a Start that is waiting for other brokers when it is set.
	Cancel *host.Future[struct{}]
	// Blocked, if not nil, is called repeatedly while Start cannot complete without an operator. It must not block.
	// An empty reason means that the start continues.
	Blocked func(reason string)
	// CheckMounts returns why the broker's directories are not on mounted volumes, or "". broker.auto.replace.enable needs it, and
	// calls it repeatedly while the data directory is empty. An error ends the start.
	CheckMounts func() (obstacle string, err error)
	// DataDir is the path that is reported to clients as the data directory. It is never opened.
	DataDir string
	// Properties are broker configs under Kafka's names, as in server.properties; see node/config. They override the defaults,
	// and dynamic configs override them.
	Properties map[string]string

	// Audit, if not nil, receives an AuditLine as a line of JSON for each change by a client and for denials. A single task calls
	// it, and it may block.
	Audit func(line []byte)

	// SchemaDecoder parses registered schemas for validation on produce. Without it, topics that need full validation or record
	// names reject all records that have a schema id.
	SchemaDecoder SchemaDecoder

	// Bucket is the object store that remote.storage.url names. The broker closes it when it stops.
	Bucket host.Bucket
	// BackupBucket is the same for backup.storage.url.
	BackupBucket host.Bucket
	// RouteBucket is the same for replication.route.url.
	RouteBucket host.Bucket
	// FixedRoutes keeps topics in the bucket even if its latency limits their producers. It is for simulations.
	FixedRoutes bool
	// BackupKey is the AES-256 key that is derived from backup.key.file, or nil.
	BackupKey []byte
	// RemoteBlockBytes is the unit of reads from it; default 1 MiB. RemoteExtents is the number of extents in a partition from which
	// small ones are merged; default 1024.
	RemoteBlockBytes, RemoteExtents int
	// Tables has the storage, the catalog client and the encoders of Iceberg tables. Its type is internal, and package millrace
	// sets it. Without it, tables pause.
	Tables any
	// DialSource connects mirrors to their source clusters. Without it they use the host's transport, and no TLS or SASL.
	DialSource host.Dialer
	// Level is the highest feature level that this broker supports (package level); 0 is the latest. Simulations use it to
	// emulate older releases.
	Level level.Level
	// LastEpoch is the epoch at which a transactional producer gets a new id; 0 is the protocol's maximum. Simulations use it to
	// exhaust epochs sooner.
	LastEpoch int16

	// Lanes is the number of shards that this broker leads for each set of replicas. Default: millrace.lanes.
	Lanes int
	// Cores is the number of processors that the broker may use; 0 means few. The defaults for lanes, concurrent writes and the
	// size of the WAL derive from it.
	Cores int
	// Files is the limit on file descriptors; 0 means unknown. Connections are rejected before the limit is reached.
	Files int
	// Memory is the memory limit in bytes; 0 means none. The defaults of all memory budgets derive from it.
	Memory int64
	// MachineMemory is the broker's part of the machine's memory in bytes; 0 means unknown. It is no limit: if Memory is 0,
	// the queues of segment writes and of peers grow with it.
	MachineMemory int64
	// Server limits connections and requests. Properties override it.
	Server server.Options

	// WALFileBytes is the size of a WAL file, and WALMaxBytes the limit for all of them. WALFirstBytes is the size of the first
	// file. It should be small, since the broker fills it with zeros before it starts.
	WALFileBytes, WALFirstBytes, WALMaxBytes int64
	// A checkpoint is taken after CheckpointBytes of WAL, or after CheckpointInterval if anything was written. An
	// interval above the default of 30 s also delays the erasure of deleted records.
	CheckpointBytes    int64
	CheckpointInterval time.Duration
	// CacheBytes limits the cache of recently written records that are already in segments. The default is 64 MiB, growing into
	// the machine's spare memory while consumers lag.
	CacheBytes int64
	// SmallestChunkBytes and LargestChunkBytes limit the size of one write to a segment. They are powers of two from 4096 on.
	SmallestChunkBytes, LargestChunkBytes int
	// IndexInterval is the distance in bytes between entries of a segment's index.
	IndexInterval int
	// SegmentBytes is the default of segment.bytes. It may be below Kafka's minimum.
	SegmentBytes int64
	// RetentionInterval is the interval of retention and segment age checks; the default is log.retention.check.interval.ms.
	RetentionInterval time.Duration
	// FillRate limits catch-up and repair traffic from peers, in bytes per second; 0 or negative means unlimited.
	FillRate int64
	// ScrubInterval is the time between two scrubs of all local segments; negative disables them. ScrubRate limits their reads in
	// bytes per second; negative means unlimited.
	ScrubInterval time.Duration
	ScrubRate     int64
	// CleanInterval is the interval of checks for partitions to compact, by default log.cleaner.backoff.ms. CleanMemory is the
	// size of the key map, by default log.cleaner.dedupe.buffer.size.
	CleanInterval time.Duration
	CleanMemory   int64
	// EntryBytes limits the size of a Raft entry. An entry with a single batch may be larger.
	EntryBytes int
	// SnapshotChunkBytes is the size of the chunks in which the state of a shard is sent to a replica; default 256 KiB.
	SnapshotChunkBytes int
	// LargeBatchBytes is the size from which a batch is written to its segment at once instead of to the log first; default 64 KiB.
	LargeBatchBytes int
	// SaturationCycle, if positive, makes the broker treat its disk as saturated for three quarters of each such interval, for tests.
	SaturationCycle time.Duration
	// PastDamage discards corrupt records of groups and transactions that no other replica has, so some may revert to an older
	// state. Without it their coordinators wait for the records.
	PastDamage bool
	// SpareBytes is the size from which the file of a deleted segment may be used for a new one; default 16 MiB.
	SpareBytes int64
	// LinkBytes is the size from which a broker that keeps a moving partition links the segment being written; default 128 KiB.
	LinkBytes int64
	// Below ReserveHigh free bytes on the file system, produce requests are rejected; below ReserveLow, everything that does not
	// free space.
	ReserveHigh, ReserveLow int64
}

package core

import (
	"cmp"
	"math/bits"

	"millrace/net/server"
	"millrace/node/shard"
	"millrace/node/store"
)

// MemoryBudgets divides a broker's memory limit, in bytes. A budget of 0 selects its default. All are 0 without a limit, and each
// is 0 once its share reaches the default. Above growFrom, those that limit the throughput grow in proportion.
//
// The shares do not add up to the limit. Buffers are rounded up to powers of two, the garbage collector needs headroom, and the
// cgroup is also charged for sockets and the executable. Entries in flight and peer queues refer to the buffers of requests.
type MemoryBudgets struct {
	requests, responses, unauthenticated int64
	// cache is the most that the tail cache grows to; chunk and smallChunk are the sizes of its pieces, and of those of tails.
	cache, tails, segmentQueue int64
	chunk, smallChunk          int64
	// pool is free buffers that are kept for reuse.
	pool int64
	// entry sizes a raft entry, and with it a leader's send window.
	entry, peerQueue, walGroup int64
	shard                      shard.Limits
	compaction, copies         int64
	// Decompressed limits the records of one batch; Validations is how many small batches are decompressed at a time.
	Decompressed, Validations int64
	// RemoteCache is for downloads from the object store, and Uploads for uploads.
	RemoteCache, Uploads int64
	// Tables is for the data files of Iceberg tables that are being written or merged.
	Tables int64
	// Relay is for the uploads of replication through the bucket, and again for its downloads.
	Relay int64
	// KeyIndexes is for the key indexes of all ordered queues.
	KeyIndexes int64
	// FetchSessions is for the incremental fetch sessions, and Telemetry for the metrics that clients push.
	FetchSessions, Telemetry int64
}

const (
	// leastMemory is the limit below which budgets shrink no further: they would not hold a usual request.
	leastMemory = 64 << 20
	// growFrom is the limit that the defaults are meant for. Budgets grow to at most maxGrowth times their default.
	growFrom  = 8 << 30
	maxGrowth = 8
	// programBytes is about how much of the executable is resident.
	programBytes = 32 << 20
	// RecommendedMemory is the least limit in which a broker is known to run under load.
	RecommendedMemory = 256 << 20
)

// BudgetsFor returns the budgets under a memory limit; 0 means no limit.
func BudgetsFor(limit int64) MemoryBudgets {
	if limit <= 0 {
		return MemoryBudgets{}
	}
	limit = max(limit, leastMemory)
	share := func(divisor, standard int64) int64 {
		if n := limit / divisor; n < standard {
			return n
		}
		return 0
	}
	growing := func(divisor, standard int64) int64 {
		if limit > growFrom {
			return int64(float64(standard) * min(float64(limit)/growFrom, maxGrowth))
		}
		return share(divisor, standard)
	}
	b := MemoryBudgets{
		requests: growing(12, 256<<20), responses: growing(16, 256<<20), unauthenticated: share(32, 64<<20),
		cache: limit / 8, tails: growing(16, 64<<20), segmentQueue: growing(32, 32<<20),
		pool:  growing(8, 128<<20),
		entry: share(2048, 1<<20), peerQueue: growing(16, 64<<20), walGroup: share(256, 4<<20),
		shard:      shard.Limits{InflightBytes: growing(32, 32<<20), Unread: share(16, 128<<20), Window: share(256, 8<<20)},
		compaction: share(16, 128<<20), Decompressed: share(4, 128<<20), Validations: share(32<<20, 256),
		RemoteCache: growing(16, 256<<20), Uploads: growing(16, 64<<20), Tables: share(8, 256<<20),
		Relay: growing(32, 64<<20), KeyIndexes: growing(16, 128<<20),
		FetchSessions: share(16, 512<<20), Telemetry: share(32, 32<<20), copies: growing(32, 32<<20),
	}
	if n := share(1024, 1<<20); n > 0 {
		b.chunk = 1 << (bits.Len64(uint64(n)) - 1)
		b.smallChunk = b.chunk / 16
	}
	return b
}

// limitServer fills in the budgets that are not configured.
func (b MemoryBudgets) limitServer(o *server.Options) {
	o.InFlightBytes = cmp.Or(o.InFlightBytes, b.requests)
	o.AnswerBytes = cmp.Or(o.AnswerBytes, b.responses)
	o.StrangerBytes = cmp.Or(o.StrangerBytes, b.unauthenticated)
}

// limitStore fills in the budgets that are not configured.
func (b MemoryBudgets) limitStore(o *store.Options) {
	p := &o.Partitions
	p.CacheLimit, p.TailBytes, p.QueueBytes, p.ChunkUnderPressure = b.cache, b.tails, b.segmentQueue, int(b.smallChunk)
	if p.LargestChunk == 0 && b.chunk > 0 {
		p.LargestChunk = max(int(b.chunk), p.SmallestChunk)
	}
	o.CopyBytes = b.copies
	o.EntryBytes = cmp.Or(o.EntryBytes, int(b.entry))
	o.PeerQueueBytes, o.ShardLimits, o.WAL.GroupBytes = int(b.peerQueue), b.shard, int(b.walGroup)
}

// PoolBytes is how many bytes of free buffers the host of a broker with this memory limit should keep; 0 is the host's default.
func PoolBytes(limit int64) int64 { return BudgetsFor(limit).pool }

// RuntimeMemory is the part of a broker's memory limit that is left for the Go runtime, as for debug.SetMemoryLimit. The rest is
// for what the runtime does not see: chunks outside the heap, the program itself, and an eighth for sockets and for the
// garbage that a busy collector lets grow beyond its limit.
func RuntimeMemory(limit int64) int64 {
	limit = max(limit, leastMemory)
	b := BudgetsFor(limit)
	// Tails, the segment queue, chunks that responses hold, and free regions.
	chunks := cmp.Or(b.tails, 64<<20) + cmp.Or(b.segmentQueue, 32<<20) + cmp.Or(b.responses, 256<<20) + cmp.Or(b.pool, 128<<20)/4
	return limit - limit/8 - min(limit/8, programBytes) - b.cache - chunks
}

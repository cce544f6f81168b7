package partition

import (
	"encoding/binary"
	"hash/fnv"

	"millrace/internal/base/limits"
	"millrace/internal/storage/iosched"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/partition/remote"
)

const (
	defaultIndexInterval = 4096
	defaultWriters       = 4
)

// Options configure all partitions of a node. Zero fields select the defaults.
type Options struct {
	// CacheBytes limits the cache of recently written chunks. By default the limit is 64 MiB, and grows to the
	// machine's spare memory while consumers lag.
	CacheBytes int64
	// CacheLimit, if positive, caps the dynamic cache limit that applies when CacheBytes is 0.
	CacheLimit int64
	// QueueBytes is the amount of data queued for the writers above which appends must wait (see Log.QueueWait). The
	// default is 32 MiB.
	QueueBytes int64
	// TailBytes is a soft limit on the total size of the chunks being appended to. Above it, new chunks are no larger
	// than ChunkUnderPressure. The default is 64 MiB.
	TailBytes int64
	// SmallestChunk and LargestChunk limit the size of a chunk. They must be powers of two from 4 KiB to 4 MiB. The
	// defaults are 4 KiB and 1 MiB.
	SmallestChunk, LargestChunk int
	// ChunkUnderPressure is the largest chunk while TailBytes is used up, a power of two; the default is 64 KiB.
	ChunkUnderPressure int
	// IndexInterval is the minimum distance in bytes between indexed batches; the default is 4096.
	IndexInterval int
	// OpenFiles limits the segments kept open for reading (default 1000), and OpenWriters those that each writer keeps
	// open for writing (default 250).
	OpenFiles, OpenWriters int
	// Writers is the number of tasks that write segments; the default is 4.
	Writers int
	// ReferencedByWAL has, by the path of a segment file, the position after the staged bytes that recovered WAL entries
	// refer to. Open keeps those bytes.
	ReferencedByWAL map[string]int64
	// SpareDir is where files of deleted segments are kept for reuse, because overwriting is cheaper than allocating.
	// "" disables reuse. The caller must clear the directory at startup.
	SpareDir string
	// SpareBytes is the minimum size of a file to keep as a spare; the default is 16 MiB.
	SpareBytes int64
	// OnCorrupt, if not nil, is called when a reader detects a corrupt segment. It runs in the reader's task and must
	// not block.
	OnCorrupt func(id ID, base, generation int64)
	// Saturated, if not nil, reports whether the disk is at its limit. Segment writes are then larger. Any task may
	// call it.
	Saturated func() bool
	// Scheduler is that of the volume. If nil, NewShared creates one.
	Scheduler *iosched.Scheduler
	// UnpacedReads exempts consumers from the Scheduler.
	UnpacedReads bool
	// WALFilling and DiskFilling, if not nil, report whether writes will soon stop for lack of space. Work that frees
	// it is then urgent. Any task may call them.
	WALFilling, DiskFilling func() bool
	// OwnVolume is set if the WAL is on another volume. The writers then judge the disk themselves, instead of asking
	// Saturated, and are its foreground work.
	OwnVolume bool
	// BeforeWrites, if not nil, is called by a writer before it changes segments. It may block. An error is fatal.
	BeforeWrites func() error
	// InodesLow, if not nil, is called when the logs claim more inodes than AllowInodes has granted. It must not block.
	InodesLow func()
	// Remote reads records from the object store. It is nil if none is configured.
	Remote *remote.Cache
}

func (o *Options) setDefaults() {
	set := func(v *int, d int) {
		if *v <= 0 {
			*v = d
		}
	}
	set64 := func(v *int64, d int64) {
		if *v <= 0 {
			*v = d
		}
	}
	set64(&o.QueueBytes, 32<<20)
	set64(&o.TailBytes, 64<<20)
	set64(&o.SpareBytes, 16<<20)
	set(&o.SmallestChunk, host.Align)
	set(&o.LargestChunk, 1<<20)
	set(&o.ChunkUnderPressure, 64<<10)
	set(&o.IndexInterval, defaultIndexInterval)
	set(&o.OpenFiles, 1000)
	set(&o.OpenWriters, 250)
	set(&o.Writers, defaultWriters)
}

// Shared holds the resources that all logs of a node share: the writers with their chunk caches, the file cache, and
// the deletion task. Any task may call its methods.
type Shared struct {
	host        host.Host
	o           Options
	coders      *host.Spares[*batch.Coders]
	writers     []*writer
	files       *fileCache
	cacheBudget *cacheBudget
	// ignoredLeftovers has the directories of IgnoreLeftovers.
	ignoredLeftovers map[string]bool
	// removals is the queue of runRemovals.
	removals *host.Queue[removal]
	// closing is not 0 once Close was called.
	closing *host.Counter
	// queued is the number of bytes that wait to be written; tails is the memory of chunks that logs append to.
	queued, tails *host.Counter
	// firstWrites is the result of FirstWrites.
	firstWrites *host.Counter
	// writerProgress is woken when a writer has passed a sync to its syncer, or begins to wait for one.
	writerProgress *host.Watchers
	// saturatedUntil is when the last saturation that a writer observed expires.
	saturatedUntil *host.Snapshot[host.Instant]
	// hurryUntil is until when the writers count as behind.
	hurryUntil *host.Snapshot[host.Instant]
	// prefetches counts the running prefetch tasks.
	prefetches *host.Counter
	pacedRead  *host.Snapshot[pacedRead]
	// written counts the bytes written to segments, and completed the requests that the writers have executed.
	written, completed *host.Counter
	// These are the counters of CompactionUsage.
	compactionOutput, compactionReplaced, compactionRead, compactionWritten *host.Counter
	// spareLimit is the limit on spareBytes that AllowSpares set.
	spareLimit *host.Snapshot[int64]
	// spareBytes counts the bytes of spares, and those of recycled files that are not overwritten yet. spareSequence
	// numbers the spares' file names.
	spareBytes, spareSequence *host.Counter
	inodes                    inodeBudget
	failed                    *host.Future[error]
	ended                     []*host.Future[struct{}] // one per task, in start order; set when the task returns
	// checksInvariants caches host.ChecksInvariants.
	checksInvariants bool
	// verifiedBytes caches limits.VerifiedBytes.
	verifiedBytes int64
}

// NewShared starts the tasks that partitions share.
func NewShared(h host.Host, o Options) *Shared {
	o.setDefaults()
	if o.Scheduler == nil {
		o.Scheduler = iosched.New(h)
	}
	s := &Shared{host: h, o: o, coders: batch.NewSpareCoders(h.Tasks, 4), queued: host.NewCounter(h.Tasks),
		tails:       host.NewCounter(h.Tasks),
		firstWrites: host.NewCounter(h.Tasks), failed: host.NewFuture[error](h.Tasks)}
	s.inodes = newInodeBudget(h.Tasks)
	s.checksInvariants = host.ChecksInvariants(h)
	s.verifiedBytes = int64(limits.VerifiedBytes.On(h))
	s.cacheBudget = newCacheBudget(h, o.CacheBytes, o.CacheLimit)
	s.files = &fileCache{shared: s, queue: host.NewQueue[filesOp](h.Tasks, 1024, nil), handles: host.NewCounter(h.Tasks)}
	s.start("segment files", s.files.run)
	s.removals, s.closing = host.NewQueue[removal](h.Tasks, 1024, nil), host.NewCounter(h.Tasks)
	s.spareLimit = host.NewSnapshot(h.Tasks, new(int64))
	s.saturatedUntil = host.NewSnapshot(h.Tasks, new(host.Instant))
	s.hurryUntil, s.pacedRead = host.NewSnapshot(h.Tasks, new(host.Instant)), host.NewSnapshot(h.Tasks, &pacedRead{})
	s.prefetches = host.NewCounter(h.Tasks)
	s.writerProgress = host.NewWatchers(h.Tasks)
	s.written, s.completed = host.NewCounter(h.Tasks), host.NewCounter(h.Tasks)
	s.compactionOutput, s.compactionReplaced = host.NewCounter(h.Tasks), host.NewCounter(h.Tasks)
	s.compactionRead, s.compactionWritten = host.NewCounter(h.Tasks), host.NewCounter(h.Tasks)
	s.spareBytes = host.NewCounter(h.Tasks)
	s.spareSequence = host.NewCounter(h.Tasks)
	s.start("segment removal", s.runRemovals)
	for range o.Writers {
		waiter, syncWaiter := host.NewGatheringWaiter(h.Tasks), host.NewGatheringWaiter(h.Tasks)
		w := &writer{shared: s, cache: cache{shared: s}, spares: spares{shared: s},
			queue: host.NewQueue[writeOp](h.Tasks, 1024, waiter), waiter: waiter, queuedSyncs: host.NewCounter(h.Tasks),
			executedSyncs: host.NewCounter(h.Tasks), awaitsSyncer: host.NewCounter(h.Tasks),
			syncer: &syncer{shared: s, queue: host.NewQueue[syncRequest](h.Tasks, 1024, syncWaiter), waiter: syncWaiter}}
		s.writers = append(s.writers, w)
		s.start("segment writer", w.run)
		s.start("segment syncer", w.syncer.run)
	}
	if s.cacheBudget.memory != nil {
		s.start("cache limit", s.adjustCacheLimit)
	}
	return s
}

func (s *Shared) start(name string, run func()) {
	ended := host.NewFuture[struct{}](s.host.Tasks)
	s.ended = append(s.ended, ended)
	s.host.Tasks.Go(name, func() {
		run()
		ended.Set(struct{}{})
	})
}

// fail logs a write or sync error and reports it through Failed.
func (s *Shared) fail(err error) {
	s.failed.Set(err)
	s.host.Log.Error("segment write failed", "error", err)
}

// Failed is set when a segment cannot be written: the node must stop.
func (s *Shared) Failed() *host.Future[error] { return s.failed }

// Close completes the queued writes, stops the tasks and closes the files. All logs must be closed first. No disk
// access happens after it returns, so the data directory may then be unlocked.
func (s *Shared) Close() {
	s.closing.Add(1)
	s.awaitPrefetches()
	s.cacheBudget.closing.Set(struct{}{})
	for _, w := range s.writers {
		w.queue.Close()
	}
	for _, writer := range s.ended[2:] {
		writer.Get()
	}
	// Close these two queues last, because the writers post to them.
	s.files.queue.Close()
	s.removals.Close()
	s.ended[0].Get()
	s.ended[1].Get()
}

func (s *Shared) writerOf(id ID) *writer {
	h := fnv.New32a()
	h.Write(id.Topic[:])
	h.Write(binary.BigEndian.AppendUint32(nil, uint32(id.Index)))
	return s.writers[h.Sum32()%uint32(len(s.writers))]
}

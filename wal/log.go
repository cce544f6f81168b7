package wal

import (
	"errors"
	"fmt"
	"time"

	"millrace/internal/storage/iosched"
	"millrace/node/host"
)

// Errors of a Log. They are wrapped; use errors.Is.
var (
	// ErrClosed means that the log was closed before the append was written.
	ErrClosed = errors.New("the write-ahead log is closed")
	// ErrCorrupt reports corruption that cannot be a torn write, so acknowledged records may be missing. Open fails.
	ErrCorrupt = errors.New("the write-ahead log is corrupt")
	// ErrForeign means that a file belongs to another data directory or was written by a newer release.
	ErrForeign = errors.New("the write-ahead log is incompatible with this data directory or release")
	// ErrOutdated means that the log ends before Options.MinSequence. Open fails.
	ErrOutdated = errors.New("the write-ahead log ends too early")
	// ErrGone means that the file that held a payload has been freed or deleted.
	ErrGone = errors.New("no longer in the write-ahead log")
)

// Size limits for the contents of an append. Exceeding one is a bug in the caller, and fails the whole log.
const (
	// MaxKey is the largest length of a State key, in bytes.
	MaxKey = 1 << 15
	// MaxRecord is the largest Data, payload or State value, in bytes.
	MaxRecord = 1 << 30
)

// Options of a log. Sizes are in bytes. Zero values mean the defaults.
type Options struct {
	// Dir is the log's directory, which is created if it is missing. Default "wal".
	Dir string
	// Directory is the ID of the data directory. Open returns ErrForeign for a file with a different ID.
	Directory [16]byte
	// Existing is set if the data directory has been used before. Open then returns ErrCorrupt if there are no log
	// files, because acknowledged records may have been lost with them.
	Existing bool
	// MinSequence is an earlier result of Log.DurableSequence. If the log ends before it, Open returns ErrOutdated before
	// it changes a log file or an external part.
	MinSequence uint64
	// MarksDroppedTail, if not nil, selects the shards that get the record DroppedTailKey if Open drops a write that
	// may have been theirs.
	MarksDroppedTail func(RecoveredShard) bool
	// NarrowsDroppedTail limits those marks to the shards and entries of the dropped groups, if all their headers
	// verify.
	NarrowsDroppedTail bool
	// FileSize is the size of a log file, a multiple of host.Align. Default 64 MiB. A group that exceeds it gets a
	// larger file.
	FileSize int64
	// FirstFileSize is the size of the file that Open creates if there is no spare. It is small because Open waits for
	// the file to be filled with zeros. Default 4 MiB.
	FirstFileSize int64
	// MaxBytes is the total size of log files at which Pressure.Full is set. Default 1 GiB. It must be at least
	// 4*FileSize.
	MaxBytes int64
	// GroupBytes limits the total size of the appends in a group, unless a single append is larger. Default 4 MiB.
	GroupBytes int
	// MarkAfter is how long the log must be idle before it writes a mark, which lets recovery distinguish corruption of
	// the preceding group from a torn write. Default 100 ms.
	MarkAfter time.Duration
	// MaxInFlight is the maximum number of groups in flight. Default 1.
	// Log.SetMaxInFlight changes it at run time.
	MaxInFlight int
	// ExtraWriteBytes is the backlog that a group needs to start while two or more are in flight. Concurrency then follows
	// the disk's latency times the load, and small appends still share their writes. Default 0.
	ExtraWriteBytes int
	// SaturationCycle, if positive, makes the log report a saturated disk for three quarters of each such interval. It
	// lets light loads in tests reach the code for heavy ones.
	SaturationCycle time.Duration
	// IgnoreSaturation turns the reactions to a saturated disk off.
	IgnoreSaturation bool
	// Scheduler is that of the log's volume. If nil, the log creates its own.
	Scheduler *iosched.Scheduler
	// OnDeleted, if set, is called by Open for each key that the remaining files delete, singly or with its shard. A
	// later record may have set the key again.
	OnDeleted func(key string)
}

func (o Options) withDefaults() (Options, error) {
	if o.Dir == "" {
		o.Dir = host.WALName
	}
	if o.FileSize == 0 {
		o.FileSize = 64 << 20
	}
	if o.FirstFileSize == 0 {
		o.FirstFileSize = min(4<<20, o.FileSize)
	}
	if o.MaxBytes == 0 {
		o.MaxBytes = max(1<<30, 4*o.FileSize)
	}
	if o.GroupBytes == 0 {
		o.GroupBytes = 4 << 20
	}
	if o.MarkAfter == 0 {
		o.MarkAfter = 100 * time.Millisecond
	}
	if o.MaxInFlight == 0 {
		o.MaxInFlight = 1
	}
	switch {
	case o.FileSize < minFileSize || o.FileSize%host.Align != 0:
		return o, fmt.Errorf("wal: FileSize %d is not a multiple of %d of at least %d",
			o.FileSize, host.Align, minFileSize)
	case o.FirstFileSize < minFileSize || o.FirstFileSize%host.Align != 0:
		return o, fmt.Errorf("wal: FirstFileSize %d is not a multiple of %d of at least %d",
			o.FirstFileSize, host.Align, minFileSize)
	case o.MaxBytes < 4*o.FileSize:
		return o, fmt.Errorf("wal: MaxBytes %d is less than four files of %d", o.MaxBytes, o.FileSize)
	case o.GroupBytes < 0 || o.MarkAfter < 0 || o.MaxInFlight < 0 || o.MaxInFlight > maxInFlightLimit:
		return o, errors.New("wal: an option is out of range")
	}
	return o, nil
}

// minFileSize is the smallest valid log file: the header block and three blocks for groups.
const minFileSize = 4 * host.Align

// Log is the write-ahead log of a data directory. Its methods may be called from any task.
type Log struct {
	host            host.Host     // its Disk has the log's files
	external        host.Disk     // has the external parts
	durable         *host.Counter // see DurableSequence
	o               Options
	waiter          host.Waiter // wakes the writer
	appends         *host.Queue[Append]
	events          *host.Queue[event]
	fileRequests    *host.Queue[fileRequest]
	view            *host.Snapshot[view]
	pressure        *host.Snapshot[Pressure]
	maxInFlight     *host.Snapshot[int]
	writtenBytes    *host.Counter // see Pressure.Written
	usableBytes     *host.Counter // see Pressure.Usable
	writeLatencies  *host.Histogram
	groupSizes      *host.Histogram
	appendsPerGroup *host.Histogram
	waitingForFile  *host.Counter // positive while the writer is blocked on switching files
	stopping        *host.Counter // positive once Close has been called
	failure         *host.Future[error]
	ended           *host.Future[error] // the result of Close, set when the writer exits

	managerEnded *host.Future[error]
}

// newLog allocates a Log without starting its tasks.
func newLog(h host.Host, o Options) *Log {
	l := &Log{host: h, external: h.Disk, o: o, waiter: host.NewGatheringWaiter(h.Tasks), durable: host.NewCounter(h.Tasks)}
	if o.Scheduler == nil {
		l.o.Scheduler = iosched.New(h)
	}
	if h.WAL != nil {
		l.host.Disk = h.WAL.Disk
	}
	l.appends = host.NewQueue[Append](h.Tasks, 1, l.waiter)
	l.events = host.NewQueue[event](h.Tasks, 1, l.waiter)
	l.view = host.NewSnapshot(h.Tasks, &view{})
	l.pressure = host.NewSnapshot(h.Tasks, &Pressure{Limit: o.MaxBytes})
	l.maxInFlight = host.NewSnapshot(h.Tasks, &o.MaxInFlight)
	l.writtenBytes = host.NewCounter(h.Tasks)
	l.usableBytes = host.NewCounter(h.Tasks)
	l.waitingForFile = host.NewCounter(h.Tasks)
	l.stopping = host.NewCounter(h.Tasks)
	l.writeLatencies = host.NewHistogram(h.Tasks)
	l.groupSizes = host.NewHistogram(h.Tasks)
	l.appendsPerGroup = host.NewHistogram(h.Tasks)
	l.failure = host.NewFuture[error](h.Tasks)
	l.ended = host.NewFuture[error](h.Tasks)
	l.managerEnded = host.NewFuture[error](h.Tasks)
	return l
}

// Submit queues an append. Appends of one shard become durable in submission order. Submit never blocks, because a
// blocked shard could neither send heartbeats nor write the checkpoint that shrinks the log. Callers limit the number
// and size of their pending appends, and apply backpressure by consulting Pressure.
//
// The log retains the payload buffers until it has copied them. The entries, their Data and the State values must not
// be modified until Done is called. If the log is closed or has failed, Submit returns false and never calls Done.
func (l *Log) Submit(a Append) bool {
	for i := range a.Entries {
		a.Entries[i].Payload.Retain()
	}
	if l.appends.Post(a) {
		return true
	}
	a.release()
	return false
}

// DurableSequence returns the sequence number of the last durable group. It covers every append whose Done was called.
func (l *Log) DurableSequence() uint64 { return uint64(l.durable.Load()) }

// MaxBytes returns Options.MaxBytes, or its default.
func (l *Log) MaxBytes() int64 { return l.o.MaxBytes }

// MaxInFlight returns the maximum number of groups in flight.
func (l *Log) MaxInFlight() int { return *l.maxInFlight.Load() }

// SetMaxInFlight sets the maximum number of groups in flight (Options.MaxInFlight), clamped to the valid range.
func (l *Log) SetMaxInFlight(groups int) {
	groups = min(max(groups, 1), maxInFlightLimit)
	l.maxInFlight.Store(&groups)
}

// Pressure describes the size of the log, for backpressure.
type Pressure struct {
	// Written is the number of bytes written since Open, with padding.
	Written int64
	// Bytes is the total size of the files from the oldest unfreed one to the tail. Limit is Options.MaxBytes, or
	// more while keyed records take over a quarter of that.
	Bytes, Limit int64
	// Usable is Bytes plus the sizes of the prepared next file and the spares. A freed file does not count until it has
	// become a spare. FileSize is Options.FileSize.
	Usable, FileSize int64
	// Full is Bytes >= Limit. Callers should delay new work until checkpoints have freed files. The log still accepts
	// appends.
	Full bool
	// Oldest lists, in ascending order, the shards with live entries in the oldest file. They should checkpoint first.
	// It is empty if the oldest file is the tail.
	Oldest []uint64
	// expiredBelow is erasure.expiredBelow while the log has such a file, and otherwise 0.
	expiredBelow uint64
}

// Pressure returns the size of the log and the shards that pin its oldest file.
func (l *Log) Pressure() Pressure {
	p := *l.pressure.Load()
	p.Written, p.Usable, p.FileSize = l.writtenBytes.Load(), l.usableBytes.Load(), l.o.FileSize
	return p
}

// Growth estimates the additional disk space that the log needs to reach Limit or to append the given number of bytes,
// whichever takes more. It allows for unused space at the ends of files and for the next file, which is created in
// advance, and it assumes that spares are used first.
func (p Pressure) Growth(bytes int64) int64 {
	peak := max(p.Limit, p.Bytes+p.FileSize+bytes+bytes/4)
	return max(peak+p.FileSize-p.Usable, 0)
}

// WriteLatencies returns the histogram of the latencies of group writes, in nanoseconds.
func (l *Log) WriteLatencies() host.HistogramCounts { return l.writeLatencies.Load() }

// GroupSizes returns the histogram of group sizes in bytes, including padding.
func (l *Log) GroupSizes() host.HistogramCounts { return l.groupSizes.Load() }

// AppendsPerGroup returns the histogram of the number of appends per group.
func (l *Log) AppendsPerGroup() host.HistogramCounts { return l.appendsPerGroup.Load() }

// Failed returns a future that is set when the log can no longer be written; the node must then stop. Watching
// Append.Done is not enough, because writing a mark or managing files can fail while no append is pending.
func (l *Log) Failed() *host.Future[error] { return l.failure }

// Close writes the appends already submitted and a final mark, and closes the files before it returns. Later appends
// are rejected. If the log has failed, Close returns that error.
func (l *Log) Close() error {
	l.stopping.Add(1)
	l.appends.Close()
	return l.ended.Get()
}

package store

import (
	"cmp"
	"errors"
	"fmt"
	"sort"
	"time"

	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/wal"
)

const (
	spaceEvery  = time.Second
	defaultHigh = 1 << 30
	defaultLow  = 512 << 20
)

// spareShare limits the files of deleted segments that are kept for reuse to (free - 2*highMark) / spareShare bytes.
const spareShare = 16

// minSpaceInterval is the minimum time between two checks of the free space.
const minSpaceInterval = 20 * time.Millisecond

// spaceMonitor measures the free disk space, and publishes which writes it allows.
type spaceMonitor struct {
	*tasks
	o          *Options
	wal        *wal.Log
	partitions *partition.Shared
	numbers    *shard.Metrics
	// current is which kinds of writes are allowed. allowance is how many bytes may be appended before the next check.
	current   *host.Snapshot[shard.Space]
	allowance *shard.Allowance
	// usage is the last measurement.
	usage *host.Snapshot[host.Usage]
	// data is which kinds of writes the data volume alone allows.
	data    *host.Snapshot[shard.Space]
	reserve reserveFile
	inodes  *inodeMonitor
	// walVolume is nil unless the WAL has a volume of its own.
	walVolume *walVolume
	// changed is called when the node starts or stops rejecting produce requests for lack of space.
	changed func(full bool)
	// holding is set if retention may have kept records for a table. nextRelease belongs to the task monitorSpace.
	holding     *host.Snapshot[bool]
	nextRelease host.Instant
}

func newSpaceMonitor(t *tasks, o *Options, numbers *shard.Metrics) *spaceMonitor {
	s := &spaceMonitor{
		tasks: t, o: o, numbers: numbers, changed: func(bool) {}, usage: host.NewSnapshot(t.host.Tasks, &host.Usage{}),
		current:   host.NewSnapshot(t.host.Tasks, &shard.Space{Produce: true, Coordinate: true, Grow: true}),
		allowance: shard.NewAllowance(t.host.Tasks), reserve: reserveFile{t.host.Disk, reserveName, host.NewCounter(t.host.Tasks)},
	}
	s.data = host.NewSnapshot(t.host.Tasks, s.current.Peek())
	s.inodes = newInodeMonitor(t.host.Tasks)
	s.holding = host.NewSnapshot(t.host.Tasks, new(bool))
	if walOnOwnVolume(t.host) {
		s.walVolume = &walVolume{
			reserve: reserveFile{t.host.WAL.Disk, walReserveName, host.NewCounter(t.host.Tasks)},
			usage:   host.NewSnapshot(t.host.Tasks, &host.Usage{}), full: host.NewSnapshot(t.host.Tasks, new(bool)),
		}
	}
	return s
}

// monitorSpace is the task that checks the free space: every spaceEvery, and when the allowance for appends is used up.
func (s *Set) monitorSpace(w host.Waiter) {
	for !s.stoppedOrFailed() {
		s.space.keepReserve()
		s.space.check()
		s.releaseHolds()
		if s.leadership != nil && !s.Space().Produce {
			s.leadership.transferOffFullDisk()
		}
		w.WaitUntil(s.host.Clock.Now().Add(spaceEvery))
		if !s.stoppedOrFailed() {
			s.host.Clock.Sleep(minSpaceInterval)
		}
	}
}

// check measures the free space and updates which writes are allowed. Applying a committed entry must never hit a full
// disk, so the space that accepted but unwritten data will need counts as used.
func (s *spaceMonitor) check() {
	left, before := s.allowance.Left(), s.reservedSpace()
	temporary := s.partitions.CompactionUsage().Temporary()
	usage, err := s.measureData()
	if err != nil {
		s.fail(err)
		return
	}
	s.usage.Store(&usage)
	// Writes continue during the measurement, so take the larger of the reservations before and after it.
	after := s.reservedSpace()
	reserved := s.reserve.bytes.Load()
	free := func(more int64) int64 { return usage.Free + reserved - max(before.with(more), after.with(more)) }
	// Compaction borrows the space between the two marks, so that its temporary files stop no producer.
	temporary = max(temporary, s.partitions.CompactionUsage().Temporary())
	high, low := highMark(usage.Total, s.o.ReserveHigh), lowMark(usage.Total, s.o.ReserveLow)
	produceMark := high - min(temporary, max(high-low, 0))
	data := decideSpace(free(0), usage.Total, produceMark, low)
	data.Coordinate = data.Grow ||
		(!before.configured && usage.Free-max(before.segments(), after.segments()) >= minInternalSpace(usage.Total))
	s.partitions.AllowSpares(max(free(0)-2*high, 0) / spareShare)
	log, admissible, err := s.checkWALVolume()
	if err != nil {
		s.fail(err)
		return
	}
	inodes := allowedByBoth(s.inodes.data.Peek().allowed, s.inodes.wal.Peek().allowed)
	if !inodes.Produce {
		admissible = -1 // this also stops the copies from other replicas
	}
	s.allowance.Set(min(maxAdmissible(free, produceMark), admissible), left)
	current := allowedByBoth(allowedByBoth(data, log), inodes)
	current.WALFull, current.InodesFull = !log.Produce, !inodes.Produce
	s.publish(current)
	if data != *s.data.Peek() {
		s.data.Store(&data)
		s.logChange(data, usage.Free>>20)
	}
}

func allowedByBoth(a, b shard.Space) shard.Space {
	return shard.Space{Produce: a.Produce && b.Produce, Coordinate: a.Coordinate && b.Coordinate, Grow: a.Grow && b.Grow}
}

// errUsage describes a failed query of the free space. That query is also how a node notices a changed directory.
func errUsage(directory string, err error) error {
	if err == nil || errors.Is(err, host.ErrDirectoryChanged) {
		return err
	}
	return fmt.Errorf("get free space of the %s: %w", directory, err)
}

func (s *spaceMonitor) publish(current shard.Space) {
	previous := *s.current.Load()
	if current == previous {
		return
	}
	s.current.Store(&current)
	if current.Produce != previous.Produce {
		s.changed(!current.Produce)
	}
}

// logChange reports what the data volume allows now.
func (s *spaceMonitor) logChange(current shard.Space, mebibytes int64) {
	switch {
	case !current.Coordinate:
		s.host.Log.Error("the disk is full: rejecting produce requests, offset commits and the creation of topics; "+
			"delete topics or records, shorten retention, or enlarge the disk", "free MiB", mebibytes)
	case !current.Grow:
		s.host.Log.Error("the disk is nearly full: rejecting produce requests and the creation of topics and partitions; "+
			"delete topics or records, shorten retention, or enlarge the disk", "free MiB", mebibytes)
	case !current.Produce:
		s.host.Log.Error("the disk is nearly full: rejecting produce requests; "+
			"delete topics or records, shorten retention, or enlarge the disk", "free MiB", mebibytes)
	default:
		s.host.Log.Info("disk space recovered; accepting writes", "free MiB", mebibytes)
	}
}

// compactionRoom returns how many bytes compaction may write now: all but the low mark. Once produce requests are
// rejected, internal topics may use more, because they go on growing. Any task may call it.
func (s *spaceMonitor) compactionRoom(internal bool) int64 {
	reserved, pending := s.reservedSpace(), s.partitions.PendingFiles()
	usage, err := s.host.Disk.Usage()
	if err != nil {
		return 0 // check reports the error
	}
	if !decideInodes(usage, pending, maxDataInodeReserve).mayCompact(internal) {
		return 0
	}
	room := usage.Free + s.reserve.bytes.Load() - reserved.with(0) - lowMark(usage.Total, s.o.ReserveLow)
	if room < 2*highMark(usage.Total, s.o.ReserveHigh) {
		s.allowance.Waiter().Wake() // appends must not count on the space that compaction is using
	}
	if internal && !reserved.configured && !s.current.Load().Produce {
		room = max(room, usage.Free-reserved.segments()-2*minInternalSpace(usage.Total))
	}
	return room
}

// reservedSpace is the free space that accepted writes will use: records queued for segments, entries in flight to the
// WAL and then to segments, and the growth of the WAL. If Options.ReserveHigh is configured, that margin must cover
// these, and they are not counted.
type reservedSpace struct {
	queued, inflight int64
	log              wal.Pressure
	configured       bool
	// walApart is set if the WAL grows on a volume of its own.
	walApart bool
}

func (s *spaceMonitor) reservedSpace() reservedSpace {
	p := reservedSpace{configured: s.o.ReserveHigh != 0, inflight: max(s.numbers.InflightBytes.Load(), 0), log: s.wal.Pressure()}
	m := s.partitions.Memory()
	p.queued, p.walApart = m.Queued+m.Tails, s.walVolume != nil
	return p
}

// with returns the bytes that would be reserved after accepting more additional bytes.
func (p reservedSpace) with(more int64) int64 {
	if p.configured {
		return more
	}
	inflight := p.inflight + more
	if p.walApart {
		return p.queued + inflight
	}
	return p.queued + inflight + p.log.Growth(inflight)
}

// segments returns the accepted bytes that have yet to be written to segments.
func (p reservedSpace) segments() int64 { return p.queued + p.inflight }

// minInternalSpace returns the free space that writes to internal topics require. It can be small because, on a nearly
// full disk, the WAL uses small files and frequent checkpoints free them.
func minInternalSpace(total int64) int64 { return min(32<<20, total/64) }

// maxAdmissible returns the largest n with free(n) >= high: how many more bytes can be accepted. It is negative if
// free(0) < high.
func maxAdmissible(free func(more int64) int64, high int64) int64 {
	spare := free(0) - high
	if spare <= 0 {
		return spare
	}
	return int64(sort.Search(int(spare), func(n int) bool { return free(int64(n)+1) < high }))
}

// decideSpace compares the free space with the thresholds for produce requests (high) and new partitions (low). A zero
// threshold means the default for the disk's size.
func decideSpace(free, total, high, low int64) shard.Space {
	return shard.Space{Produce: free >= highMark(total, high), Grow: free >= lowMark(total, low)}
}

func lowMark(total, low int64) int64 {
	if low == 0 {
		return min(defaultLow, total/20)
	}
	return low
}

func highMark(total, high int64) int64 {
	if high == 0 {
		return min(defaultHigh, total/10)
	}
	return high
}

// On a small disk the WAL is limited to 1/logShare of the disk, divided into logFiles files.
const (
	logShare = 8
	logFiles = 8
	// ownVolumeLogShare replaces logShare and grownLogShare on a volume that only the WAL uses.
	ownVolumeLogShare = 3
	// minLogFileBytes is the minimum size of a WAL file.
	minLogFileBytes = 1 << 20
	// defaultGroupBytes is the default of wal.Options.GroupBytes, the size limit of one WAL write.
	defaultGroupBytes = 4 << 20
)

// fitLog scales the WAL's size limits down for a small disk, unless they are configured.
func fitLog(h host.Host, o wal.Options) (wal.Options, error) {
	if o.MaxBytes != 0 || o.FileSize != 0 {
		return o, nil
	}
	usage, err := walDisk(h).Usage()
	if err != nil {
		return o, fmt.Errorf("get the file system size of the WAL directory: %w", err)
	}
	limit := usage.Total / logShare
	if walOnOwnVolume(h) {
		limit = usage.Total / ownVolumeLogShare
	}
	if limit >= defaultLogBytes {
		return o, nil
	}
	o.FileSize = max(limit/logFiles&^(host.Align-1), minLogFileBytes)
	o.MaxBytes = max(limit, 4*o.FileSize)
	if o.FileSize/4 < cmp.Or(int64(o.GroupBytes), defaultGroupBytes) {
		// Shrink the write groups too, or one might need an oversized file of its own.
		o.GroupBytes = int(o.FileSize / 4)
	}
	return o, nil
}

// fullDisk is the event that the local disk has become nearly full, or has space again.
type fullDisk struct{ full bool }

func (e fullDisk) handle(c *cluster) {
	c.full = e.full
	c.announce(c.localAnnouncements())
}

// setPeerFull informs all shards whether a node's disk is nearly full.
func (c *cluster) setPeerFull(node int32, full bool) {
	for _, s := range c.set.shards.Load().All {
		s.SetFull(node, full)
	}
}

package diskspace

import (
	"errors"
	"fmt"
	"sort"
	"time"

	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/wal"
)

const (
	// CheckEvery is the longest time between two checks.
	CheckEvery  = time.Second
	defaultHigh = 1 << 30
	defaultLow  = 512 << 20
	// maxMoveHeadroom stays below the 10 GiB that the balancer leaves free, so that its plans can finish.
	maxMoveHeadroom = 4 << 30
)

// spareShare limits the files of deleted segments that are kept for reuse to (free - 2*HighMark) / spareShare bytes.
const spareShare = 16

// Options configure a Monitor.
type Options struct {
	// DataDir names the data directory in messages.
	DataDir string
	// ReserveHigh is the free space that produce requests need, and ReserveLow the one that new partitions need. Zero
	// means the default for the disk's size.
	ReserveHigh, ReserveLow int64
	// Fail stops the node after a measurement has failed.
	Fail func(error)
}

// Monitor measures the free disk space, and publishes which writes it allows.
type Monitor struct {
	host host.Host
	o    Options
	wal  *wal.Log
	// Partitions is set by Attach.
	Partitions *partition.Shared
	numbers    *shard.Metrics
	// Current is which kinds of writes are allowed. Allowance is how many bytes may be appended before the next check.
	Current   *host.Snapshot[shard.Space]
	Allowance *shard.Allowance
	// Moves is the part of Allowance that the copies of reassignments may take; see MoveHeadroom.
	Moves *shard.Allowance
	// Copying counts the bytes that copies have taken and may not have written yet, so that no check grants them again.
	Copying *host.Counter
	// Usage is the last measurement.
	Usage *host.Snapshot[host.Usage]
	// Data is which kinds of writes the data volume alone allows.
	Data    *host.Snapshot[shard.Space]
	reserve reserveFile
	inodes  *inodeMonitor
	// WALVolume is nil unless the WAL has a volume of its own.
	WALVolume *WALVolume
	// Changed is called when the node starts or stops rejecting produce requests for lack of space.
	Changed func(full bool)
}

// NewMonitor returns a monitor that allows all writes until its first check.
func NewMonitor(h host.Host, o Options, numbers *shard.Metrics) *Monitor {
	s := &Monitor{
		host: h, o: o, numbers: numbers, Changed: func(bool) {}, Usage: host.NewSnapshot(h.Tasks, &host.Usage{}),
		Current:   host.NewSnapshot(h.Tasks, &shard.Space{Produce: true, Coordinate: true, Grow: true}),
		Allowance: shard.NewAllowance(h.Tasks), reserve: reserveFile{h.Disk, datadir.ReserveName, host.NewCounter(h.Tasks)},
	}
	s.Moves, s.Copying = shard.NewAllowance(h.Tasks), host.NewCounter(h.Tasks)
	s.Data = host.NewSnapshot(h.Tasks, s.Current.Peek())
	s.inodes = newInodeMonitor(h.Tasks)
	if datadir.WALOnOwnVolume(h) {
		s.WALVolume = &WALVolume{
			reserve: reserveFile{h.WAL.Disk, datadir.WALReserveName, host.NewCounter(h.Tasks)},
			Usage:   host.NewSnapshot(h.Tasks, &host.Usage{}), Full: host.NewSnapshot(h.Tasks, new(bool)),
		}
	}
	return s
}

// Attach names the writers whose accepted data counts as used space. It must precede the first measurement.
func (s *Monitor) Attach(log *wal.Log, partitions *partition.Shared) {
	s.wal, s.Partitions = log, partitions
}

// Check measures the free space and updates which writes are allowed. Applying a committed entry must never hit a full
// disk, so the space that accepted but unwritten data will need counts as used.
func (s *Monitor) Check() {
	left, leftForMoves, before := s.Allowance.Left(), s.Moves.Left(), s.reservedSpace()
	temporary, copying := s.Partitions.CompactionUsage().Temporary(), s.Copying.Peek()
	usage, err := s.MeasureData()
	if err != nil {
		s.o.Fail(err)
		return
	}
	s.Usage.Store(&usage)
	// Writes continue during the measurement, so take the larger of the reservations before and after it.
	after := s.reservedSpace()
	reserved := s.reserve.bytes.Load()
	free := func(more int64) int64 { return usage.Free + reserved - max(before.with(more), after.with(more)) }
	// Compaction borrows the space between the two marks, so that its temporary files stop no producer.
	temporary = max(temporary, s.Partitions.CompactionUsage().Temporary())
	high, low := HighMark(usage.Total, s.o.ReserveHigh), lowMark(usage.Total, s.o.ReserveLow)
	produceMark := high - min(temporary, max(high-low, 0))
	data := decideSpace(free(0), usage.Total, produceMark, low)
	data.Coordinate = data.Grow ||
		(!before.configured && usage.Free-max(before.segments(), after.segments()) >= minInternalSpace(usage.Total))
	s.Partitions.AllowSpares(max(free(0)-2*high, 0) / spareShare)
	log, admissible, err := s.checkWALVolume()
	if err != nil {
		s.o.Fail(err)
		return
	}
	inodes := allowedByBoth(s.inodes.data.Peek().Allowed, s.inodes.wal.Peek().Allowed)
	if !inodes.Produce {
		admissible = -1 // this also stops the copies from other replicas
	}
	s.Allowance.Set(min(maxAdmissible(free, produceMark), admissible), left)
	s.Moves.Set(free(0)-copying-high-MoveHeadroom(usage.Total), leftForMoves)
	current := allowedByBoth(allowedByBoth(data, log), inodes)
	current.WALFull, current.InodesFull = !log.Produce, !inodes.Produce
	s.publish(current)
	if data != *s.Data.Peek() {
		s.Data.Store(&data)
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

func (s *Monitor) publish(current shard.Space) {
	previous := *s.Current.Load()
	if current == previous {
		return
	}
	s.Current.Store(&current)
	if current.Produce != previous.Produce {
		s.Changed(!current.Produce)
	}
}

// logChange reports what the data volume allows now.
func (s *Monitor) logChange(current shard.Space, mebibytes int64) {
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

// CompactionRoom returns how many bytes compaction may write now: all but the low mark. Once produce requests are
// rejected, internal topics may use more, because they go on growing. Any task may call it.
func (s *Monitor) CompactionRoom(internal bool) int64 {
	reserved, pending := s.reservedSpace(), s.Partitions.PendingFiles()
	usage, err := s.host.Disk.Usage()
	if err != nil {
		return 0 // check reports the error
	}
	if !decideInodes(usage, pending, maxDataInodeReserve).MayCompact(internal) {
		return 0
	}
	room := usage.Free + s.reserve.bytes.Load() - reserved.with(0) - lowMark(usage.Total, s.o.ReserveLow)
	if room < 2*HighMark(usage.Total, s.o.ReserveHigh) {
		s.Allowance.Waiter().Wake() // appends must not count on the space that compaction is using
	}
	if internal && !reserved.configured && !s.Current.Load().Produce {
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

func (s *Monitor) reservedSpace() reservedSpace {
	p := reservedSpace{configured: s.o.ReserveHigh != 0, inflight: max(s.numbers.InflightBytes.Load(), 0), log: s.wal.Pressure()}
	m := s.Partitions.Memory()
	p.queued, p.walApart = m.Queued+m.Tails, s.WALVolume != nil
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
	return shard.Space{Produce: free >= HighMark(total, high), Grow: free >= lowMark(total, low)}
}

func lowMark(total, low int64) int64 {
	if low == 0 {
		return min(defaultLow, total/20)
	}
	return low
}

// HighMark returns the free space that produce requests need: high, or the default for a disk of total bytes.
func HighMark(total, high int64) int64 {
	if high == 0 {
		return min(defaultHigh, total/10)
	}
	return high
}

// MoveHeadroom returns the free space above the high mark that reassignments leave to producers.
func MoveHeadroom(total int64) int64 { return min(maxMoveHeadroom, total/20) }

// Headroom returns by how much the free space exceeded the high mark at the last check, and the headroom below which
// the disk counts as low: that is twice the high mark, or a tenth of the disk if that is more.
func (s *Monitor) Headroom() (bytes, low int64) {
	total := s.Usage.Load().Total
	high := HighMark(total, s.o.ReserveHigh)
	return s.Moves.Left() + MoveHeadroom(total), max(high, total/10-high)
}

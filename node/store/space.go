package store

import (
	"cmp"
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

// spareShare is which part of the free space files of deleted segments may keep for new ones, beyond twice what must be free for
// produces.
const spareShare = 16

// leastLook is the time between two looks that were asked for.
const leastLook = 20 * time.Millisecond

// space watches the free space of the disk, and says what it allows.
type space struct {
	*tasks
	o          *Options
	wal        *wal.Log
	partitions *partition.Shared
	numbers    *shard.Numbers
	// now is what the free space allows, allowance how much may be appended until the next look.
	now       *host.Snapshot[shard.Space]
	allowance *shard.Allowance
	// reserved is the size of the reserve for a start on a full disk.
	reserved *host.Counter
	// changed is told when produces are refused, or admitted again.
	changed func(full bool)
}

func newSpace(t *tasks, o *Options, numbers *shard.Numbers) *space {
	return &space{
		tasks: t, o: o, numbers: numbers, changed: func(bool) {},
		now:       host.NewSnapshot(t.host.Tasks, &shard.Space{Produce: true, Coordinate: true, Grow: true}),
		allowance: shard.NewAllowance(t.host.Tasks), reserved: host.NewCounter(t.host.Tasks),
	}
}

// tendSpace is the task that looks at the free space: now and then, and when the allowance is used up.
func (s *Set) tendSpace(w host.Waiter) {
	for !s.over() {
		s.space.keepReserve()
		s.space.look()
		if s.leadership != nil && !s.Space().Produce {
			s.leadership.moveAway()
		}
		w.WaitUntil(s.host.Clock.Now().Add(spaceEvery))
		if !s.over() {
			s.host.Clock.Sleep(leastLook)
		}
	}
}

// look looks at the free space. Apply must never meet a full disk, so what is admitted stops early: the reserve covers
// what was admitted and is not on the disk yet, and what the write-ahead log, segments and indexes take besides.
func (s *space) look() {
	left, before := s.allowance.Left(), s.pledges()
	usage, err := s.host.Disk.Usage()
	if err != nil {
		s.fail(fmt.Errorf("get free space of the data directory: %w", err))
		return
	}
	after := s.pledges() // what came to the disk meanwhile is in one of them, whether the free space is without it or not
	reserved := s.reserved.Load()
	free := func(more int64) int64 { return usage.Free + reserved - max(before.with(more), after.with(more)) }
	was := *s.now.Load()
	is := decideSpace(free(0), usage.Total, s.o.ReserveHigh, s.o.ReserveLow)
	is.Coordinate = is.Grow || !before.given && usage.Free-max(before.segments(), after.segments()) >= minInternalSpace(usage.Total)
	s.partitions.AllowSpares(max(free(0)-2*highMark(usage.Total, s.o.ReserveHigh), 0) / spareShare)
	s.allowance.Set(mostMore(free, highMark(usage.Total, s.o.ReserveHigh)), left)
	if is == was {
		return
	}
	s.now.Store(&is)
	if is.Produce != was.Produce {
		s.changed(!is.Produce)
	}
	mebibytes := usage.Free >> 20
	switch {
	case !is.Coordinate:
		s.host.Log.Error("the disk is full: rejecting produce requests, offset commits and the creation of topics; delete topics or records, shorten retention, or enlarge the disk", "free MiB", mebibytes)
	case !is.Grow:
		s.host.Log.Error("the disk is nearly full: rejecting produce requests and the creation of topics and partitions; delete topics or records, shorten retention, or enlarge the disk", "free MiB", mebibytes)
	case !is.Produce:
		s.host.Log.Error("the disk is nearly full: rejecting produce requests; delete topics or records, shorten retention, or enlarge the disk", "free MiB", mebibytes)
	default:
		s.host.Log.Info("disk space recovered; accepting writes", "free MiB", mebibytes)
	}
}

// pledges is the free space that is spoken for: records on their way into segments, entries on their way into the
// write-ahead log and then into segments, and what the log may grow by. A reserve that was given covers that itself.
type pledges struct {
	queued, flying int64
	log            wal.Pressure
	given          bool
}

func (s *space) pledges() pledges {
	p := pledges{given: s.o.ReserveHigh != 0, flying: max(s.numbers.Flying.Load(), 0), log: s.wal.Pressure()}
	m := s.partitions.Memory()
	p.queued = m.Queued + m.Tails
	return p
}

// with is what is promised once so many bytes more are admitted.
func (p pledges) with(more int64) int64 {
	if p.given {
		return more
	}
	flying := p.flying + more
	return p.queued + flying + p.log.Growth(flying)
}

// segments is what is on its way into segments.
func (p pledges) segments() int64 { return p.queued + p.flying }

// minInternalSpace is how much must be free for internal topics to grow. The write-ahead log makes its files small then, and
// checkpoints free them.
func minInternalSpace(total int64) int64 { return min(32<<20, total/64) }

// mostMore is how many bytes more can be admitted so that at least high stay free; it is negative when too little is.
func mostMore(free func(more int64) int64, high int64) int64 {
	spare := free(0) - high
	if spare <= 0 {
		return spare
	}
	return int64(sort.Search(int(spare), func(n int) bool { return free(int64(n)+1) < high }))
}

// decideSpace applies the marks; zero marks are the defaults for the size of the disk.
func decideSpace(free, total, high, low int64) shard.Space {
	if low == 0 {
		low = min(defaultLow, total/20)
	}
	return shard.Space{Produce: free >= highMark(total, high), Grow: free >= low}
}

func highMark(total, high int64) int64 {
	if high == 0 {
		return min(defaultHigh, total/10)
	}
	return high
}

// Of a small disk the write-ahead log takes no more than one part in logShare, in files of one part in logFiles of that.
const (
	logShare = 8
	logFiles = 8
	// leastFile is the size of its files on a very small one.
	leastFile = 1 << 20
	// wholeGroup is what the write-ahead log writes at once when its files are large.
	wholeGroup = 4 << 20
)

// fitLog makes a write-ahead log whose size nobody has chosen fit the disk.
func fitLog(disk host.Disk, o wal.Options) (wal.Options, error) {
	if o.MaxBytes != 0 || o.FileSize != 0 {
		return o, nil
	}
	usage, err := disk.Usage()
	if err != nil {
		return o, fmt.Errorf("get the file system size of the data directory: %w", err)
	}
	most := usage.Total / logShare
	if most >= 1<<30 { // its own default
		return o, nil
	}
	o.FileSize = max(most/logFiles&^(host.Align-1), leastFile)
	o.MaxBytes = max(most, 4*o.FileSize)
	if o.FileSize/4 < cmp.Or(int64(o.GroupBytes), wholeGroup) { // else a group may need a file of its own, larger than the others
		o.GroupBytes = int(o.FileSize / 4)
	}
	return o, nil
}

// fullDisk says that this node's disk is nearly full, or has space again.
type fullDisk struct{ full bool }

func (e fullDisk) handle(c *cluster) {
	c.full = e.full
	c.announce(c.own())
}

// setPeerFull informs all shards whether a node's disk is nearly full.
func (c *cluster) setPeerFull(node int32, full bool) {
	for _, s := range c.set.shards.Load().All {
		s.SetFull(node, full)
	}
}

package store

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/shard"
	"millrace/partition"
)

const (
	mostFillers = 2
	// fillCall is how long a call for a piece may take, fillBytes how large a piece is.
	fillCall  = 3 * time.Second
	fillBytes = 1 << 20
	// fillAgain and fillRarely bound the time until the next attempt at what could not be filled; fillSoon is when it is
	// looked whether a checkpoint has made a partition whole.
	fillAgain  = 200 * time.Millisecond
	fillRarely = 10 * time.Second
	fillSoon   = 100 * time.Millisecond
	// fillFull is after how long it is looked whether a disk that was nearly full has space.
	fillFull = time.Second
)

// errRefused says that a piece does not fit what is here: the log start has passed it, or its batches overlap others.
var errRefused = errors.New("the fetched data does not fit the local log")

// fillOrder asks for a partition to be made whole.
type fillOrder struct {
	shard *shard.Shard
	id    partition.ID
}

// fillKey tells the partitions of a node apart: one that moves may be in two shards.
type fillKey struct {
	shard uint64
	id    partition.ID
}

func (o fillOrder) key() fillKey { return fillKey{o.shard.ID(), o.id} }

// fillJob is an incomplete partition under repair.
type fillJob struct {
	fillOrder
	due   host.Instant
	delay time.Duration
	// source is where the next attempt begins among the other members.
	source int
	// salvaged are the damaged files that were searched for what is sound in them.
	salvaged map[[2]int64]bool
	// unsearched says that one of them could not be searched to its end.
	unsearched bool
	// told says that the log has a line about it being stuck.
	told bool
}

// filler is a task that repairs incomplete partitions, one at a time.
type filler struct {
	set    *Set
	waiter host.Waiter // woken by orders
	orders *host.Queue[fillOrder]
	jobs   []*fillJob
	known  map[fillKey]*fillJob
	// paced is when the filler last went on after a pause for its rate.
	paced host.Instant
	// filling is the file that is coming.
	filling *host.Snapshot[filling]
}

// fillers are all fillers of a node. Each partition has one of them.
type fillers []*filler

func newFillers(s *Set) fillers {
	var all fillers
	for range mostFillers {
		w := s.host.Tasks.NewWaiter()
		all = append(all, &filler{set: s, waiter: w, orders: host.NewQueue[fillOrder](s.host.Tasks, 1, w), known: map[fillKey]*fillJob{},
			filling: host.NewSnapshot(s.host.Tasks, &filling{})})
	}
	return all
}

// fill asks for a partition to be made whole. Any task may call it.
func (f fillers) fill(shard *shard.Shard, id partition.ID) {
	f[id.Hash()%uint64(len(f))].orders.Post(fillOrder{shard, id})
}

// run is the task. Its waiter is woken by orders and when the set stops.
func (f *filler) run(w host.Waiter) {
	var orders []fillOrder
	for !f.set.stopped() {
		w.WaitUntil(f.next())
		orders, _ = f.orders.Drain(orders[:0])
		for _, o := range orders {
			f.take(o)
		}
		clear(orders)
		now, ripe := f.set.host.Clock.Now(), false
		for _, j := range slices.Clone(f.jobs) {
			if j.due <= now && !f.set.stopped() {
				ripe = f.attempt(j) || ripe
			}
		}
		switch {
		case ripe && crowded(f.set.Catalog()):
			f.set.checkpointer.shortly()
		case ripe:
			f.set.checkpointer.soon()
		}
	}
}

// next is when the next job is due.
func (f *filler) next() host.Instant {
	next := host.Never
	for _, j := range f.jobs {
		next = min(next, j.due)
	}
	return next
}

func (f *filler) take(o fillOrder) {
	j := f.known[o.key()]
	if j == nil {
		j = &fillJob{salvaged: map[[2]int64]bool{}}
		f.known[o.key()] = j
		f.jobs = append(f.jobs, j)
	}
	j.fillOrder, j.due, j.delay = o, f.set.host.Clock.Now(), fillAgain
}

func (f *filler) forget(j *fillJob) {
	delete(f.known, j.key())
	f.jobs = slices.DeleteFunc(f.jobs, func(o *fillJob) bool { return o == j })
}

// attempt works on one partition. true says that all it lacks was brought, and counts with the next checkpoint.
func (f *filler) attempt(j *fillJob) bool {
	l, ok := f.ask(j)
	if !ok || l.Log == nil || l.Whole {
		l.Release() // the log start may have passed what is damaged
		f.forget(j)
		return false
	}
	defer l.Release() // of these, whatever is asked again
	if !f.set.Space().Produce {
		j.due = f.set.host.Clock.Now().Add(fillFull)
		return false
	}
	err := f.salvage(j, l)
	if l, ok = f.again(j, l); !ok {
		return false
	}
	for _, hole := range l.Wanted {
		if err != nil {
			break
		}
		err = f.pullHole(j, l.Log, hole)
	}
	if err != nil && !f.set.stopped() && (f.passes(j) || j.delay > discardAfter && f.set.lossAccepted(j.shard, j.id)) {
		err = f.discardMissing(j, l)
	}
	now := f.set.host.Clock.Now()
	if err == nil {
		j.due, j.delay, j.told = now.Add(fillSoon), fillAgain, false
		if crowded(f.set.Catalog()) {
			j.due = j.due.Add(gatherFor)
		}
		return true
	}
	if !j.told {
		j.told = true
		f.logStalled(j, l, err)
	}
	j.due = now.Add(j.delay)
	j.delay = min(2*j.delay, fillRarely)
	return false
}

// ask asks the shard what the partition lacks; false when it has stopped.
func (f *filler) ask(j *fillJob) (shard.Lack, bool) {
	answer, ok := j.shard.Lacks(j.id)
	if !ok {
		return shard.Lack{}, false
	}
	return await(f.set.tasks, answer)
}

// again asks once more after damaged files were salvaged.
func (f *filler) again(j *fillJob, l shard.Lack) (shard.Lack, bool) {
	if len(l.Damaged) == 0 {
		return l, true
	}
	l, ok := f.ask(j)
	l.Release()
	if !ok || l.Log == nil {
		f.forget(j)
		return l, false
	}
	return l, true
}

// logStalled logs why a partition cannot be repaired, and the remedy.
func (f *filler) logStalled(j *fillJob, l shard.Lack, err error) {
	lives := f.lives(j)
	if !lives && len(f.sources(j)) == 0 {
		return // it goes elsewhere by now
	}
	if !lives || len(j.shard.Members()) > 1 {
		f.set.host.Log.Warn("partition is missing records and cannot be repaired yet; retrying", "partition", j.id, "missing", l.Wanted, "reason", err)
		return
	}
	if topic := f.coordinated(j); topic != "" {
		f.set.host.Log.Error("coordinator is blocked by corrupt or missing records that have no other replica: "+
			"restore the segment file from a backup and restart, or start once with --past-damage to discard them; then "+afterLoss,
			"topic", topic, "partition", j.id.Index, "missing", l.Wanted)
		return
	}
	f.set.host.Log.Error("partition has corrupt or missing records and no other replica: "+
		"restore the segment file from a backup and restart, or discard them by deleting the records up to the end of the gap (kafka-delete-records)",
		"partition", j.id, "missing", l.Wanted)
}

// salvage copies what is sound in damaged files.
func (f *filler) salvage(j *fillJob, l shard.Lack) error {
	for _, d := range l.Damaged {
		info := d.Info()
		file := [2]int64{info.Base, info.Generation}
		if j.salvaged[file] {
			continue
		}
		f.set.host.Log.Warn("salvaging valid batches from a corrupt segment", "file", d.Name(), "from", info.Base, "to", info.End)
		err := d.Salvage(l.Wanted, func(bytes int) bool { return f.pace(j.id, -1, bytes) }, func(fill *partition.Fill) error {
			_, err := f.hand(j, fill) // one that is not wanted does no harm
			return err
		})
		if err != nil && !f.set.stopped() {
			f.set.host.Log.Warn("salvage of a corrupt segment is incomplete", "file", d.Name(), "error", err)
			j.unsearched = true
		}
		j.salvaged[file] = true
	}
	return nil
}

// hand gives a finished fill to the shard, and says whether it was wanted.
func (f *filler) hand(j *fillJob, fill *partition.Fill) (taken bool, err error) {
	answer, ok := j.shard.TakeFill(j.id, fill)
	if !ok {
		fill.Abandon()
		return false, errStopped
	}
	taken, ok = await(f.set.tasks, answer)
	if !ok {
		return false, f.set.reason()
	}
	return taken, nil
}

// pullHole fills a hole from the other members, beginning with the one that served last.
func (f *filler) pullHole(j *fillJob, log *partition.Log, hole partition.OffsetRange) error {
	others := f.sources(j)
	if len(others) == 0 {
		return errors.New("there is no other replica")
	}
	var last error
	for range others {
		from := others[j.source%len(others)]
		at, err := f.pullFrom(j, log, hole, from)
		if err == nil {
			return nil
		}
		last = fmt.Errorf("node %d: %w", from.node, err)
		hole.Start = at
		j.source++
	}
	return last
}

// pullFrom fills a hole from one node, file by file, and returns up to where it came.
func (f *filler) pullFrom(j *fillJob, log *partition.Log, hole partition.OffsetRange, from fillSource) (int64, error) {
	if t := from.truncation; t != nil && hole.End > t.End {
		at, err := f.pullFrom(j, log, partition.OffsetRange{Start: hole.Start, End: t.End}, from)
		return at, cmp.Or(err, errors.New("its later records were truncated"))
	}
	files := listing{ask: func() ([]partition.SegmentInfo, error) { return f.files(j, from) }}
	unripe := f.links(from)
	for hole.Start < hole.End {
		file, fresh, err := files.at(hole.Start)
		if err != nil {
			return hole.Start, err
		}
		if unripe && file.Bytes >= f.set.o.LinkBytes {
			unripe = false
			f.awaitLinkable(j, from, hole.End)
			files.forget()
			continue
		}
		next, err := f.pullFile(j, log, hole, from, file)
		if !fresh && errors.Is(err, partition.ErrChanged) {
			files.forget()
			continue
		}
		if next == hole.Start && err == nil {
			err = errors.New("no data received")
		}
		hole.Start = next
		if err != nil {
			return hole.Start, err
		}
	}
	return hole.Start, nil
}

// pullFile fills the front of a hole from one file of another node, and returns up to where it came. What came is kept
// when the connection breaks; nothing is when the file has changed meanwhile, so that a fill never mixes two files.
func (f *filler) pullFile(j *fillJob, log *partition.Log, hole partition.OffsetRange, from fillSource, file *partition.SegmentInfo) (int64, error) {
	fill := log.StartFill(hole)
	if f.links(from) {
		if linked, err := f.link(j, fill, from, file); linked || err != nil {
			return fill.Next(), err
		}
	}
	fill.Source(*file)
	f.filling.Store(&filling{j.key(), 0})
	defer f.filling.Store(&filling{})
	position := int64(-1)
	var failed error
	for more := true; more && position < file.Bytes && failed == nil; {
		position, more, failed = f.pullPiece(j, fill, from, file, position)
	}
	if failed == nil && !fill.Agrees(*file) {
		f.reportCorrupt(j, from, file)
		fill.Abandon()
		return hole.Start, fmt.Errorf("offset checksum mismatch in its segment %d: %w", file.Base, partition.ErrCorrupt)
	}
	if failed == nil && file.Sparse {
		failed = fill.Reach(file.End)
	}
	if errors.Is(failed, partition.ErrChanged) || f.set.stopped() {
		fill.Abandon()
		return hole.Start, failed
	}
	next := fill.Next()
	ok, err := fill.Finish()
	if err == nil && ok {
		// What is refused is no progress: it would be brought again and again, and nobody would hear of it.
		if ok, err = f.hand(j, fill); err == nil && !ok {
			err = errRefused
		}
	}
	if err != nil {
		return hole.Start, err
	}
	return next, failed
}

// files asks another node what it holds of a partition.
func (f *filler) files(j *fillJob, from fillSource) ([]partition.SegmentInfo, error) {
	w, at, kind := wanted{shard: from.shard, id: j.id, generation: int64(from.number)}, f.set.Level(), uint8(callFiles)
	switch {
	case from.number != 0:
		kind, at = callMoving, level.Four // that of moves, which the two directories may reach at different times
	case at >= level.Two:
		kind = callSegments
	}
	b, err := f.set.callAny(from.node, kind, w.encode(), f.set.host.Clock.Now().Add(fillCall))
	if err != nil {
		return nil, err
	}
	defer b.Release()
	answer, err := readFillAnswer(b.Bytes())
	if err != nil {
		return nil, err
	}
	return partition.DecodeSegments(answer, at)
}

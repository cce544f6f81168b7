package store

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/shard"
	"millrace/partition"
)

const (
	fillerCount = 2
	// fillTimeout limits one repair call.
	fillTimeout = 3 * time.Second
	// minFillBackoff and maxFillBackoff limit the exponential backoff after a failed repair. fillCheckpointPoll is how
	// often a repaired partition is checked until a checkpoint has made it complete.
	minFillBackoff     = 200 * time.Millisecond
	maxFillBackoff     = 10 * time.Second
	fillCheckpointPoll = 100 * time.Millisecond
	// fillSpacePoll is how often a repair that is paused by a nearly full disk checks for free space.
	fillSpacePoll = time.Second
)

// errRefused means that the shard rejected a fetched file: the log start has passed it, or it overlaps local batches.
var errRefused = errors.New("the fetched data does not fit the local log")

// errNearlyFull means that a repair has paused, because it would use the reserved disk space.
var errNearlyFull = errors.New("the disk is nearly full")

// fillRequest asks for the repair of a partition.
type fillRequest struct {
	shard *shard.Shard
	id    partition.ID
}

// fillKey identifies a local replica. It includes the shard, because a moving partition may be in two.
type fillKey struct {
	shard uint64
	id    partition.ID
}

func (o fillRequest) key() fillKey { return fillKey{o.shard.ID(), o.id} }

// fillJob is an incomplete partition under repair.
type fillJob struct {
	fillRequest
	due   host.Instant
	delay time.Duration
	// source is the index, modulo the number of sources, of the replica to try first.
	source int
	// salvaged holds the base offset and generation of the corrupt files whose valid batches were already extracted.
	salvaged map[[2]int64]bool
	// salvageIncomplete is set if a corrupt file could not be read to its end, so that it may hold more valid batches.
	salvageIncomplete bool
	// stallLogged is set once the failure of this repair has been logged.
	stallLogged bool
}

// filler is a task that repairs incomplete partitions, one at a time.
type filler struct {
	set      *Set
	waiter   host.Waiter // woken by requests
	requests *host.Queue[fillRequest]
	jobs     []*fillJob
	known    map[fillKey]*fillJob
	// received are the requests that are not jobs yet.
	received []fillRequest
	// yieldAt is when a throttled copy next lets other repairs run.
	yieldAt host.Instant
	// paced is when the last pause for the rate limit ended.
	paced host.Instant
	// progress publishes how much of the current file has been fetched.
	progress *host.Snapshot[fillProgress]
}

// fillers are the repair tasks of a node. A hash of the partition id selects one.
type fillers []*filler

func newFillers(s *Set) fillers {
	var all fillers
	for range fillerCount {
		w := s.host.Tasks.NewWaiter()
		all = append(all, &filler{
			set: s, waiter: w, requests: host.NewQueue[fillRequest](s.host.Tasks, 1, w),
			known:    map[fillKey]*fillJob{},
			progress: host.NewSnapshot(s.host.Tasks, &fillProgress{}),
		})
	}
	return all
}

// fill requests the repair of a partition. Any task may call it.
func (f fillers) fill(shard *shard.Shard, id partition.ID) {
	f[id.Hash()%uint64(len(f))].requests.Post(fillRequest{shard, id})
}

// attempt tries to repair one partition. It returns true if no hole is left, so that the next checkpoint makes the
// partition complete.
func (f *filler) attempt(j *fillJob) bool {
	l, ok := f.askMissing(j)
	if !ok || l.Log == nil || l.Whole {
		// A complete partition can still list corrupt files, if the log start has passed them.
		l.Release()
		f.remove(j)
		return false
	}
	defer l.Release() // releases this response's files, although l is reassigned below
	if !f.set.Space().Produce {
		j.due = f.set.host.Clock.Now().Add(fillSpacePoll)
		return false
	}
	err := f.salvage(j, l)
	if l, ok = f.refreshMissing(j, l); !ok {
		return false
	}
	for _, hole := range l.Wanted {
		if err != nil {
			break
		}
		err = f.pullHole(j, l.Log, hole)
	}
	stalled := err != nil && !errors.Is(err, errNearlyFull) && !f.set.stopped()
	if stalled && f.mayDiscard(j) {
		err = f.discardMissing(j, l)
	}
	now := f.set.host.Clock.Now()
	if err == nil {
		j.due, j.delay, j.stallLogged = now.Add(fillCheckpointPoll), minFillBackoff, false
		if hasManyMoves(f.set.Catalog()) {
			j.due = j.due.Add(coalesceInterval)
		}
		return true
	}
	if !j.stallLogged {
		j.stallLogged = true
		f.logStalled(j, l, err)
	}
	j.due = now.Add(j.delay)
	j.delay = min(2*j.delay, maxFillBackoff)
	return false
}

// askMissing returns the holes and corrupt files of the job's partition, or false if the shard has stopped.
func (f *filler) askMissing(j *fillJob) (shard.Lack, bool) {
	response, ok := j.shard.Lacks(j.id)
	if !ok {
		return shard.Lack{}, false
	}
	return await(f.set.tasks, response)
}

// refreshMissing returns the holes that remain after corrupt files were salvaged. If the partition is gone, it removes
// the job and returns false.
func (f *filler) refreshMissing(j *fillJob, l shard.Lack) (shard.Lack, bool) {
	if len(l.Damaged) == 0 {
		return l, true
	}
	l, ok := f.askMissing(j)
	l.Release()
	if !ok || l.Log == nil {
		f.remove(j)
		return l, false
	}
	return l, true
}

// logStalled logs why a partition cannot be repaired, and the remedy.
func (f *filler) logStalled(j *fillJob, l shard.Lack, err error) {
	owned := f.shardOwns(j)
	if !owned && len(f.sources(j)) == 0 {
		return // the move into this shard was cancelled or redirected
	}
	if !owned || len(j.shard.Members()) > 1 || errors.Is(err, errNearlyFull) {
		f.set.host.Log.Warn("partition is missing records and cannot be repaired yet; retrying",
			"partition", j.id, "missing", l.Wanted, "reason", err)
		return
	}
	if topic := f.internalTopic(j); topic != "" {
		f.set.host.Log.Error("coordinator is blocked by corrupt or missing records that have no other replica: "+
			"restore the segment file from a backup and restart, or start once with --past-damage to discard them; then "+afterLoss,
			"topic", topic, "partition", j.id.Index, "missing", l.Wanted)
		return
	}
	f.set.host.Log.Error("partition has corrupt or missing records and no other replica: "+
		"restore the segment file from a backup and restart, "+
		"or discard them by deleting the records up to the end of the gap (kafka-delete-records)",
		"partition", j.id, "missing", l.Wanted)
}

// salvage copies the valid batches of corrupt files into new files. Each file is tried once, unless the disk fills up.
func (f *filler) salvage(j *fillJob, l shard.Lack) error {
	for _, d := range l.Damaged {
		info := d.Info()
		file := [2]int64{info.Base, info.Generation}
		if j.salvaged[file] {
			continue
		}
		f.set.host.Log.Warn("salvaging valid batches from a corrupt segment",
			"file", d.Name(), "from", info.Base, "to", info.End)
		fits := true
		pace := func(bytes int) bool {
			fits = fits && f.set.space.allowance.Take(bytes)
			return fits && f.pace(j.id, -1, bytes)
		}
		err := d.Salvage(l.Wanted, pace, func(fill *partition.Fill) error {
			_, err := f.submit(j, fill) // if the shard rejects the file, any remaining hole is fetched from peers
			return err
		})
		if !fits {
			return errNearlyFull
		}
		if err != nil && !f.set.stopped() {
			f.set.host.Log.Warn("salvage of a corrupt segment is incomplete", "file", d.Name(), "error", err)
			j.salvageIncomplete = true
		}
		j.salvaged[file] = true
	}
	return nil
}

// submit passes a finished file to the shard, and reports whether the shard accepted it.
func (f *filler) submit(j *fillJob, fill *partition.Fill) (taken bool, err error) {
	response, ok := j.shard.TakeFill(j.id, fill)
	if !ok {
		fill.Abandon()
		return false, errStopped
	}
	taken, ok = await(f.set.tasks, response)
	if !ok {
		return false, f.set.reason()
	}
	return taken, nil
}

// pullHole fetches the records of a hole. It tries each source once, beginning with the last one that worked.
func (f *filler) pullHole(j *fillJob, log *partition.Log, hole partition.OffsetRange) error {
	others := f.sources(j)
	if len(others) == 0 {
		return errors.New("there is no other replica")
	}
	var failures error
	for range others {
		from := others[j.source%len(others)]
		at, err := f.pullFrom(j, log, hole, from)
		if err == nil {
			return nil
		}
		if errors.Is(err, errNearlyFull) {
			return err
		}
		err = fmt.Errorf("node %d: %w", from.node, err)
		if failures != nil {
			err = fmt.Errorf("%w; %w", failures, err)
		}
		failures = err
		hole.Start = at
		j.source++
	}
	return failures
}

// pullFrom fetches the records of a hole from one source, file by file, and returns the first offset that is still
// missing.
func (f *filler) pullFrom(j *fillJob, log *partition.Log, hole partition.OffsetRange, from fillSource) (int64, error) {
	if t := from.truncation; t != nil && hole.End > t.End {
		at, err := f.pullFrom(j, log, partition.OffsetRange{Start: hole.Start, End: t.End}, from)
		return at, cmp.Or(err, errors.New("its later records were truncated"))
	}
	files := listing{fetch: func() ([]partition.SegmentInfo, error) { return f.files(j, from) }}
	mayAwaitLink := f.canLink(from)
	for hole.Start < hole.End {
		file, fresh, err := files.at(hole.Start)
		if err != nil {
			return hole.Start, err
		}
		if mayAwaitLink && file.Bytes >= f.set.o.LinkBytes {
			mayAwaitLink = false
			f.awaitLinkable(j, from, hole.End)
			files.invalidate()
			continue
		}
		next, err := f.pullFile(j, log, hole, from, file)
		if !fresh && errors.Is(err, partition.ErrChanged) {
			files.invalidate()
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

// pullFile fetches the beginning of a hole from one file of a source, and returns the first offset that is still
// missing. If the connection breaks, the received batches are kept. If the source file changes, they are discarded, so
// that a local file never mixes two versions.
func (f *filler) pullFile(
	j *fillJob, log *partition.Log, hole partition.OffsetRange, from fillSource, file *partition.SegmentInfo,
) (int64, error) {
	fill := log.StartFill(hole)
	if f.canLink(from) {
		if linked, err := f.link(j, fill, from, file); linked || err != nil {
			return fill.Next(), err
		}
	}
	fill.Source(*file)
	f.progress.Store(&fillProgress{j.key(), 0})
	defer f.progress.Store(&fillProgress{})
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
		// A rejected file must be an error. Otherwise it would be fetched forever, without backoff or a log line.
		if ok, err = f.submit(j, fill); err == nil && !ok {
			err = errRefused
		}
	}
	if err != nil {
		return hole.Start, err
	}
	return next, failed
}

// files asks a source for its list of the partition's segment files.
func (f *filler) files(j *fillJob, from fillSource) ([]partition.SegmentInfo, error) {
	w := segmentRequest{shard: from.shard, id: j.id, generation: int64(from.number)}
	at, kind := f.set.Level(), uint8(callFiles)
	switch {
	case from.number != 0:
		// Moves always use the encoding of level 4, because the two nodes may raise their feature level at different
		// times.
		kind, at = callMoving, level.Four
	case at >= level.Two:
		kind = callSegments
	}
	b, err := f.set.callAny(from.node, kind, w.encode(), f.set.host.Clock.Now().Add(fillTimeout))
	if err != nil {
		return nil, err
	}
	defer b.Release()
	response, err := readFillResponse(b.Bytes())
	if err != nil {
		return nil, err
	}
	return partition.DecodeSegments(response, at)
}

package repair

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/host"
	"millrace/node/internal/holes"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
	"millrace/node/store/internal/reassign"
	"millrace/partition"
)

const (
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

var errNoData = errors.New("no data received")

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

// Compare implements ordered.Key.
func (k fillKey) Compare(other fillKey) int {
	return cmp.Or(cmp.Compare(k.shard, other.shard), k.id.Compare(other.id))
}

// Hash implements ordered.Key.
func (k fillKey) Hash() uint64 { return ordered.Mix(k.id.Hash() + k.shard) }

// fillOutcome is the result of an attempt.
type fillOutcome uint8

const (
	fillUnfinished fillOutcome = iota
	fillAwaitsCheckpoint
	// fillDone means that the partition is complete or gone.
	fillDone
)

// fillJob is an incomplete partition under repair.
type fillJob struct {
	fillRequest
	fillSchedule
	// suspend is positive if the attempt must return after its current piece.
	suspend  *host.Counter
	progress *host.Snapshot[fillProgress]
	// report is what the last failed attempt has left missing.
	report *host.Snapshot[holes.Report]
	// salvagedFiles has the keys of salvaged, for other tasks.
	salvagedFiles *host.Snapshot[[][2]int64]

	// The remaining fields belong to the attempt while one is running.
	fillProgress
	outcome fillOutcome
	pool    fillPool
	copying *fileCopy
	// firstEnd is shard.Lack.FirstEnd.
	firstEnd int64
	// linkDeadline, if not 0, ends the wait for files to become linkable.
	linkDeadline host.Instant
	// paced is when the last pause for a throttle ended, and reportAt when reportCopied next calls the source.
	paced, reportAt host.Instant
	due             host.Instant
	delay           time.Duration
	// source is the index, modulo the number of sources, of the replica to try first, or -1.
	source int
	// failed counts the sources that have failed for the current hole, and failures has their errors.
	failed   int
	failures error
	// salvaged holds the base offset and generation of the corrupt files whose valid batches were already extracted.
	salvaged map[[2]int64]bool
	// salvageIncomplete is set if a corrupt file could not be read to its end, so that it may hold more valid batches.
	salvageIncomplete bool
	// stallLogged is set once the failure of this repair has been logged, and lossLogged if that was errUnrepairable.
	stallLogged, lossLogged bool
}

// attempt tries to repair one partition, and sets when and in which pool the next attempt runs.
func (f *Filler) attempt(j *fillJob) fillOutcome {
	l, ok := f.askMissing(j.fillRequest)
	if !ok || l.Log == nil || l.Whole {
		// A complete partition can still list corrupt files, if the log start has passed them.
		l.Release()
		j.abandonCopy()
		return fillDone
	}
	defer l.Release()
	if !f.o.Space.Current.Load().Produce {
		j.lacksSpace = true
		j.publish()
		j.pool, j.due = poolPrepare, f.o.Host.Clock.Now().Add(fillSpacePoll)
		return fillUnfinished
	}
	err := f.repair(j, l)
	if j.lacksSpace && !errors.Is(err, errNearlyFull) && !errors.Is(err, errSuspended) {
		j.lacksSpace = false
		j.publish()
	}
	if errors.Is(err, errSuspended) || f.o.Tasks.Stopped() {
		return fillUnfinished
	}
	now := f.o.Host.Clock.Now()
	j.pool = poolPrepare
	switch {
	case errors.Is(err, errNotRolled):
		j.due = now.Add(linkPoll)
		return fillUnfinished
	case errors.Is(err, errNotCheckpointed):
		j.due = now.Add(linkPoll)
		return fillAwaitsCheckpoint
	case err == nil:
		j.due, j.delay, j.stallLogged, j.linkDeadline = now.Add(fillCheckpointPoll), minFillBackoff, false, 0
		if reassign.HasManyMoves(f.o.Node.Catalog()) {
			j.due = j.due.Add(f.o.CoalesceInterval)
		}
		return fillAwaitsCheckpoint
	case !j.stallLogged || errors.Is(err, errUnrepairable) != j.lossLogged:
		j.stallLogged, j.lossLogged = true, errors.Is(err, errUnrepairable)
		f.logStalled(j, l, err)
	}
	j.due = now.Add(j.delay)
	j.delay = min(2*j.delay, maxFillBackoff)
	return fillUnfinished
}

// repair salvages and fetches what a partition lacks. It returns nil if no hole is left.
func (f *Filler) repair(j *fillJob, l shard.Lack) error {
	j.firstEnd, j.missing = l.FirstEnd, 0
	for _, hole := range l.Wanted {
		j.missing += hole.End - hole.Start
	}
	err := f.salvage(j, l)
	if len(l.Damaged) > 0 {
		l, _ = f.askMissing(j.fillRequest) // if the partition is gone, the next attempt ends the job
		l.Release()
	}
	wanted := holes.Set(l.Wanted).Without(l.Unrepairable)
	if c := j.copying; c != nil && (c.log != l.Log || len(wanted) == 0 || !c.continues(wanted[0])) {
		j.abandonCopy()
	}
	for ; len(wanted) > 0 && err == nil; wanted = wanted[1:] {
		err = f.pullHole(j, l.Log, wanted[0])
	}
	if err == nil && len(l.Unrepairable.Intersect(l.Wanted)) > 0 {
		err = errUnrepairable
	}
	if err == nil || interrupted(err) || f.o.Tasks.Stopped() {
		return err
	}
	log := l.Log
	l, _ = f.askMissing(j.fillRequest) // this attempt may have fetched some of the records
	l.Release()
	if l.Log != log || slices.ContainsFunc(l.Damaged, j.needsSalvage) {
		return err
	}
	if verdict := f.compareHoles(j, l); f.mayDiscard(j, verdict) {
		j.abandonCopy()
		err = f.discardMissing(j, l)
	}
	return err
}

// interrupted reports whether an error says nothing about a source.
func interrupted(err error) bool {
	is := func(target error) bool { return errors.Is(err, target) }
	return slices.ContainsFunc([]error{errNearlyFull, errSuspended, errNotRolled, errNotCheckpointed}, is)
}

// askMissing returns the holes and corrupt files of a partition, or false if the shard has stopped.
func (f *Filler) askMissing(j fillRequest) (shard.Lack, bool) {
	response, ok := j.shard.Lacks(j.id)
	if !ok {
		return shard.Lack{}, false
	}
	return background.Await(f.o.Tasks, response)
}

// logStalled logs why a partition cannot be repaired, and the remedy.
func (f *Filler) logStalled(j *fillJob, l shard.Lack, err error) {
	owned := f.shardOwns(j)
	if l.Log.View().Dropped || (!owned && len(f.sources(j)) == 0) {
		return // the move into this shard was cancelled or redirected
	}
	repairable := len(j.shard.Members()) > 1
	if errors.Is(err, errUnrepairable) {
		repairable, l.Wanted = false, l.Unrepairable
	}
	if !owned && errors.Is(err, errNearlyFull) {
		f.o.Limited.Warn("a reassignment waits for disk space: cancel it, choose other brokers, or enlarge the disk",
			"partition", j.id)
		return
	}
	if !owned || repairable || errors.Is(err, errNearlyFull) {
		f.o.Host.Log.Warn("partition is missing records and cannot be repaired yet; retrying",
			"partition", j.id, "missing", l.Wanted, "reason", err)
		return
	}
	if topic := f.internalTopic(j); topic != "" {
		f.o.Host.Log.Error("coordinator is blocked by corrupt or missing records that have no other replica: "+
			"restore the segment file from a backup and restart, or start once with --past-damage to discard them; then "+AfterLoss,
			"topic", topic, "partition", j.id.Index, "missing", l.Wanted)
		return
	}
	f.o.Host.Log.Error("partition has corrupt or missing records and no other replica: "+
		"restore the segment file from a backup and restart, "+
		"or discard them by deleting the records up to the end of the gap (kafka-delete-records)",
		"partition", j.id, "missing", l.Wanted)
}

func (j *fillJob) needsSalvage(d *partition.Damage) bool {
	return !j.salvaged[[2]int64{d.Info().Base, d.Info().Generation}]
}

// salvage copies the valid batches of corrupt files into new files. Each file is tried once, unless the disk fills up.
func (f *Filler) salvage(j *fillJob, l shard.Lack) error {
	for _, d := range l.Damaged {
		info := d.Info()
		file := [2]int64{info.Base, info.Generation}
		if j.salvaged[file] {
			continue
		}
		f.o.Host.Log.Warn("salvaging valid batches from a corrupt segment",
			"file", d.Name(), "from", info.Base, "to", info.End)
		fits := true
		pace := func(bytes int) bool {
			fits = fits && f.o.Space.Allowance.Take(bytes)
			return fits && f.paceRate(j, bytes)
		}
		err := d.Salvage(l.Wanted, pace, func(fill *partition.Fill) error {
			_, err := f.submit(j, fill) // if the shard rejects the file, any remaining hole is fetched from peers
			return err
		})
		if !fits {
			return errNearlyFull
		}
		if err != nil && !f.o.Tasks.Stopped() {
			f.o.Host.Log.Warn("salvage of a corrupt segment is incomplete", "file", d.Name(), "error", err)
			j.salvageIncomplete = true
		}
		j.salvaged[file] = true
		j.salvagedFiles.Store(new(append(slices.Clone(*j.salvagedFiles.Load()), file)))
	}
	return nil
}

// submit passes a finished file to the shard, and reports whether the shard accepted it.
func (f *Filler) submit(j *fillJob, fill *partition.Fill) (taken bool, err error) {
	response, ok := j.shard.TakeFill(j.id, fill)
	if !ok {
		fill.Abandon()
		return false, background.ErrStopped
	}
	taken, ok = background.Await(f.o.Tasks, response)
	if !ok {
		return false, f.o.Tasks.Reason()
	}
	return taken, nil
}

// pullHole fetches the records of a hole. It tries each source once, beginning with the last one that worked. The count
// survives a suspension, so that an attempt whose sources all fail ends.
func (f *Filler) pullHole(j *fillJob, log *partition.Log, hole partition.OffsetRange) error {
	others := f.sources(j)
	if len(others) == 0 {
		j.abandonCopy()
		return errors.New("there is no other replica")
	}
	if j.source < 0 {
		j.source = f.firstSource(j, others)
	}
	if j.copying == nil && j.failed == 0 && f.isLocal(j, others[0]) {
		j.source = 0
	}
	for ; j.failed < len(others); j.failed++ {
		from := others[j.source%len(others)]
		at, err := f.pullFrom(j, log, hole, from)
		if err == nil {
			j.failures = nil
			break
		}
		if interrupted(err) {
			return err
		}
		err = fmt.Errorf("node %d: %w", from.node, err)
		if j.failures != nil {
			err = fmt.Errorf("%w; %w", j.failures, err)
		}
		j.failures = err
		hole.Start = at
		j.source++
	}
	err := j.failures
	j.failed, j.failures = 0, nil
	return err
}

// pullFrom fetches the records of a hole from one source, file by file, and returns the first offset that is still
// missing.
func (f *Filler) pullFrom(j *fillJob, log *partition.Log, hole partition.OffsetRange, from fillSource) (int64, error) {
	if t := from.truncation; t != nil && hole.End > t.End {
		at, err := f.pullFrom(j, log, partition.OffsetRange{Start: hole.Start, End: t.End}, from)
		return at, cmp.Or(err, errors.New("its later records were truncated"))
	}
	files := listing{fetch: func() ([]partition.SegmentInfo, error) { return f.files(j, from) }}
	if c := j.copying; c != nil && (c.from.node != from.node || c.from.shard != from.shard) {
		j.abandonCopy()
	}
	if j.copying != nil {
		next, err := f.continueCopy(j)
		if next == hole.Start && err == nil {
			err = errNoData
		}
		hole.Start = max(hole.Start, next)
		if err != nil && !errors.Is(err, partition.ErrChanged) {
			return hole.Start, err
		}
	} else if err := f.awaitLinkable(j, from, hole); err != nil {
		return hole.Start, err
	}
	for hole.Start < hole.End {
		file, fresh, err := files.at(hole.Start)
		if err != nil {
			return hole.Start, err
		}
		next, err := f.pullFile(j, log, hole, from, file)
		if errors.Is(err, partition.ErrChanged) && (!fresh || next > hole.Start) {
			files.invalidate()
			hole.Start = next
			continue
		}
		if next == hole.Start && err == nil {
			err = errNoData
		}
		hole.Start = next
		if err != nil {
			return hole.Start, err
		}
	}
	return hole.Start, nil
}

// files asks a source for its list of the partition's segment files.
func (f *Filler) files(j *fillJob, from fillSource) ([]partition.SegmentInfo, error) {
	w := peercall.SegmentRequest{Shard: from.shard, ID: j.id, Generation: int64(from.number)}
	kind := uint8(peercall.Segments)
	if from.number != 0 {
		kind = peercall.Moving
	}
	b, err := f.o.Peers.Call(from.node, kind, w.Encode(), f.o.Peers.Deadline(fillTimeout))
	if err != nil {
		return nil, err
	}
	defer b.Release()
	response, err := peercall.ReadFillResponse(b.Bytes())
	if err != nil {
		return nil, err
	}
	return partition.DecodeSegments(response)
}

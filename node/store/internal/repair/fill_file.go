package repair

import (
	"errors"
	"fmt"
	"time"

	"millrace/node/host"
	"millrace/node/store/internal/peercall"
	"millrace/node/store/internal/reassign"
	"millrace/partition"
)

// reportEvery is how often a copy of new records tells the source's leader of its position.
const reportEvery = reassign.GainWindow + 250*time.Millisecond

// fileCopy is the copy of one file of one source. It outlives a suspended attempt.
type fileCopy struct {
	log  *partition.Log
	fill *partition.Fill
	from fillSource
	file partition.SegmentInfo
	// start is the first offset of the hole, and position the next byte of the file, or -1.
	start, position int64
	// end is that of the hole. ahead is the request for position if it was sent in advance, and otherwise nil.
	end   int64
	ahead *host.Future[fetchedRange]
	// newRecords is set if the file was written during a move. No rate limits its copy, so that the move ends.
	newRecords bool
}

// continues reports whether the copy covers the start of a hole. The log start may have advanced into it.
func (c *fileCopy) continues(hole partition.OffsetRange) bool {
	return hole.Start == c.start || (c.start < hole.Start && hole.Start <= min(c.fill.Next(), c.log.View().LogStart))
}

func (j *fillJob) abandonCopy() {
	if j.copying != nil {
		j.copying.fill.Abandon()
		j.copying = nil
	}
}

// pullFile fetches the beginning of a hole from one file of a source, and returns the first offset that is still
// missing.
func (f *Filler) pullFile(
	j *fillJob, log *partition.Log, hole partition.OffsetRange, from fillSource, file *partition.SegmentInfo,
) (int64, error) {
	fill := log.StartFill(hole)
	if f.canLink(from) {
		if linked, err := f.link(j, fill, from, file); linked || err != nil {
			return fill.Next(), err
		}
	}
	fill.Source(*file)
	j.copying = &fileCopy{
		log: log, fill: fill, from: from, file: *file, start: hole.Start, end: hole.End, position: -1,
		newRecords: f.writtenDuringMove(j, hole.Start, file),
	}
	return f.continueCopy(j)
}

// writtenDuringMove reports whether a file's records from an offset on are newer than the move that brings them here.
func (f *Filler) writtenDuringMove(j *fillJob, offset int64, file *partition.SegmentInfo) bool {
	m, moving := f.o.Node.Catalog().Moves.Get(catalogID(j.id))
	if !moving || m.To != j.shard.ID() || m.Decided {
		return false
	}
	// A restart forgets where the first manifest has ended, so that only the times are left.
	return offset >= j.firstEnd || (m.Begun > 0 && file.FirstWall > m.Begun)
}

// continueCopy runs the job's fileCopy until it ends or is suspended, and returns the first offset that is still
// missing. If the connection breaks or compaction replaces the source file, the received batches are kept as a file of
// their own. Any mix of compacted and uncompacted files is valid while the hole holds back tombstones (decision 6).
func (f *Filler) continueCopy(j *fillJob) (int64, error) {
	c := j.copying
	failed := f.pullPieces(j, c)
	if errors.Is(failed, errSuspended) {
		return c.start, failed
	}
	j.copying = nil
	if failed == nil && !c.fill.Agrees(c.file) {
		f.reportCorrupt(j, c.from, &c.file)
		c.fill.Abandon()
		return c.start, fmt.Errorf("offset checksum mismatch in its segment %d: %w", c.file.Base, partition.ErrCorrupt)
	}
	if failed == nil && c.file.Sparse {
		failed = c.fill.Reach(c.file.End)
	}
	if f.o.Tasks.Stopped() {
		c.fill.Abandon()
		return c.start, failed
	}
	next := c.fill.Next()
	ok, err := c.fill.Finish()
	if err == nil && ok {
		// A rejected file must be an error. Otherwise it would be fetched forever, without backoff or a log line.
		if ok, err = f.submit(j, c.fill); err == nil && !ok {
			err = errRefused
		}
	}
	j.publish()
	if err != nil {
		return c.start, err
	}
	if ok {
		f.o.Node.RequestDeferredCheckpoint() // a restart keeps only the files that a checkpoint lists
	}
	return next, failed
}

// pullPieces copies a file for as long as the job may keep its task.
func (f *Filler) pullPieces(j *fillJob, c *fileCopy) (err error) {
	f.copying.Add(1)
	defer f.copying.Add(-1)
	defer c.discardAhead()
	j.newRecords = c.newRecords
	j.publish()
	if j.pool == poolThrottled {
		j.paced = f.o.Host.Clock.Now()
		f.throttled.Add(1)
		defer f.throttled.Add(-1)
	}
	for more := true; more && c.position < c.file.Bytes && err == nil; {
		pool := poolCopy
		if f.throttleOf(j, c) > 0 {
			pool = poolThrottled
		}
		if pool != j.pool || j.suspend.Load() > 0 || f.o.Tasks.Stopped() {
			j.pool = pool
			return errSuspended
		}
		more, err = f.pullPiece(j, c)
		f.reportCopied(j, c)
	}
	return err
}

// reportCopied lets the source's leader compare a copy of new records with their producers.
func (f *Filler) reportCopied(j *fillJob, c *fileCopy) {
	now := f.o.Host.Clock.Now()
	if !c.newRecords || now < j.reportAt {
		return
	}
	j.reportAt = now.Add(reportEvery)
	m, moving := f.o.Node.Catalog().Moves.Get(catalogID(j.id))
	if !moving {
		return
	}
	if node, known := f.o.Moves.SourceNode(m.From); known {
		w := peercall.SegmentRequest{Shard: m.From, ID: j.id, Generation: int64(m.Number), Offset: c.fill.Next()}
		f.notify(node, peercall.Copied, &w, now.Add(reassign.GainWindow))
	}
}

// notify makes a call whose result does not matter.
func (f *Filler) notify(node int32, kind uint8, w *peercall.SegmentRequest, deadline host.Instant) {
	if b, err := f.o.Peers.Call(node, kind, w.Encode(), deadline); err == nil {
		b.Release()
	}
}

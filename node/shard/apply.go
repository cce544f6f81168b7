package shard

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition"
)

// apply applies committed entries in order, publishes the result to readers, and only then completes the waiting
// requests. Batches that need more durable copies for min.insync.replicas move to minISRWaiters instead. It stops
// before an entry that needs the disk, and returns how many it has applied.
func (r *replica) apply(entries []*raftpb.Entry) int {
	if len(entries) == 0 {
		return 0
	}
	var committed, applied host.Instant
	if r.leading {
		committed = r.host.Clock.Now()
	}
	r.committedAt = committed
	for i, e := range entries {
		if r.partitions.needsDisk(r.window.slot(e.GetIndex())) {
			entries = entries[:i]
			break
		}
		if err := r.applyEntry(e); err != nil {
			r.fail(fmt.Errorf("apply entry %d: %w", e.GetIndex(), err))
			return i
		}
		r.applied, r.appliedTerm = e.GetIndex(), e.GetTerm()
	}
	r.publishApplied()
	r.resumeStaging()
	r.prepareSegments()
	if r.leading {
		applied = r.host.Clock.Now()
	}
	for _, e := range entries {
		s := r.window.slot(e.GetIndex())
		if r.routing.route == catalog.RouteMixed && s.proposed != 0 {
			r.routing.hedging.committed(committed.Sub(s.proposed))
		}
		var awaitDisk []entryWaiter
		for _, w := range s.waits {
			if w.acks == 1 && e.GetIndex() > r.pipeline.durable {
				// The followers have committed the entry without this replica's copy. acks=1 is a promise about the
				// leader's own disk, so replica.durable completes the request.
				awaitDisk = append(awaitDisk, w)
				continue
			}
			w.result.Times = Times{Proposed: s.proposed, Durable: s.durable, Committed: committed, Applied: applied}
			w.result.AwaitedBucket = e.GetIndex() <= r.routing.delayedThrough
			r.completeApplied(e.GetIndex(), w)
		}
		s.waits = awaitDisk
	}
	r.pipeline.undecided.settle(r.applied, r.appliedTerm)
	r.reads.complete(r.applied)
	if r.alone() {
		r.window.discardThrough(r.appliedDurable())
	} else {
		r.window.discardThrough(min(r.appliedDurable(), r.window.excess(r.limits.window())))
	}
	if r.leading && !r.serving && r.appliedTerm == r.term {
		// A leader's log has every entry that earlier leaders committed, before the first entry of its own term. The
		// applied state is therefore complete now, and admission can derive offsets and producer state from it.
		r.serving = true
		r.partitions.restartEnds(committed)
		r.updateISR()
		r.publishStatus()
		r.reportArchiving()
		r.startPreload()
	}
	return len(entries)
}

// publishApplied makes the applied state visible to readers in other tasks.
func (r *replica) publishApplied() {
	touched := r.partitions.touched
	for i, p := range touched {
		p.touched = false
		if !p.dropped {
			p.log.Publish()
			if r.serving {
				p.noteEnd(r.committedAt)
			}
			r.partitions.countProducers(p)
			if !p.incomplete && !p.migration.incoming() && p.awaitsRepair() { // the end of its last segment could not be read
				r.noteHoles(p)
			}
		}
		touched[i] = nil
	}
	r.partitions.touched = touched[:0]
	if r.machine != nil {
		r.machine.Publish()
	}
	r.publishQueues() // first, so that a partition that has arrived is never seen without its queues
	r.publishPlaces()
}

// applyEntry applies one entry. The replicated state must depend only on the entry and on earlier entries.
func (r *replica) applyEntry(e *raftpb.Entry) error {
	if e.GetType() != raftpb.EntryNormal {
		return r.applyChange(e)
	}
	if len(e.GetData()) == 0 { // a no-op entry, such as the first of a term below feature level 9
		return nil
	}
	entry, err := readEntry(e.GetData())
	if err != nil {
		return err
	}
	s := r.window.slot(e.GetIndex())
	bytes, err := r.partitions.loaded.payload(s)
	bytes.lost = err != nil && payloadLost(s, err)
	if bytes.lost {
		// The entry is committed, so it cannot be dropped. Its batches are applied as holes, which keeps the offsets
		// and the producer state equal to those of the other replicas. A repair then fetches the records.
		r.host.Log.Error("local replica lost records that were being written to their segments", "shard",
			r.id, "entry", e.GetIndex(), "reason", err)
	} else if err != nil {
		return err
	}
	if len(bytes.parts) > 0 || bytes.lost {
		r.lineage.noteWrite(e.GetIndex())
	}
	waits := s.waits
	var rec record
	for i := 0; ; i++ {
		more, err := entry.next(&rec)
		if err != nil {
			return err
		}
		if !more {
			break
		}
		for len(waits) > 0 && waits[0].record < i {
			waits = waits[1:]
		}
		result := &Result{}
		if len(waits) > 0 && waits[0].record == i {
			result = &waits[0].result
		}
		if bytes.lost && rec.kind == kindBatch {
			err = r.partitions.skip(&rec, e.GetTerm(), entry.wall)
		} else {
			err = r.applyRecord(e, entry.wall, &rec, &bytes, result)
		}
		if err != nil {
			return err
		}
	}
	if e.GetIndex() <= r.pipeline.durable {
		// Only a durable entry has a location in the WAL from which a follower can be served. The payload of any other
		// stays in memory until replica.durable releases it.
		r.pipeline.drop(s)
	}
	return nil
}

func (r *replica) applyRecord(e *raftpb.Entry, wall int64, rec *record, bytes *payloadCursor, result *Result) error {
	switch rec.kind {
	case kindAdopt:
		return r.partitions.adopt(rec.partition, rec.base(e.GetTerm()), e.GetTerm())
	case kindExpire, kindEvict, kindEvictFuture:
		r.forgetProducers(rec, wall)
		return nil
	case kindQueue:
		return r.partitions.applyQueue(rec, result)
	case kindState:
		return r.partitions.applyState(rec, result)
	case kindRemote:
		return r.applyRemote(rec, result)
	case kindImport:
		return r.applyImport(e.GetIndex(), rec, bytes, wall, result)
	case kindHistory:
		return r.partitions.applyHistory(rec)
	case kindLeadership: // it took effect when it entered the log
		return nil
	case kindCommand:
		value, err := r.machine.Apply(e.GetIndex(), wall, rec.command)
		result.Value = value
		return err
	}
	if rec.kind >= firstHeadedKind {
		return r.applyMigration(e, wall, rec, bytes)
	}
	p := r.partitions.byID[rec.partition]
	if rec.kind == kindBatch {
		b, err := bytes.take(rec.bytes)
		if err != nil {
			return err
		}
		if p != nil && rec.baseOffset < p.log.End() {
			// pendingSnapshot.apply has appended this batch already, without advancing the applied index. Only one
			// batch is ever committed at an offset, so the log has the same records.
			return nil
		}
		if p != nil {
			r.partitions.touch(p)
			return p.log.Append(partition.Batch{Bytes: b, Wall: wall, Roll: rec.roll})
		}
	}
	if p == nil { // dropped by an earlier entry
		*result = Result{Error: wire.ErrUnknownTopicOrPartition}
		return nil
	}
	r.partitions.touch(p)
	switch rec.kind {
	case kindDrop:
		r.partitions.frees(e.GetIndex())
		r.partitions.drop(p)
		r.noteHoles(p)
	case kindLogStart:
		r.partitions.frees(e.GetIndex())
		if err := p.log.SetLogStart(min(rec.value, p.log.End())); err != nil {
			return err
		}
		result.LogStart = p.log.View().LogStart
		r.trimQueues(p.id, result.LogStart)
		r.noteComplete(p)
	case kindRoll:
		p.log.Roll()
		if r.leading && p.migration.Stage == Expected {
			result.Value = r.describe(p)
		}
	}
	return nil
}

// payloadCursor reads the payload of an entry batch by batch.
type payloadCursor struct {
	parts [][]byte
	// lost is set if there are no parts because staged bytes are corrupt or missing.
	lost bool
}

// take returns the next n bytes.
func (c *payloadCursor) take(n int) ([]byte, error) {
	for len(c.parts) > 0 && len(c.parts[0]) == 0 {
		c.parts = c.parts[1:]
	}
	if len(c.parts) > 1 && len(c.parts[0]) < n { // a payload from a peer may be split in the middle of a batch
		c.parts = [][]byte{slices.Concat(c.parts...)}
	}
	if len(c.parts) == 0 || len(c.parts[0]) < n {
		return nil, fmt.Errorf("%w: the payload is shorter than its descriptors specify", errMalformed)
	}
	b := c.parts[0][:n:n]
	c.parts[0] = c.parts[0][n:]
	return b, nil
}

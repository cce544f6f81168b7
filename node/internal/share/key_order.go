package share

import (
	"millrace/node/host"
	"millrace/partition/queue"
)

// keyOrder is what the leader knows of the keys of an ordered queue. It can be discarded at any time: the log has the keys,
// and the replicated state says which records are unfinished.
//
// Invariants: index has exactly the unfinished records below known, apart from offsets that a write in flight archives. Those that
// must wait for another record have behindKey in the schedule. Nothing from known on is delivered.
type keyOrder struct {
	index keyIndex
	known int64
	// checked is how far the index reached before it shrank. A record below it that is locked and no longer in the
	// index is the first unfinished one of its key, so it has the key of no record in the index.
	checked int64
	turns   turns
	// outOfMemory is set if the index ends before the log because of Config.MaxKeyBytes.
	outOfMemory bool
	// barrier is a batch whose keys cannot be read, from its first unfinished record on. Its records enter the index one at a
	// time, each when the index is empty.
	barrier Span
	// absent is set if the record at known was not in the log when it was read, but could not be archived.
	absent bool
	// filled is set if the last keys that were learned have reached the limit of waiting records.
	filled bool
	// letters has the spans that wait for their dead letters, and letterCount their length. No Write finishes them.
	letters     []Span
	letterCount int64
	// reconciled is the applied state that Reconcile has seen last.
	reconciled *queue.Queue
}

// discardKeys discards what is known of keys. An ordered queue then learns them again, and plans made before are void.
func (q *Queue) discardKeys(now host.Instant) {
	if q.order != nil {
		q.waits.clearBehindKey(0)
		q.next = min(q.next, now) // the due times of those records count again
	}
	q.order = nil
	if q.applied != nil && q.config.Ordered {
		q.order = &keyOrder{known: q.applied.Start}
		q.listLetters()
	}
}

// BeginReplay must precede the proposal of a queue.Again, and EndReplay follow its outcome. Between them an ordered queue delivers
// nothing, since a take could follow the replay in the log and lock a later record of a replayed key.
func (q *Queue) BeginReplay() { q.replays++ }

// EndReplay ends a BeginReplay.
func (q *Queue) EndReplay() { q.replays-- }

// isCurrent reports whether nothing has happened since a plan was made that could make its deliveries wrong.
func (q *Queue) isCurrent(p *Plan) bool {
	return p.generation == q.generation && p.order == q.order && (q.order == nil || q.replays == 0)
}

// syncKeys brings the index and the schedule up to date with the applied state of a span.
func (q *Queue) syncKeys(s Span) {
	q.syncRange(Span{s.First, min(s.End, q.applied.Start)}, queue.Acknowledged)
	for part, r := range q.ranges(s) {
		q.syncRange(part, r.State)
	}
	q.order.index.compact()
	q.passBarrier()
}

func (q *Queue) syncRange(s Span, state queue.State) {
	x := &q.order.index
	for at := x.search(s.First); at < len(x.records) && x.records[at].offset < s.End; at++ {
		switch {
		case x.records[at].finished || state == queue.Locked:
			continue
		case state.Finished():
			x.finish(at)
		default:
			x.setOutOfTurn(at, false)
			q.scheduleByKey(at)
		}
		if first, ok := x.first(x.records[at].key); ok {
			q.scheduleByKey(first)
		}
	}
}

// scheduleByKey notes in the schedule whether the record at a position of the index waits for another.
func (q *Queue) scheduleByKey(at int) {
	offset := q.order.index.records[at].offset
	q.setBehindKey(Span{offset, offset + 1}, q.order.index.waits(at))
}

// setBehindKey changes that mark of the available records of a span. They keep their due times.
func (q *Queue) setBehindKey(s Span, on bool) {
	for _, e := range q.waits.slice(s) {
		switch w := e.value ^ behindKey; {
		case e.value.isBehindKey() == on:
		case w == noWait:
			q.waits.set(e.Span, w)
		default:
			q.setWait(e.Span, w)
		}
	}
}

// keysResolved follows a write that has resolved a span.
func (q *Queue) keysResolved(s queue.Span) {
	if s.State == queue.Archiving {
		q.order.addLetters(Span{s.First, s.End})
	}
	q.syncKeys(Span{s.First, s.End})
	q.syncLetters()
}

func (o *keyOrder) addLetters(s Span) {
	o.letters = append(o.letters, s)
	o.letterCount += s.Len()
}

func (q *Queue) listLetters() {
	q.order.letters, q.order.letterCount = nil, 0
	for r := range q.applied.InFlight {
		if r.State == queue.Archiving {
			q.order.addLetters(Span{r.First, r.End})
		}
	}
}

// syncLetters lets the keys go on whose dead letters have been written. The counts can be equal by chance only while a write that
// gives up records is in flight, and its completion calls this again.
func (q *Queue) syncLetters() {
	waited := q.order.letters
	if len(waited) == 0 || q.order.letterCount == q.applied.Archiving() {
		return
	}
	q.listLetters()
	for _, s := range waited {
		q.syncKeys(s)
	}
}

// passBarrier admits the next record of the barrier once all before it are finished, and ends a barrier that is finished.
func (q *Queue) passBarrier() {
	o := q.order
	switch {
	case o.barrier.Len() == 0:
	case q.applied.NextUnfinished(o.barrier.First) >= o.barrier.End:
		o.known, o.barrier = max(o.known, o.barrier.End), Span{}
	case o.index.unfinished == 0:
		if next := q.applied.NextUnfinished(o.known); next < o.barrier.End {
			o.index.add(next, NoKey)
			o.known = next + 1
		}
	}
}

// reconcileKeys notices records that were finished neither by a write nor by a dead letter, and that the start offset has not
// passed: those below a log start, and those that a mirror's failover has carried over.
func (q *Queue) reconcileKeys(logStart int64, now host.Instant) {
	if q.order.reconciled == q.applied {
		return
	}
	if q.applied.Start < logStart {
		q.syncKeys(Span{0, logStart})
	}
	if len(q.busy) > 0 || q.replays > 0 { // the index may differ until these complete
		return
	}
	if int64(q.order.index.unfinished) != q.applied.Lag(q.order.known) {
		q.discardKeys(now)
	}
	q.order.reconciled = q.applied
}

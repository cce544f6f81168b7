package share

import (
	"slices"

	"millrace/node/host"
	"millrace/partition/queue"
)

// keysPerRead limits the offsets whose keys one turn reads. It goes on to the end of the last batch.
const keysPerRead = 16 << 10

// pickInOrder is Pick for an ordered queue. The schedule withholds the records that wait for their key.
func (q *Queue) pickInOrder(want Want, now host.Instant) Plan {
	o := q.order
	if q.replays > 0 || now < q.retryAt || q.takesUnknownKeys() {
		return Plan{}
	}
	known := Span{want.Log.First, min(want.Log.End, o.known)}
	var ready []candidate
	if !q.locksUnknownKeys() {
		ready = q.inTurn(known, max(min(want.Records, q.config.MaxLocks), 1), now)
	}
	// A delivery that went on to the end of its batch would exceed the member's share.
	want.Exact = true
	p := q.pick(want, slices.Values(ready), now)
	// A key gets a turn only once it is read, so the leader reads past a burst on a few keys. With many keys it reads
	// only when it runs out, or a backlog of ready records would fill the index.
	ranOut := !p.more && p.Records < want.Records
	if ranOut || q.activeKeys(now) < 2*q.config.MaxLocks {
		p.ReadKeys, p.logEnd = q.nextKeys(want.Log, now), want.Log.End
	}
	return p
}

// locksUnknownKeys reports whether a record is locked whose key is not known. Any record may have that key.
func (q *Queue) locksUnknownKeys() bool {
	return len(q.locks) > 0 && q.locks[len(q.locks)-1].End > max(q.order.known, q.order.checked)
}

// takesUnknownKeys is locksUnknownKeys for the takes in flight. Their records would be learned as available.
func (q *Queue) takesUnknownKeys() bool {
	return slices.ContainsFunc(q.takes, func(w *Write) bool { return w.Deliveries[len(w.Deliveries)-1].End > q.order.known })
}

// FairShare returns how many records one fetch should get of an open, ordered queue from which so many members fetch.
// Only one record of each key can be locked, so a member that took hundreds would leave the others idle. It is half of
// an even share, since some clients fetch while they work on the delivery before.
func (q *Queue) FairShare(members int, now host.Instant) float64 {
	if members <= 1 {
		return float64(q.config.MaxLocks)
	}
	return float64(q.activeKeys(now)) / float64(2*members)
}

// activeKeys counts the known keys that do not wait for a due time. Each record without a key counts as one.
func (q *Queue) activeKeys(now host.Instant) int64 {
	x := &q.order.index
	return max(int64(len(x.chains)+x.keyless)-q.Delayed(now), 0)
}

// nextKeys returns the offsets whose keys should be read next. It is empty if none can be now.
func (q *Queue) nextKeys(log Span, now host.Instant) Span {
	o := q.order
	first := q.applied.NextUnfinished(o.known)
	if q.TooManyRanges() {
		log.End = min(log.End, q.applied.Next)
	}
	if first < log.First || first >= log.End || o.barrier.Len() > 0 || q.awaitsAbsent() {
		return Span{}
	}
	for _, retryAt := range q.unreadable.pieces(Span{first, first + 1}) {
		if retryAt != nil && now < *retryAt {
			return Span{}
		}
	}
	if q.keysAbove(lowMark) {
		o.outOfMemory = true
		return Span{}
	}
	records := int64(keysPerRead)
	if limit := q.config.MaxKeyBytes; limit > 0 {
		records = min(records, (limit-q.KeyBytes())/bytesPerRecord+1)
	}
	if limit := int64(q.config.MaxWaiting); limit > 0 {
		records = max(min(records, limit-q.waiting(now)), 0)
	}
	return Span{first, min(first+records, log.End)}
}

// awaitsAbsent reports whether the next record to learn is no longer in the log, and is still locked or waits for its dead letter.
func (q *Queue) awaitsAbsent() bool {
	at := q.order.known
	return q.order.absent && (q.inFlight(at) || q.busy.overlaps(Span{at, at + 1}))
}

func (q *Queue) inFlight(offset int64) bool {
	state := q.applied.At(offset)
	return state == queue.Locked || state == queue.Archiving
}

// waiting counts the records of an ordered queue that wait for their key, their due time or their dead letter.
func (q *Queue) waiting(now host.Instant) int64 {
	return q.BehindKey(now) + q.Delayed(now) + q.order.letterCount
}

// archiveBehindKey adds the offsets of a span without records that wait for their key to a write. No plan has them, and they would
// otherwise be found one by one.
func (q *Queue) archiveBehindKey(w *Write, s Span, cause queue.Cause) {
	for piece, wait := range q.waits.within(s, nil) {
		if !wait.isBehindKey() || w.spans() >= keysPerRead { // the write must fit into an entry
			continue
		}
		for part, r := range q.idle(piece) {
			if r.State == queue.Available {
				q.add(w, queue.Resolve, "", queue.Span{First: part.First, End: part.End, State: queue.Archived, Cause: cause})
			}
		}
	}
}

// Keys is what a fetch found when it read the ReadKeys of a plan.
type Keys struct {
	// End is the offset up to which the log was read.
	End int64
	// Records ascend. An unfinished offset below End that is not among them has no record for the group.
	Records []KeyedRecord
	// Barrier, if not empty, is a batch that begins at End and whose keys cannot be read.
	Barrier Span
	aborted spanMap[struct{}]
}

// KeyedRecord is a record with the hash of its key.
type KeyedRecord struct {
	Offset int64
	Key    KeyHash
	// Due is when the record's timestamp comes, or 0 if it does not wait for that.
	Due host.Instant
}

// Abort notes the offsets of an aborted batch.
func (k *Keys) Abort(s Span) { k.aborted.set(s, struct{}{}) }

// Learn adds the keys that were read for a plan. It returns the write that archives the offsets without a record, or nil.
func (q *Queue) Learn(p *Plan, k *Keys, now host.Instant) *Write {
	read := Span{p.ReadKeys.First, k.End}
	if p.ReadKeys.Len() == 0 || !q.isCurrent(p) || (read.Len() <= 0 && k.Barrier.Len() == 0) {
		return nil
	}
	o := q.order
	q.markRead(Span{read.First, max(read.End, k.Barrier.End)})
	l := learning{q: q, keys: k, rest: k.Records, write: q.newWrite()}
	l.write.unindexed = true
	o.known, o.absent = read.End, false
	o.outOfMemory = o.outOfMemory && read.End < p.logEnd
	for part, r := range q.ranges(read) {
		if !r.State.Finished() && !l.addRange(part, r.State) {
			break
		}
	}
	q.setBehindKey(l.behind, true)
	if o.known == read.End {
		o.barrier = k.Barrier
		q.passBarrier()
	}
	o.filled = q.config.MaxWaiting > 0 && q.waiting(now) >= int64(q.config.MaxWaiting)
	return q.begin(l.write)
}

// learning is the state of one call of Learn.
type learning struct {
	q    *Queue
	keys *Keys
	rest []KeyedRecord
	// behind is the last run of records that wait for their keys. The schedule does not have it yet.
	behind Span
	write  *Write
}

// addRange adds unfinished offsets that are in one state. It returns false if it has lowered known to where learning must stop.
func (l *learning) addRange(s Span, state queue.State) bool {
	q := l.q
	for at := s.First; at < s.End; {
		for len(l.rest) > 0 && l.rest[0].Offset < at {
			l.rest = l.rest[1:]
		}
		gap := Span{at, s.End}
		if len(l.rest) > 0 {
			gap.End = min(gap.End, l.rest[0].Offset)
		}
		switch {
		case q.keysAbove(highMark):
			q.order.known, q.order.outOfMemory = at, true
			return false
		case gap.Len() == 0:
			l.addRecord(l.rest[0], state)
			at++
		case state != queue.Available || q.busy.overlaps(gap):
			// Compaction removes a record because its key has a later one, which must not be locked beside it.
			q.order.known, q.order.absent = at, true
			return false
		case l.write.spans() >= keysPerRead: // the write must fit into an entry
			q.order.known = at
			return false
		default:
			l.archive(gap)
			at = gap.End
		}
	}
	return true
}

func (l *learning) addRecord(r KeyedRecord, state queue.State) {
	q, x := l.q, &l.q.order.index
	s := Span{r.Offset, r.Offset + 1}
	if r.Due != 0 {
		q.delay(s, r.Due)
	}
	switch at := x.add(r.Offset, r.Key); {
	case !x.waits(at):
	case state == queue.Locked:
		x.setOutOfTurn(at, true)
		first, _ := x.first(r.Key)
		q.scheduleByKey(first)
	case l.behind.End == s.First:
		l.behind.End = s.End
	default:
		q.setBehindKey(l.behind, true)
		l.behind = s
	}
}

func (l *learning) archive(gap Span) {
	for piece, aborted := range l.keys.aborted.pieces(gap) {
		cause := queue.Gap
		if aborted != nil {
			cause = queue.Aborted
		}
		l.q.add(l.write, queue.Resolve, "", queue.Span{First: piece.First, End: piece.End, State: queue.Archived, Cause: cause})
	}
}

package trial

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"millrace/node"
	"millrace/node/host"
	"millrace/partition/queue"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// A member knows only that a broker handled its request between sending and receiving. The checks therefore fail only
// if no choice of times within those intervals is correct. They run while no member does, so all sessions have ended.

// minElapsed returns the shortest true time in which a broker's drifting clock can advance by d.
func minElapsed(d time.Duration) time.Duration { return d - d/100 }

// lockEnd returns the earliest time at which the lock of a delivery can have ended: by its deadline, by an
// acknowledgement of its holder, or with one of the holder's sessions. A change of leader does not end it.
func (r *recordHistory) lockEnd(d *shareDelivery) host.Instant {
	lock, end := minElapsed(d.member.era.plan.Lock), host.Never
	for _, s := range d.member.sessions {
		if !s.crashed && s.releases.until >= d.from {
			end = min(end, s.releases.from)
		}
	}
	deadline := d.from.Add(lock)
	for _, a := range r.acks {
		switch {
		case a.member != d.member || a.outcome == client.Refused:
		case a.kind != client.AckRenew && (a.until > d.from || a.outcome == client.Unknown):
			end = min(end, a.from)
		case a.kind == client.AckRenew && a.outcome == client.Acked && a.from >= d.until && a.until < deadline:
			deadline = a.from.Add(lock)
		}
	}
	return max(d.from, min(end, deadline))
}

// holds reports whether a delivery's acquisition lock was certainly held throughout an interval.
func (r *recordHistory) holds(d *shareDelivery, during interval) bool {
	return d.until <= during.from && during.until < r.lockEnd(d)
}

// lostFetches counts the fetches that may have acquired records of the queue within an interval without a member
// receiving them.
func (q *queueHistory) lostFetches(within interval) (n int) {
	for _, f := range *q.era.lost {
		if f.partition == q.partition && f.until >= within.from && f.from <= within.until {
			n++
		}
	}
	return n
}

// checkHistories checks Q3 to Q6 and Q10 in all eras.
func (w *queueWorkload) checkHistories() bool {
	for _, era := range w.eras {
		for _, q := range era.queues {
			for _, offset := range slices.Sorted(maps.Keys(q.records)) {
				r := q.records[offset]
				slices.SortStableFunc(r.deliveries, func(a, b *shareDelivery) int {
					return cmp.Compare(a.count, b.count)
				})
				if !w.checkAcks(q, r) || !w.checkDeliveries(q, r) {
					return false
				}
			}
			if !all(q.refusals, func(a *shareAck) bool { return w.checkRefusal(q, a) }) {
				return false
			}
		}
	}
	return true
}

// checkDeliveries checks each delivery of a record against the previous one: its count must be higher and skip only
// what lost fetches explain (Q4), and the previous lock (Q3) and back-off (Q10) must have ended. r.deliveries must be
// sorted by count.
func (w *queueWorkload) checkDeliveries(q *queueHistory, r *recordHistory) bool {
	for i, d := range r.deliveries {
		// end is the earliest time at which the record can have become available.
		before, end := &shareDelivery{}, host.Instant(0)
		if i > 0 {
			before = r.deliveries[i-1]
			end = r.lockEnd(before)
		} else if d.job != nil {
			end = d.job.sent
		}
		if d.count == before.count || d.until < before.from {
			return w.violated(checks.Q4, q, r, "has a delivery count that does not rise: %d after %d", d.count, before.count)
		}
		if unseen := int(d.count - before.count - 1); unseen > q.lostFetches(interval{end, d.until}) {
			return w.violated(checks.Q4, q, r, "has a delivery count that counts deliveries which were never sent: %d after %d",
				d.count, before.count)
		}
		if i == 0 {
			continue
		}
		switch backoff := q.era.plan.backoff(before.count); {
		case d.until < end:
			return w.violated(checks.Q3, q, r, "was delivered to %s while the lock of %s ran, until %v or longer",
				d.member.id, before.member.id, w.worldTime(end))
		case d.until < end.Add(minElapsed(backoff)):
			return w.violated(checks.Q10, q, r, "was delivered before its back-off of %v had passed, from %v on",
				backoff, w.worldTime(end))
		}
	}
	return true
}

// finishes reports whether a successful acknowledgement a rules out further deliveries: it accepts or rejects the
// record, or releases it at the delivery limit.
func (r *recordHistory) finishes(a *shareAck) bool {
	last := func(d *shareDelivery) bool {
		return d.member == a.member && d.until <= a.from && d.count >= d.member.era.plan.Limit
	}
	return a.kind != client.AckRenew && (a.kind != client.AckRelease || slices.ContainsFunc(r.deliveries, last))
}

// checkAcks checks a record's successful acknowledgements: none came while another member held the lock (Q3), and no
// delivery followed a final one (Q5). Any member may acknowledge a deleted record.
func (w *queueWorkload) checkAcks(q *queueHistory, r *recordHistory) bool {
	for _, a := range r.acks {
		for _, d := range r.deliveries {
			switch {
			case a.outcome != client.Acked:
			case d.from >= a.until && r.finishes(a):
				return w.violated(checks.Q5, q, r, "was delivered again after the %v of %s had finished it", a.kind, a.member.id)
			case d.job == nil: // an offset without a record has no lock (Q17)
			case d.member != a.member && !w.mayBeDeleted(q, r) && r.holds(d, a.interval):
				return w.violated(checks.Q3, q, r, "was acknowledged by %s while the lock of %s ran", a.member.id, d.member.id)
			}
		}
	}
	return true
}

// checkGaps checks Q17 on the replicated state of the broker that has just responded.
func (w *queueWorkload) checkGaps(e *client.ShareExchange, group string, topic *topicState) {
	b := w.t.brokerAt(e.Session.Addr)
	for _, a := range e.Acquired {
		if hasRecord(a) || !b.up() || w.t.exempt(checks.ExemptCorruptDelivery, b.mayServeCorruption()) {
			continue
		}
		w.reached["offsets acquired without a record"]++
		set, _ := node.Queues(b.running, topic.id, a.Partition)
		if state := set.Get(group); state != nil && state.At(a.Offset) == queue.Locked {
			w.t.violate(checks.Q17, "share group %s, %s-%d: offset %d is locked, but came without a record: %v",
				group, topic.plan.Name, a.Partition, a.Offset, state)
			return
		}
	}
}

// mayBeDeleted reports whether the operator has asked to delete a record, which also ends its lock.
func (w *queueWorkload) mayBeDeleted(q *queueHistory, r *recordHistory) bool {
	return w.t.exempt(checks.ExemptDeletedJob, r.offset < w.deleted[q.partition])
}

// checkRefusal fails the run if a request got INVALID_RECORD_STATE although its member certainly held the locks of all
// its records (Q6).
func (w *queueWorkload) checkRefusal(q *queueHistory, a *shareAck) bool {
	held := func(r *recordHistory) bool {
		return !w.mayBeDeleted(q, r) &&
			slices.ContainsFunc(r.deliveries, func(d *shareDelivery) bool {
				return d.member == a.member && r.holds(d, a.interval)
			})
	}
	if all(a.requestRecords, held) {
		return w.violated(checks.Q6, q, a.requestRecords[0],
			"could not be acknowledged by %s, which held all %d records of the request",
			a.member.id, len(a.requestRecords))
	}
	return true
}

// sent reports whether the record has an acknowledgement of the given kind with one of the given outcomes.
func (r *recordHistory) sent(kind client.AckType, outcomes ...client.Outcome) bool {
	return slices.ContainsFunc(r.acks, func(a *shareAck) bool {
		return a.kind == kind && slices.Contains(outcomes, a.outcome)
	})
}

// maybe reports whether an acknowledgement of a kind may have taken effect.
func (r *recordHistory) maybe(kind client.AckType) bool {
	return r.sent(kind, client.Acked, client.Unknown)
}

// mayBeExhausted reports whether a record can have been discarded at the delivery limit, counting lost fetches as
// deliveries. produced is a lower bound on the time when it was written.
func (q *queueHistory) mayBeExhausted(r *recordHistory, produced host.Instant) bool {
	last, available := &shareDelivery{}, produced
	if n := len(r.deliveries); n > 0 {
		last = r.deliveries[n-1]
		available = r.lockEnd(last)
	}
	unseen := q.lostFetches(interval{available, host.Never})
	return int(last.count)+unseen >= int(q.era.plan.Limit) && (unseen > 0 || !r.inherited(last))
}

// inherited reports whether a delivery's lock certainly outlived its broker, and was never acknowledged. The next
// leader cannot know whether the member received the record, so it must deliver it again.
func (r *recordHistory) inherited(d *shareDelivery) bool {
	return d.session.crashed && d.session.releases.until < r.lockEnd(d) &&
		!slices.ContainsFunc(r.acks, func(a *shareAck) bool {
			return a.kind == client.AckRelease && a.outcome != client.Refused &&
				(a.until > d.from || a.outcome == client.Unknown)
		})
}

package iosched

import "millrace/node/host"

// dispatch grants the requests that may start now, and sets the timer for the others. The caller holds the lock.
func (s *Scheduler) dispatch(now host.Instant) {
	for {
		var best *classQueue
		next := host.Never
		for c := range classes {
			q := &s.queues[c]
			if len(q.waiting) == 0 {
				continue
			}
			at := min(s.allowedAt(c, now), q.overdueAt())
			switch {
			case at > now:
				next = min(next, at)
			case best == nil || q.served < best.served:
				best = q
			}
		}
		if best == nil {
			s.setTimer(next)
			return
		}
		s.grantFirst(best, now)
	}
}

// allowedAt returns when the limits let a class start a piece, and records which of them delays it.
func (s *Scheduler) allowedAt(c Class, now host.Instant) host.Instant {
	if s.inFlight[background] >= s.windowBytes(now) {
		s.window.sample.full = true
		return host.Never
	}
	// A few writers make the segment writes, one after the other. They cannot fill the window with small ones, so the
	// other classes must leave them their share.
	if s.segmentWrites > 1 && s.queues[c].served > s.queues[Segments].served {
		return host.Never
	}
	if !s.contended(now) && c != Delete { // a deletion also delays the writes that come later
		return now
	}
	if !s.rateLimited(c) {
		return now
	}
	return max(s.throttle.allowedAt(now), s.queues[c].granted.Add(intervals[c]))
}

func (s *Scheduler) grantFirst(q *classQueue, now host.Instant) {
	r := q.waiting[0]
	q.waiting[0] = nil
	q.waiting = q.waiting[1:]
	if now < max(q.granted, r.arrived).Add(maxWait) { // an overdue grant is out of turn, and does not count
		s.chargeClass(r.grant)
	}
	q.granted = now
	s.begin(&r.grant, now)
	r.granted = true
	if r.waiter != nil {
		r.waiter.Wake()
	}
}

// chargeClass counts an operation towards the share of its class.
func (s *Scheduler) chargeClass(g Grant) {
	q := &s.queues[g.class]
	s.served = max(s.served, q.served)
	q.served = s.served + g.cost/weights[g.class]
}

// setTimer has dispatch called again no later than at. With host.Never, it ends the timer's task.
func (s *Scheduler) setTimer(at host.Instant) {
	previous := s.timerAt
	s.timerAt = at
	switch {
	case at == previous:
	case s.timer == nil && at != host.Never:
		w := s.tasks.NewWaiter()
		s.timer = w
		s.tasks.Go("io-scheduler", func() { s.runTimer(w, at) })
	case s.timer != nil && (at < previous || at == host.Never):
		s.timer.Wake()
	}
}

func (s *Scheduler) runTimer(w host.Waiter, at host.Instant) {
	for at != host.Never {
		w.WaitUntil(at)
		s.lock.Do(func() {
			s.dispatch(s.clock.Now())
			at = s.timerAt
			if at == host.Never {
				s.timer = nil
			}
		})
	}
}

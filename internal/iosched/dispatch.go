package iosched

import "millrace/node/host"

// dispatch grants the requests that may start now, and sets the timer for the others. The caller holds the lock.
func (s *Scheduler) dispatch(now host.Instant) {
	for {
		var best *classQueue
		var weight int64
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
				best, weight = q, weights[c]
			}
		}
		if best == nil {
			s.setTimer(next)
			return
		}
		s.grantFirst(best, weight, now)
	}
}

// allowedAt returns when the limits let a class start a piece, and records which of them delays it.
func (s *Scheduler) allowedAt(c Class, now host.Instant) host.Instant {
	if s.inFlight[background] >= s.windowBytes(now) {
		s.window.sample.full = true
		return host.Never
	}
	if !s.contended(now) {
		return now
	}
	return max(s.throttle.allowedAt(now), s.queues[c].granted.Add(intervals[c]))
}

func (s *Scheduler) grantFirst(q *classQueue, weight int64, now host.Instant) {
	r := q.waiting[0]
	q.waiting[0] = nil
	q.waiting = q.waiting[1:]
	if now < max(q.granted, r.arrived).Add(maxWait) { // an overdue grant is out of turn, and does not count
		s.served = max(s.served, q.served)
		q.served += r.grant.cost / weight
	}
	q.granted = now
	s.begin(&r.grant, now)
	r.granted = true
	if r.waiter != nil {
		r.waiter.Wake()
	}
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

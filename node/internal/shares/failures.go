package shares

import (
	"slices"
	"time"

	"millrace/node/host"
	"millrace/node/internal/share"
	"millrace/partition/queue"
)

const (
	// expiryLocks is for how many lock durations an expired lock is remembered.
	expiryLocks = 10
	// manyExpired is how many expired locks of an ordered group are a problem even if they expire together.
	manyExpired = 10
	// givenUpReported is how long the cluster's health mentions records that were given up without a dead letter.
	givenUpReported = time.Hour
	// lettersReported is how long dead letters count as recent.
	lettersReported = 15 * time.Minute
)

// streak counts the records of failures that follow each other. It ends at until, unless another one extends it.
type streak struct {
	records              int64
	since, until, warnAt host.Instant
}

func (s *streak) add(records int64, lasts time.Duration, now host.Instant) {
	if now >= s.until {
		*s = streak{since: now}
	}
	s.records += records
	s.until = now.Add(lasts)
}

// report marks the streak as a problem, and returns whether the log is due to mention it.
func (s *streak) report(now host.Instant) bool {
	if now < s.warnAt {
		return false
	}
	s.warnAt = now.Add(warnEvery)
	return true
}

// reported returns the records of a streak that is a problem now, or 0.
func (s *streak) reported(now host.Instant) int64 {
	if s.warnAt == 0 || now >= s.until {
		return 0
	}
	return s.records
}

// jobFailures is what has gone wrong with the jobs of a group in a topic, under this broker's leaderships.
type jobFailures struct {
	group            string
	topic            [16]byte
	expired, givenUp streak
	// letters counts the records that were given up for the dead letter topic.
	letters streak
	// skipped counts the offsets that the queues of the epoch skippedIn have started after.
	skipped   streak
	skippedIn queue.Epoch
}

// noteFailures counts the expired locks and the failed records of an applied write, for health, metrics and the log.
func (l *leader) noteFailures(q *ledQueue, w *share.Write) {
	givenUp, letters := w.GivenUp(), w.Letters()
	if w.Overdue+givenUp+letters == 0 {
		return
	}
	f, log := l.failuresOf(q.key), l.broker.Host.Log
	if w.Overdue > 0 {
		lock := q.state.Config().LockDuration
		f.expired.add(w.Overdue, expiryLocks*lock, l.now)
		// The locks of a worker that hangs once expire together, which is no reason for a warning unless it puts the
		// order of many keys at risk.
		recurs := l.now.Sub(f.expired.since) >= lock*3/4
		many := q.ordered() && f.expired.records >= manyExpired
		if (recurs || many) && f.expired.report(l.now) {
			log.Warn("locks of a share group keep expiring",
				"group", q.key.Group, "partition", q.at.ID, "records", f.expired.records)
		}
	}
	if givenUp > 0 {
		f.givenUp.add(givenUp, givenUpReported, l.now)
		if f.givenUp.report(l.now) {
			log.Warn("a share group without a dead letter topic has given up records",
				"group", q.key.Group, "partition", q.at.ID, "records", f.givenUp.records)
		}
	}
	if letters > 0 {
		f.letters.add(letters, lettersReported, l.now)
	}
	l.failuresChanged = true
}

// failuresOf returns the entry of a queue's group and topic. Of more than shownQueues entries, the oldest is dropped.
func (l *leader) failuresOf(key share.Key) *jobFailures {
	for i := range l.failures {
		if f := &l.failures[i]; f.group == key.Group && f.topic == key.Topic {
			return f
		}
	}
	l.failures = slices.DeleteFunc(l.failures, func(f jobFailures) bool {
		return l.now >= max(f.expired.until, f.givenUp.until, f.letters.until, f.skipped.until)
	})
	l.failures = append(l.failures, jobFailures{group: key.Group, topic: key.Topic})
	l.failures = l.failures[max(len(l.failures)-shownQueues, 0):]
	return &l.failures[len(l.failures)-1]
}

func (l *leader) publishFailures() {
	if l.failuresChanged {
		l.failuresChanged = false
		l.service.failures.Store(new(slices.Clone(l.failures)))
	}
}

// addFailures adds the current failures to the totals that of returns. They outlast a change of leader, but not the
// deletion of the group's queues.
func (s *Service) addFailures(of func(group, topic string) *Totals) {
	b := s.broker
	for _, f := range *s.failures.Peek() {
		image, now := b.Store.Catalog(), b.Host.Clock.Now()
		expired, givenUp := f.expired.reported(now), f.givenUp.reported(now)
		if groupConfig(b, image, f.group).String(deadLetterConfig) != "" {
			givenUp = 0
		}
		t, known := image.TopicByID(f.topic)
		if skipped := s.stillSkipped(image, &f); known && skipped > 0 {
			of(f.group, t.Name).Skipped = skipped
		}
		if known && now < f.letters.until {
			of(f.group, t.Name).RecentLetters = f.letters.records
		}
		if known && expired+givenUp > 0 && s.hostsQueue(f.group, f.topic, func(*queue.Queue) bool { return true }) {
			sum := of(f.group, t.Name)
			sum.Expiring, sum.GivenUp = expired, givenUp
		}
	}
}

// hostsQueue reports whether a replica of a topic on this broker has a matching queue of a group.
func (s *Service) hostsQueue(group string, topic [16]byte, matches func(*queue.Queue) bool) bool {
	for shard := range s.broker.Store.Shards {
		for id, set := range shard.AllQueues() {
			if id.Topic == topic && set.Get(group) != nil && matches(set.Get(group)) {
				return true
			}
		}
	}
	return false
}

package shares

import (
	"slices"
	"time"

	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/partition"
)

// Some clients fetch from one broker at a time, and wait at an idle one while keys are ready at another. A leader whose
// ready keys stay untaken therefore names the members that could take them to the other brokers, which then keep the
// empty fetches of those members short. A lost call costs only time, and an idle group causes none.

const (
	// readyPatience is how long ready keys wait for a fetch before they are announced.
	readyPatience = 10 * time.Millisecond
	// announceEvery limits the announcements of a broker, and announcedFor is how long one counts.
	announceEvery = 100 * time.Millisecond
	announcedFor  = 300 * time.Millisecond
)

// readyCall names the members for which the caller has ready keys.
type readyCall struct {
	// Members has the share.Member.Hash of each, in ascending order.
	Members []uint64 `json:"members"`
}

// noteReady tracks since when an ordered queue has had work without a break.
func (q *ledQueue) noteReady(hasWork bool, now host.Instant) {
	switch {
	case q.reading: // no plan can be made until the turn ends
	case !hasWork || !q.ordered():
		q.readySince = 0
	case q.readySince == 0:
		q.readySince = now
	}
}

// announceReady calls the other brokers if keys have waited for members that are not fetching from this one.
func (l *leader) announceReady() {
	b := l.broker
	if b.Standalone() {
		return
	}
	l.watchLogs()
	members := l.membersToCall()
	if len(members) == 0 {
		return
	}
	image := b.Store.Catalog()
	deadline := l.now.Add(announcedFor)
	for _, peer := range image.Brokers.All {
		if peer.Node != b.Config.NodeID && !peer.Fenced {
			b.Host.Tasks.Go("shares.ready", func() {
				core.CallPeer[struct{}](b, peer.Node, callReady, readyCall{members}, deadline)
			})
		}
	}
}

// watchLogs has the task woken by new records of the ordered queues that have members. Without a waiting fetch, nothing
// else would notice them.
func (l *leader) watchLogs() {
	var logs []*partition.Log
	listed := map[*partition.Log]bool{}
	for _, q := range l.all {
		if q.ordered() && !listed[q.at.Log] && l.sessions.Members(q.key, &q.members) > 0 {
			listed[q.at.Log] = true
			logs = append(logs, q.at.Log)
		}
	}
	if slices.Equal(logs, l.logs) {
		return
	}
	l.unwatchLogs()
	for _, log := range logs {
		log.Watch(l.service.waiter)
	}
	l.logs = logs
	l.service.waiter.Wake() // for what was appended before
}

func (l *leader) unwatchLogs() {
	for _, log := range l.logs {
		log.Unwatch(l.service.waiter)
	}
}

// membersToCall returns the members of an announcement if one is due, and sets the timer for the next.
func (l *leader) membersToCall() []uint64 {
	ready := map[share.Key]bool{}
	for _, q := range l.all {
		if q.readySince == 0 || l.sessions.Members(q.key, &q.members) == 0 {
			continue
		}
		due := max(q.readySince.Add(readyPatience), l.announceAt)
		if l.now >= due {
			ready[q.key] = true
			due = l.now.Add(announceEvery)
		}
		l.timer = min(l.timer, due)
	}
	if len(ready) == 0 {
		return nil
	}
	l.announceAt = l.now.Add(announceEvery)
	return l.sessions.Absent(ready, l.now)
}

func (s *Service) serveReady(_ host.Instant, call *readyCall) struct{} {
	if !s.inUse() {
		return struct{}{}
	}
	s.ask(func(l *leader) {
		waiting := l.sessions.NoteWorkElsewhere(call.Members, l.now.Add(announcedFor), l.now)
		for _, q := range l.all {
			if waiting[q.key.Group] {
				q.changed.Wake()
			}
		}
	})
	return struct{}{}
}

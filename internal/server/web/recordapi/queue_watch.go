package recordapi

import (
	"context"
	"maps"
	"slices"
	"time"

	"millrace/internal/system/ctxtime"
)

// source is the partitions of a topic that one broker leads. The leader is -1 for those that have none.
type source struct {
	leader     int32
	partitions []int32
}

// offer asks one waiting receive to fetch from a source. The receive sends how many jobs it wants at once, and later
// whether it got any.
type offer struct {
	source
	wants chan int
	found chan bool
}

// partitionsByLeader groups the assigned partitions by the leaders that this broker knows now.
func (s *subscription) partitionsByLeader() map[int32][]int32 {
	assigned := s.assigned.Load()
	if assigned == nil {
		return nil
	}
	byLeader := map[int32][]int32{}
	for _, p := range *assigned {
		_, leader, _ := s.member.gateway.Leader(s.topic, p)
		byLeader[leader] = append(byLeader[leader], p)
	}
	return byLeader
}

// maintain keeps one watch running for each topic and leader, until the member ends.
func (m *queueMember) maintain() {
	polls := map[int32]*leaderPoll{}
	var metadata any
	for m.ctx.Err() == nil {
		before := metadata
		metadata = m.gateway.Metadata()
		for _, s := range m.prune(metadata != before) {
			s.followLeaders(polls)
		}
		select {
		case <-time.After(retryPause):
		case <-m.adopted:
		case <-m.ctx.Done():
		}
	}
}

// followLeaders starts the watches anew if the leaders have changed.
func (s *subscription) followLeaders(polls map[int32]*leaderPoll) {
	current := s.partitionsByLeader()
	if maps.EqualFunc(s.watched, current, slices.Equal) {
		return
	}
	s.stopWatches()
	ctx, cancel := context.WithCancel(s.ctx)
	s.watched, s.stopWatches = current, cancel
	for leader, partitions := range current {
		poll := polls[leader]
		if poll == nil {
			poll = &leaderPoll{member: s.member, leader: leader, waiting: map[*interest]struct{}{}}
			polls[leader] = poll
		}
		s.member.tasks.Go(func() { s.watch(ctx, poll, source{leader, partitions}) })
	}
}

// watch offers a source to waiting receives whenever it has jobs. It also does so after an error, which the receive
// then meets and reports itself.
func (s *subscription) watch(ctx context.Context, poll *leaderPoll, from source) {
	var pause time.Duration
	for ctxtime.Sleep(ctx, pause) == nil {
		began := time.Now()
		ready := poll.await(ctx, fetchTopic(s.topicID, from.partitions))
		// The pause keeps jobs that cannot be fetched from causing a busy loop. If the leader has had none for a while,
		// the last offer has only lost a race.
		if time.Since(began) > pause {
			pause = 0
		}
		pause = min(2*pause+time.Millisecond, retryPause)
		if s.offerJobs(ctx, from, ready) {
			pause = 0
		}
	}
}

// offerJobs waits for a receive, and wakes as many others with it as the ready jobs are enough for, so that their locks
// share replicated writes. It reports whether any got jobs.
func (s *subscription) offerJobs(ctx context.Context, from source, ready int) (found bool) {
	o := offer{from, make(chan int, 1), make(chan bool, ready)}
	select {
	case s.offers <- o:
	case <-ctx.Done():
		return false
	}
	woken := 1
	for ready -= <-o.wants; ready > 0; {
		select {
		case s.offers <- o:
			woken++
			ready -= <-o.wants
		default:
			ready = 0
		}
	}
	for range woken {
		select {
		case ok := <-o.found:
			found = found || ok
		case <-ctx.Done():
		}
	}
	return found
}

package recordapi

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"millrace/internal/ctxtime"
)

// source is the partitions of a topic that one broker leads. The leader is -1 for those that have none.
type source struct {
	leader     int32
	partitions []int32
}

// offer asks one waiting receive to fetch from a source, and to report on found whether it got jobs.
type offer struct {
	source
	found chan<- bool
}

// partitionsByLeader groups the assigned partitions by the leaders that this broker knows now.
func (m *queueMember) partitionsByLeader() map[int32][]int32 {
	byLeader := map[int32][]int32{}
	for _, p := range *m.assigned.Load() {
		_, leader, _ := m.gateway.Leader(m.topic, p)
		byLeader[leader] = append(byLeader[leader], p)
	}
	return byLeader
}

// watchLeaders keeps one watch running for each leader, until the member ends.
func (m *queueMember) watchLeaders() {
	select {
	case <-m.joined:
	case <-m.ctx.Done():
	}
	for m.ctx.Err() == nil {
		ctx, cancel := context.WithCancel(m.ctx)
		var watches sync.WaitGroup
		watched := m.partitionsByLeader()
		for leader, partitions := range watched {
			watches.Go(func() { m.watch(ctx, source{leader, partitions}) })
		}
		_ = ctxtime.Poll(ctx, retryPause, func() (bool, error) { // it fails only when the member ends
			return !maps.EqualFunc(watched, m.partitionsByLeader(), slices.Equal), nil
		})
		cancel()
		watches.Wait()
	}
}

// watch offers a source to one waiting receive after another, for as long as it has jobs. It also does so after an
// error, which the receive then meets and reports itself.
func (m *queueMember) watch(ctx context.Context, s source) {
	var pause time.Duration
	for ctxtime.Sleep(ctx, pause) == nil {
		// A fetch of no records waits until there are some, and locks none.
		a, err := m.shareFetch(ctx, m.kafka, s, m.id, 0, longPoll)
		if err == nil && len(a.Topics) == 0 {
			pause = 0
			continue
		}
		found := make(chan bool, 1)
		select {
		case m.offers <- offer{s, found}:
		case <-ctx.Done():
		}
		select {
		case ok := <-found:
			// The pause keeps jobs that cannot be fetched from causing a busy loop.
			pause = min(2*pause+time.Millisecond, retryPause)
			if ok {
				pause = 0
			}
		case <-ctx.Done():
		}
	}
}

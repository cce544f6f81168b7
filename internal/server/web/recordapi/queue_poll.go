package recordapi

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/httpmember"
)

// A fetch that waits cannot take further topics, and to cancel it closes its connection. The long lane therefore waits
// for all topics that it finds at its start, and the short lane for later ones until the long lane starts again.
const (
	longLane = iota
	shortLane
	lanes

	shortPoll = 50 * time.Millisecond
)

// leaderPoll waits at one leader for jobs in all topics of a member, over at most two connections.
type leaderPoll struct {
	member *queueMember
	leader int32

	mu      sync.Mutex
	waiting map[*interest]struct{}
	running [lanes]bool
}

// interest is one call of await.
type interest struct {
	topic kmsg.ShareFetchRequestTopic
	ready chan int
	// inLongLane is guarded by leaderPoll.mu.
	inLongLane bool
}

// await returns how many jobs some partitions have, once there are any. It returns 1 after an error.
func (p *leaderPoll) await(ctx context.Context, topic kmsg.ShareFetchRequestTopic) int {
	i := &interest{topic: topic, ready: make(chan int, 1)}
	p.mu.Lock()
	p.waiting[i] = struct{}{}
	for lane, running := range p.running {
		if !running {
			p.running[lane] = true
			p.member.tasks.Go(func() { p.run(lane) })
			break
		}
	}
	p.mu.Unlock()
	select {
	case n := <-i.ready:
		return n
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waiting, i)
	return 1
}

// run polls in a lane for as long as it has interests.
func (p *leaderPoll) run(lane int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for list := p.interests(lane); len(list) > 0; list = p.interests(lane) {
		p.mu.Unlock()
		ready, err := p.fetch(lane, list)
		p.mu.Lock()
		for _, i := range list {
			n, listed := ready[i.topic.TopicID]
			if _, waits := p.waiting[i]; waits && (listed || err != nil) {
				delete(p.waiting, i)
				i.ready <- max(n, 1)
			}
		}
	}
	p.running[lane] = false
}

// interests returns those for the next fetch of a lane. The caller holds mu.
func (p *leaderPoll) interests(lane int) (list []*interest) {
	for i := range p.waiting {
		if lane == longLane || !i.inLongLane {
			i.inLongLane = lane == longLane
			list = append(list, i)
		}
	}
	return list
}

// fetch asks for no records, which waits until there are some and locks none. It returns their number by topic, which
// is 0 for a topic with an error.
func (p *leaderPoll) fetch(lane int, list []*interest) (map[[16]byte]int, error) {
	m, wait := p.member, longPoll
	if lane == shortLane {
		wait = shortPoll
	}
	q := newShareFetch(m.group, m.id, 0, wait)
	for _, i := range list {
		q.Topics = append(q.Topics, i.topic)
	}
	a, err := sendShareFetch(m.ctx, m.kafka[lane], p.leader, q)
	if err != nil {
		return nil, err
	}
	ready := map[[16]byte]int{}
	for _, t := range a.Topics {
		for _, partition := range t.Partitions {
			ready[t.TopicID] += int(tagValue(&partition.UnknownTags, httpmember.TagReady))
		}
	}
	return ready, nil
}

package shares

import (
	"slices"

	"millrace/node/internal/share"
)

// allowance returns how many more records the round may plan in a queue, and whether that number is exact.
// It runs in the leader task, as does the rest of this file.
func (f *fetch) allowance(l *leader, q *ledQueue) (records int64, exact bool) {
	pace, config := f.session.Pace, q.state.Config()
	if pace == nil {
		return f.maxRecords - f.planned, f.exact
	}
	limit, limited := pace.Limit(&config, l.now)
	if !limited {
		return f.maxRecords - f.planned, f.exact
	}
	if q.ordered() {
		// Shares add up before they are rounded, or a member would get a key of each partition beside idle members.
		workers := l.sessions.Members(q.key, &q.members) + q.receivers.Count(l.now)
		f.fairShare += q.state.FairShare(workers, l.now)
		limit = min(limit, max(int64(f.fairShare), 1))
	}
	return min(limit, f.maxRecords) - f.planned, true
}

// shortenWait ends the wait at an ordered queue early if the member has something else to do.
func (f *fetch) shortenWait(l *leader, q *ledQueue) {
	s, config := f.session, q.state.Config()
	if s.Pace == nil {
		return
	}
	wait, holding := s.Pace.Holding(&config, f.Arrived)
	switch {
	case holding && f.prefetches:
		f.deadline = min(f.deadline, f.Arrived.Add(wait))
	case l.now < s.WorkElsewhereUntil:
		f.deadline = min(f.deadline, f.Arrived.Add(share.ShortWait))
	}
	s.WaitsUntil = f.deadline
}

// postpones reports whether the fetch must leave the ready records of a queue to others, because its member is slow
// and may have work already. The fetch then responds at its deadline, without records.
func (f *fetch) postpones(l *leader, q *ledQueue) bool {
	pace, config := f.session.Pace, q.state.Config()
	if pace == nil || !f.prefetches || !config.Ordered || !pace.MayBeSlow() {
		return false
	}
	_, holding := pace.Holding(&config, l.now)
	if holding && pace.Slow() {
		return true
	}
	rank, leaders := f.rank(q)
	if leaders == 1 {
		return false
	}
	if f.acknowledges { // their results must not wait, so the next fetch is staggered instead
		return rank > 0
	}
	until, deliver := pace.Stagger(rank, f.began, f.maxDeadline, l.now)
	if !deliver {
		f.deadline = until
		f.session.WaitsUntil = until
	}
	return !deliver
}

// rank returns this broker's place among the leaders of a queue's topic, and their number. The order differs by member
// and changes every second, so that all leaders get workers. If wall clocks differ, a member may get several loads.
func (f *fetch) rank(q *ledQueue) (rank, leaders int) {
	own := f.Broker.Config.NodeID
	nodes := []int32{own}
	if t, ok := f.image.TopicByID(q.key.Topic); ok {
		for i := range t.Partitions {
			node, _, _, led := f.Broker.Cluster.PartitionLeader(t, i)
			if led && !slices.Contains(nodes, node) {
				nodes = append(nodes, node)
			}
		}
	}
	slices.Sort(nodes)
	const scatter = 0x9e3779b97f4a7c15 // Fibonacci hashing, so that jobs of a fixed duration do not meet the same order
	shift := (f.member.Hash() ^ uint64(f.Broker.Host.Clock.Wall().Unix())) * scatter >> 40
	return (slices.Index(nodes, own) + int(shift)) % len(nodes), len(nodes)
}

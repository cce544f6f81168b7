package shares

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/partition/queue"
)

const (
	// keysPerCall limits the size of a call to a leader, callTimeout its time, so that one silent broker does not hold up the rest.
	keysPerCall = 256
	callTimeout = 2 * time.Second
	// leaderPatience limits how long a partition without a leader is retried within one call of share.Leaders.
	leaderPatience = 2 * time.Second
)

// wireKey is a share.Key in a peer call. A group's name need not be valid UTF-8.
type wireKey struct {
	Group []byte     `json:"group"`
	Topic catalog.ID `json:"topic"`
	Index int32      `json:"index"`
	// Start is the offset of a reset.
	Start int64 `json:"start,omitempty"`
}

func toWire(k share.Key) wireKey {
	return wireKey{Group: []byte(k.Group), Topic: k.Topic, Index: k.Partition}
}

func (k wireKey) key() share.Key {
	return share.Key{Group: string(k.Group), Topic: k.Topic, Partition: k.Index}
}

// orderCall resets or closes queues.
type orderCall struct {
	Close       bool      `json:"close,omitempty"`
	LeaderEpoch int32     `json:"leaderEpoch"`
	Offset      int64     `json:"offset"`
	Keys        []wireKey `json:"keys"`
}

// Reset implements share.Leaders.
func (s *Service) Reset(keys []share.Key, starts []int64, epoch queue.Epoch, deadline host.Instant) []wire.ErrorCode {
	list := toWireAll(keys)
	for i := range list {
		list[i].Start = starts[i]
	}
	return s.order(false, list, epoch, deadline)
}

// Close implements share.Leaders.
func (s *Service) Close(keys []share.Key, epoch queue.Epoch, deadline host.Instant) []wire.ErrorCode {
	codes := s.order(true, toWireAll(keys), epoch, deadline)
	for i, code := range codes {
		if code == wire.ErrUnknownTopicId || code == wire.ErrUnknownTopicOrPartition {
			codes[i] = wire.ErrNone
		}
	}
	return codes
}

func (s *Service) order(closes bool, keys []wireKey, epoch queue.Epoch, deadline host.Instant) []wire.ErrorCode {
	same := func(code wire.ErrorCode) wire.ErrorCode { return code }
	return atLeaders(s, keys, deadline, same, same, func(node int32, some []wireKey, by host.Instant) []wire.ErrorCode {
		q := orderCall{Close: closes, LeaderEpoch: epoch.LeaderEpoch, Offset: epoch.Offset, Keys: some}
		if node == s.broker.Config.NodeID {
			return s.serveOrder(by.Add(-callTimeout), &q)
		}
		codes, _ := core.CallPeer[[]wire.ErrorCode](s.broker, node, callOrder, q, by)
		return codes
	})
}

func (s *Service) serveOrder(received host.Instant, q *orderCall) []wire.ErrorCode {
	a := queue.Action{Kind: queue.Reset, Epoch: queue.Epoch{LeaderEpoch: q.LeaderEpoch, Offset: q.Offset}}
	if q.Close {
		a.Kind = queue.Close
	}
	var results []*host.Future[wire.ErrorCode]
	s.ask(func(l *leader) {
		for _, k := range q.Keys {
			a.Group, a.Start = string(k.Group), k.Start
			results = append(results, l.order(k.key(), a))
		}
	})
	codes := slices.Repeat([]wire.ErrorCode{errUnknownOutcome}, len(q.Keys))
	for i, result := range results {
		if code, ok := result.GetUntil(received.Add(callTimeout)); ok {
			codes[i] = code
		}
	}
	return codes
}

// order proposes a reset or a close. The coordinator is asked again before the queue delivers anything more.
func (l *leader) order(key share.Key, a queue.Action) *host.Future[wire.ErrorCode] {
	result := host.NewFuture[wire.ErrorCode](l.broker.Host.Tasks)
	q, code := l.lead(key, true)
	if code != wire.ErrNone {
		result.Set(code)
		return result
	}
	void := func() { q.orders, q.confirmed, q.askAt = q.orders+1, false, 0 }
	void()
	q.firstReceive = firstReceive{}
	l.propose(q, func(code wire.ErrorCode) {
		void()
		result.Set(code)
	}, a)
	return result
}

// Positions implements share.Leaders.
func (s *Service) Positions(keys []share.Key, deadline host.Instant) []share.Position {
	codeOf := func(p share.Position) wire.ErrorCode { return p.Error }
	return atLeaders(s, toWireAll(keys), deadline, codeOf, noPosition, func(node int32, some []wireKey, by host.Instant) []share.Position {
		if node == s.broker.Config.NodeID {
			return s.servePositions(by.Add(-callTimeout), &some)
		}
		positions, _ := core.CallPeer[[]share.Position](s.broker, node, callPositions, some, by)
		return positions
	})
}

func noPosition(code wire.ErrorCode) share.Position {
	return share.Position{Start: -1, Lag: -1, LeaderEpoch: -1, Error: code}
}

func (s *Service) servePositions(received host.Instant, keys *[]wireKey) (positions []share.Position) {
	var barrier core.ReadBarrier
	for _, k := range *keys {
		at, code := s.broker.Cluster.Lookup(k.Topic, k.Index)
		if code == wire.ErrNone {
			barrier.Add(at.Shard).GetUntil(received.Add(callTimeout))
			if !barrier.Passed(at.Shard) {
				code = wire.ErrNotLeaderOrFollower
			}
		}
		var q *queue.Queue
		if code == wire.ErrNone {
			q, code = at.Queue(string(k.Group))
		}
		p := noPosition(code)
		if code == wire.ErrNone {
			p.LeaderEpoch = at.LeaderEpoch
		}
		if q != nil {
			p.Start, p.Lag = q.Start, q.Lag(at.Log.View().End)
		}
		positions = append(positions, p)
	}
	return positions
}

func toWireAll(keys []share.Key) []wireKey {
	list := make([]wireKey, len(keys))
	for i, k := range keys {
		list[i] = toWire(k)
	}
	return list
}

// leaderOf returns the last known leader of a queue's partition.
func (s *Service) leaderOf(image *catalog.Image, key share.Key) (int32, wire.ErrorCode) {
	t, ok := image.TopicByID(key.Topic)
	if !ok {
		return -1, wire.ErrUnknownTopicId
	}
	if key.Partition < 0 || int(key.Partition) >= len(t.Partitions) {
		return -1, wire.ErrUnknownTopicOrPartition
	}
	node, _, _, ok := s.broker.Cluster.PartitionLeader(t, int(key.Partition))
	if !ok {
		return -1, wire.ErrLeaderNotAvailable
	}
	return node, wire.ErrNone
}

// atLeaders returns a result for each key from its partition's leader, following changes of leader. call returns nil if it fails.
func atLeaders[R any](s *Service, keys []wireKey, deadline host.Instant, codeOf func(R) wire.ErrorCode, failed func(wire.ErrorCode) R,
	call func(node int32, some []wireKey, by host.Instant) []R,
) []R {
	clock := s.broker.Host.Clock
	results := slices.Repeat([]R{failed(wire.ErrLeaderNotAvailable)}, len(keys))
	for patience := min(deadline, clock.Now().Add(leaderPatience)); ; clock.Sleep(leaderAgain) {
		nodes, byNode := s.route(keys, deadline, func(i int) bool { return needsLeader(codeOf(results[i])) }, func(i int, code wire.ErrorCode) {
			results[i] = failed(code)
		})
		for _, node := range nodes {
			for indexes := range slices.Chunk(byNode[node], keysPerCall) {
				some := make([]wireKey, len(indexes))
				for j, i := range indexes {
					some[j] = keys[i]
				}
				got := call(node, some, min(deadline, clock.Now().Add(callTimeout)))
				if len(got) != len(some) {
					break
				}
				for j, i := range indexes {
					// Only route, which has the latest metadata, may say that a partition does not exist.
					if code := codeOf(got[j]); code != wire.ErrUnknownTopicId && code != wire.ErrUnknownTopicOrPartition {
						results[i] = got[j]
					}
				}
			}
		}
		if clock.Now() >= patience || !slices.ContainsFunc(results, func(r R) bool { return needsLeader(codeOf(r)) }) {
			return results
		}
	}
}

// route groups the indexes of the wanted keys by leader, and reports the keys that have none to fail.
func (s *Service) route(keys []wireKey, deadline host.Instant, wanted func(int) bool, fail func(int, wire.ErrorCode)) (nodes []int32, byNode map[int32][]int) {
	b := s.broker
	image, latest := b.Store.Catalog(), b.Standalone()
	byNode = map[int32][]int{}
	for i, k := range keys {
		if !wanted(i) {
			continue
		}
		node, code := s.leaderOf(image, k.key())
		if code != wire.ErrNone && !needsLeader(code) && !latest {
			newer, failure := b.Cluster.ReadCatalog(min(deadline, b.Host.Clock.Now().Add(b.ReadIndexTimeout())))
			if failure != wire.ErrNone {
				return nodes, byNode
			}
			image, latest = newer, true
			node, code = s.leaderOf(image, k.key())
		}
		if code != wire.ErrNone {
			fail(i, code)
			continue
		}
		if byNode[node] == nil {
			nodes = append(nodes, node)
		}
		byNode[node] = append(byNode[node], i)
	}
	return nodes, byNode
}

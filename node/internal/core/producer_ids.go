package core

import (
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
)

// ProducerIDs allocates producer ids from blocks that the catalog reserves for this broker. The rest of a block is discarded at
// shutdown, so an id is never reused.
type ProducerIDs struct {
	broker   *Broker
	requests *host.Queue[*host.Future[ProducerID]]
}

// ProducerID is an allocated id or an error.
type ProducerID struct {
	ID    int64
	Error wire.ErrorCode
}

func (b *Broker) startProducerIDs() *ProducerIDs {
	p := &ProducerIDs{broker: b, requests: host.NewQueue[*host.Future[ProducerID]](b.Host.Tasks, 1024, nil)}
	b.Host.Tasks.Go("node.producer-ids", p.run)
	return p
}

func (p *ProducerIDs) run() {
	b := p.broker
	var next, end int64
	var waiting []*host.Future[ProducerID]
	for more := true; more; {
		waiting, more = p.requests.Take(waiting[:0])
		for _, f := range waiting {
			answer := ProducerID{ID: -1}
			if next == end {
				c := catalog.AllocateProducerIDs{Node: b.Config.NodeID}
				result := b.Store.Change(c, b.Host.Clock.Now().Add(10*time.Second))
				if answer.Error = result.Error; answer.Error == wire.ErrNone {
					next, end = result.ProducerID, result.ProducerID+catalog.ProducerIDBlock
				}
			}
			if next < end {
				answer = ProducerID{ID: next}
				next++
			}
			f.Set(answer)
		}
	}
}

// Wait is Take for callers without a request.
func (p *ProducerIDs) Wait(most time.Duration) ProducerID {
	b := p.broker
	f := host.NewFuture[ProducerID](b.Host.Tasks)
	if p.requests.Put(f) {
		if answer, ok := f.GetUntil(b.Host.Clock.Now().Add(most)); ok {
			return answer
		}
	}
	return ProducerID{ID: -1, Error: wire.ErrCoordinatorNotAvailable}
}

// Take waits for an id until the deadline, until the request is closing, or until the broker has lost its quorum.
func (p *ProducerIDs) Take(c *Request, deadline host.Instant) ProducerID {
	f := host.NewFuture[ProducerID](c.Broker.Host.Tasks)
	if !p.requests.Put(f) {
		return ProducerID{ID: -1, Error: wire.ErrCoordinatorNotAvailable}
	}
	for {
		step := min(deadline, c.Now().Add(StallTimeout))
		if answer, ok := Await(c, f, step); ok {
			return answer
		}
		if step == deadline || c.Now() < step || !c.Broker.Cluster.HasQuorum() {
			return ProducerID{ID: -1, Error: wire.ErrRequestTimedOut}
		}
	}
}

func (p *ProducerIDs) stop() { p.requests.Close() }

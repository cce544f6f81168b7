package store

import (
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/host"
)

// minUpdateInterval batches the changes of a burst, such as the elections after the loss of a rack.
const minUpdateInterval = 20 * time.Millisecond

// publisher sends a voter's view to its subscribers: once in full, then as differences.
type publisher struct {
	// subscribers has the rounds since each subscriber's last request.
	subscribers ordered.Map[ordered.Int, int]
	// sent is the view that the subscribers have, and version its number.
	sent      sharedView
	version   uint64
	notBefore host.Instant
}

// due returns when the next update must be sent.
func (p *publisher) due(current *clusterView) host.Instant {
	if p.subscribers.Len() == 0 || p.sent == current.shared() {
		return host.Never
	}
	return p.notBefore
}

// handle starts or renews a subscription. The response to a renewal is an empty update, which reveals a lost one.
func (r subscribeRequest) handle(c *cluster) {
	p := &c.publisher
	if !c.topology.voter { // only a voter has links with all brokers
		return
	}
	if p.subscribers.Len() == 0 {
		p.sent = c.current.shared()
		p.version++
	}
	update := &viewUpdate{base: p.version}
	if _, known := p.subscribers.Get(ordered.Int(r.from)); r.full || !known {
		update = diffViews(sharedView{}, p.sent)
	}
	update.version = p.version
	p.subscribers = p.subscribers.Set(ordered.Int(r.from), 0)
	c.set.links.Tell(r.from, messageView, update.encode())
}

// sendView sends the changes of the view to the subscribers. In a round it drops those that have stopped renewing.
func (c *cluster) sendView(now host.Instant, round bool) {
	p := &c.publisher
	if round {
		for node, rounds := range p.subscribers.All {
			if rounds < expireAfterRounds && c.topology.voter {
				p.subscribers = p.subscribers.Set(node, rounds+1)
			} else {
				p.subscribers = p.subscribers.Delete(node)
			}
		}
	}
	if now < p.due(&c.current) {
		return
	}
	update := diffViews(p.sent, c.current.shared())
	update.base, update.version = p.version, p.version+1
	p.sent, p.version, p.notBefore = c.current.shared(), update.version, now.Add(minUpdateInterval)
	message := update.encode()
	for node := range p.subscribers.All {
		c.set.links.Tell(int32(node), messageView, message)
	}
}

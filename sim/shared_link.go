package sim

import "slices"

// sharedLink is one direction of a limited network interface. The connections with bytes to send get equal shares of it,
// as TCP gives them. With one queue for all, a heartbeat would wait for the windows of all other connections.
type sharedLink struct {
	// flows are those with a chunk, in the order in which they got one.
	flows []*flow
	// served is the nanoseconds of the link that a flow would have had by the time updated if it had always been there.
	served, updated int64
	// wakeAt is the time of the link's earliest timer, or 0.
	wakeAt int64
}

// flow is the chunks of one connection that wait for one sharedLink.
type flow struct{ chunks []share }

// share is a chunk in a flow. It has passed when sharedLink.served reaches end.
type share struct {
	end     int64
	transit *transit
}

// transit is something that a connection has sent. It goes on once it has passed its links, after all earlier ones.
type transit struct {
	conn   *conn
	links  int
	arrive func()
}

// add queues a chunk that would take ns if it had the link for itself.
func (l *sharedLink) add(w *World, f *flow, ns int64, t *transit) {
	l.advance(w.now)
	start := l.served
	if n := len(f.chunks); n > 0 {
		start = f.chunks[n-1].end
	} else {
		l.flows = append(l.flows, f)
	}
	f.chunks = append(f.chunks, share{start + ns, t})
	l.schedule(w)
}

// next returns the flow whose chunk passes first, and when that is unless another flow joins. There must be a flow.
func (l *sharedLink) next() (index int, at int64) {
	for i, f := range l.flows {
		if f.chunks[0].end < l.flows[index].chunks[0].end {
			index = i
		}
	}
	return index, l.updated + (l.flows[index].chunks[0].end-l.served)*int64(len(l.flows))
}

// advance serves the flows up to a time.
func (l *sharedLink) advance(now int64) {
	for len(l.flows) > 0 {
		i, at := l.next()
		if at > now {
			flows := int64(len(l.flows))
			each := (now - l.updated) / flows
			l.served += each
			l.updated += each * flows
			return
		}
		f := l.flows[i]
		passed := f.chunks[0]
		f.chunks[0] = share{} // its bytes can be collected
		f.chunks = f.chunks[1:]
		if len(f.chunks) == 0 {
			l.flows = slices.Delete(l.flows, i, i+1)
		}
		l.served, l.updated = passed.end, at
		passed.transit.links--
		passed.transit.conn.releaseTransits()
	}
	l.updated = now
}

// schedule sets a timer for the next chunk, unless there is an earlier one.
func (l *sharedLink) schedule(w *World) {
	if len(l.flows) == 0 {
		return
	}
	_, at := l.next()
	if l.wakeAt != 0 && l.wakeAt <= at {
		return
	}
	l.wakeAt = at
	w.timers.push(timer{at: at, run: func() {
		if l.wakeAt == at {
			l.wakeAt = 0
			l.advance(w.now)
			l.schedule(w)
		}
	}})
}

// carry does something at the other end once bytes have passed the limited interfaces of both ends. The two are
// independent, so that a sender's backlog does not keep the receiver idle for other senders.
func (c *conn) carry(bytes int64, arrive func()) {
	from, to := c.inc.node, c.peer.inc.node
	limited := from.hardware != nil || to.hardware != nil
	if bytes == 0 || from == to || !limited {
		c.later(arrive)
		return
	}
	t := &transit{conn: c, arrive: arrive}
	for _, n := range []*Node{from, to} {
		if n.hardware != nil {
			t.links++
		}
	}
	c.transits = append(c.transits, t)
	if from.hardware != nil {
		from.egress.add(c.world, &c.leaving, timeFor(bytes, from.hardware.Network), t)
	}
	if to.hardware != nil {
		to.ingress.add(c.world, &c.entering, timeFor(bytes, to.hardware.Network), t)
	}
}

// releaseTransits sends on, in their order, the transits that have passed their links.
func (c *conn) releaseTransits() {
	for len(c.transits) > 0 && c.transits[0].links == 0 {
		c.propagate(c.transits[0].arrive)
		c.transits[0] = nil
		c.transits = c.transits[1:]
	}
}

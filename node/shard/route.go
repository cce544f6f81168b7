package shard

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/catalog"
	"millrace/node/relay"
	"millrace/node/shard/internal/hosted"
)

// A leader may feed a follower through the bucket (decision 40). The append then waits in the follower's send window until its
// payload is uploaded, and carries a reference in its Context instead. The link is always the fallback: see fallBack.

const (
	// inlineBytes is the size up to which a payload is no larger than its reference.
	inlineBytes = 128
	// migrationTicks is how long a shard stays on links after an entry of a migration or an import. Those wait for each
	// commit before they send more.
	migrationTicks = 20
	// copiesTicks is how long a min.insync.replicas above the majority is remembered.
	copiesTicks = 200
	// awaitsBucketTicks is how long Status.AwaitsBucket stays set after the last upload.
	awaitsBucketTicks = 20
	// avoidTicks is how long Shard.AvoidBucket lasts.
	avoidTicks = 40
)

var (
	errDownloadLate   = errors.New("it has not acknowledged records from the bucket in time")
	errDownloadFailed = errors.New("it could not read records from the bucket; its log has the reason")
)

// routing is a leader's state of the route through the bucket. The zero value feeds all followers over links.
type routing struct {
	// route is the shard's, or RouteLink if all followers are in this zone.
	route catalog.Route
	// linksUntil is the tick before which all followers use links.
	linksUntil int
	// mixedUntil is the tick before which RouteBucket means RouteMixed.
	mixedUntil int
	// delaysCommits is set while a commit needs a follower that uses the bucket. delayedThrough is the last entry that waited
	// for it.
	delaysCommits  bool
	delayedThrough uint64
	// copies is the most durable copies that a batch has required since copiesTick.
	copies, copiesTick int
	hedging            hedging
	// awaitsBucketUntil is the tick before which commits are taken to wait for the bucket.
	awaitsBucketUntil int
	// offers are the entries that were offered to the relay in this turn. Raft makes their appends for all followers together.
	offers []offer
}

// offer is the result of relay.Relay.Offer for an entry.
type offer struct {
	entry  *raftpb.Entry
	ticket *relay.Ticket
}

// tickRoutes falls back to the link for followers that are late, and then chooses those that use the bucket.
func (r *replicator) tickRoutes() {
	if r.o.Relay == nil || !r.serving || r.id == 0 {
		return
	}
	x := &r.routing
	for _, m := range r.tracker.peers {
		if since, waits := m.flow.downloadingSince(); waits && r.host.Clock.Now().Sub(since) > r.o.Relay.Timeout() {
			r.routeFailed(m, errDownloadLate)
		}
	}
	if r.ticks-x.copiesTick > copiesTicks {
		x.copies = 0
	}
	ownDiskLate := len(r.pipeline.storing) > 0 && r.ticks-r.pipeline.storing[0].tick > 1
	if x.route == catalog.RouteMixed && r.ticks == x.linksUntil && ownDiskLate {
		x.linksUntil++
	}
	r.assignRoutes()
}

// assignRoutes sets viaBucket for the followers in other zones that are in sync. With RouteMixed it leaves out as many as
// an acknowledgement needs: those that are on the link already, and then those that are furthest ahead.
func (r *replicator) assignRoutes() {
	x := &r.routing
	x.route = catalog.RouteLink
	needed := max(r.tracker.majority(), x.copies) - 1
	var distant []*peerState
	for _, m := range r.tracker.peers {
		route := r.o.Route(r.id, m.Node)
		x.route = max(x.route, route)
		if route != catalog.RouteLink && m.inSync && r.ticks >= x.linksUntil && !r.transferring {
			distant = append(distant, m)
			continue
		}
		r.useLink(m)
		if m.inSync {
			needed--
		}
	}
	if r.ticks < x.mixedUntil {
		x.route = min(x.route, catalog.RouteMixed)
	}
	x.delaysCommits = x.route == catalog.RouteBucket && needed > 0
	slices.SortStableFunc(distant, func(a, b *peerState) int {
		switch {
		case a.viaBucket == b.viaBucket:
			return cmp.Compare(b.match, a.match)
		case a.viaBucket:
			return 1
		}
		return -1
	})
	for i, m := range distant {
		if x.route == catalog.RouteMixed && i < needed {
			r.useLink(m)
		} else {
			m.viaBucket = true
		}
	}
}

// useLink feeds a follower over the link, beginning with what it has not acknowledged.
func (r *replicator) useLink(m *peerState) {
	m.viaBucket = false
	r.fallBack(&m.flow)
}

// useLinks feeds all followers over links for some ticks.
func (r *replicator) useLinks(ticks int) {
	r.routing.linksUntil = max(r.routing.linksUntil, r.ticks+ticks)
	for _, m := range r.tracker.peers {
		r.useLink(m)
	}
}

// routeFailed reports a failed download to the relay, and resends this shard's entries.
func (r *replicator) routeFailed(m *peerState, reason error) {
	if m.flow.routedThrough == 0 {
		return
	}
	r.o.Relay.Failed(m.Node, reason)
	r.fallBack(&m.flow)
}

// adaptRoutes takes followers off the bucket if the entries about to be proposed would wait for it needlessly.
func (r *replicator) adaptRoutes(built []*hosted.Proposal) {
	x := &r.routing
	if x.route == catalog.RouteLink {
		return
	}
	before := x.copies
	for _, p := range built {
		if p.Migrates() {
			r.useLinks(migrationTicks)
		}
		for _, w := range p.Waits {
			if w.Copies >= x.copies {
				x.copies, x.copiesTick = w.Copies, r.ticks
			}
		}
	}
	if x.copies > before {
		r.assignRoutes()
	}
}

// hold prepares an append for a follower's send window.
func (r *replicator) hold(to *peerState, m *raftpb.Message) heldAppend {
	ticket := r.ticketFor(to, m)
	waits := ticket != nil || to.flow.routedThrough != 0
	if x := &r.routing; waits && x.delaysCommits {
		x.delayedThrough = max(x.delayedThrough, to.flow.last)
	}
	if ticket != nil {
		to.flow.routedThrough = to.flow.last
		return heldAppend{m, ticket, ticket.Payload}
	}
	h := heldAppend{Message: m}
	if to.flow.routedThrough == 0 || len(m.GetEntries()) != 1 {
		return h
	}
	if carried, _ := r.window.carried(m.GetEntries()[0]); carried.Payload.Size() <= inlineBytes {
		h.payload = bytes.Join(carried.Payload.Parts, nil)
	}
	return h
}

// ticketFor returns the place in the bucket of an append's payload, or nil if it must take the link. So do probes, and
// appends to a follower that is catching up.
func (r *replicator) ticketFor(to *peerState, m *raftpb.Message) *relay.Ticket {
	if !r.takesReferences(to) || len(m.GetEntries()) != 1 {
		return nil
	}
	x, entry := &r.routing, m.GetEntries()[0]
	i := slices.IndexFunc(x.offers, func(o offer) bool { return o.entry == entry })
	if i < 0 {
		i = len(x.offers)
		x.offers = append(x.offers, offer{entry, r.offer(entry)})
	}
	ticket := x.offers[i].ticket
	if ticket == nil || !ticket.Covers(to.Node) {
		return nil
	}
	if x.route == catalog.RouteBucket {
		x.awaitsBucketUntil = r.ticks + awaitsBucketTicks
	}
	return ticket
}

// takesReferences reports whether a follower's next payload may go through the bucket. It must have acknowledged an append
// since the last loss, and must not be catching up. What it lacks is limited, since its send window keeps those payloads.
func (r *replicator) takesReferences(m *peerState) bool {
	f := &m.flow
	behind := len(f.held) > 0 && f.routedThrough == 0
	if !m.viaBucket || m.diskFull || f.widened == 0 || behind {
		return false
	}
	_, acknowledged := r.window.sumsThrough(m.match)
	_, applied := r.window.sumsThrough(max(r.applied, m.match))
	return int64(applied-acknowledged) <= r.limits.inflight()
}

// offer passes an entry's payload to the relay, if it is still in memory.
func (r *replicator) offer(entry *raftpb.Entry) *relay.Ticket {
	carried, ok := r.window.carried(entry)
	if !ok || carried.Payload.Size() <= inlineBytes {
		return nil
	}
	var nodes []int32
	for _, m := range r.tracker.peers {
		if r.takesReferences(m) && m.flow.last <= entry.GetIndex() {
			nodes = append(nodes, m.Node)
		}
	}
	return r.o.Relay.Offer(carried.Payload, nodes, uploadWatcher{r.Shard})
}

// uploadWatcher wakes a shard when its payloads are uploaded.
type uploadWatcher struct{ shard *Shard }

// Uploaded implements relay.Watcher.
func (w uploadWatcher) Uploaded() { w.shard.inbox.Post(uploadedEvent{}) }

type uploadedEvent struct{}

func (uploadedEvent) handle(r *replica) {
	if !r.participates() {
		return
	}
	for _, m := range r.tracker.peers {
		r.replicator.sendHeld(&m.flow)
	}
}

// AwaitsBucket reports whether the shard's commits take as long as the bucket does, which is no sign of overload.
func (s *Shard) AwaitsBucket() bool { return s.status.Peek().AwaitsBucket }

// AvoidBucket makes a shard with catalog.RouteBucket commit over links for a moment, as with catalog.RouteMixed. That
// includes the entries that are waiting.
func (s *Shard) AvoidBucket() { s.inbox.Post(avoidBucketEvent{}) }

type avoidBucketEvent struct{}

func (avoidBucketEvent) handle(r *replica) {
	if !r.participates() || !r.serving {
		return
	}
	r.replicator.routing.mixedUntil = r.ticks + avoidTicks
	if r.replicator.routing.route == catalog.RouteBucket {
		r.replicator.assignRoutes()
	}
}

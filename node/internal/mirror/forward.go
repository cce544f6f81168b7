package mirror

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/shard"
	"millrace/partition"
)

const (
	// A connection is no longer read once it has maxQueuedBatches in its lanes, and maxQueuedRequests more.
	maxQueuedBatches  = 4096
	maxQueuedRequests = 8
	// forwardTick is how often a forwarder with work checks deadlines, leaders and the end of a cutover.
	forwardTick = 20 * time.Millisecond
)

// forwardingClient is a connection's state. It belongs to the read task.
type forwardingClient struct {
	forwarder *forwarder
	unflushed []*forwardedBatch
}

// forwardedBatch is a client's batch until it has a result.
type forwardedBatch struct {
	shard.ClientBatch
	result            *shard.Pending
	arrived, deadline host.Instant
	// guarded is set if the batch may have overtaken an earlier one of its producer; see overtakes.
	guarded bool
	// rejected is when the source first refused the batch's sequence, or 0. confirmed is progress.confirmed as of its
	// last request.
	rejected, confirmed host.Instant
	// inFlight counts the batch from its request to the source until its result. It is nil at other times.
	inFlight *host.Counter
	// write is what the source has accepted for it.
	// alone is set once the source has rejected it as part of a merged one.
	write *sourceWrite
	alone bool
	// answer is the source's result, and appended that of the shard after a cutover.
	answer   shard.Result
	appended *shard.Pending
}

// forwarder is the task that takes one connection's batches to their sources, and after a cutover to their shards.
type forwarder struct {
	*Service
	closing       func() bool
	authenticated bool
	waiter        host.Waiter
	inbox         *host.Queue[[]*forwardedBatch]
	// ordering is above 0 while a batch that went straight to its shard could overtake another. It counts the batches
	// that have neither a result nor reached their shard, and one more while retriesUntil is set.
	ordering *host.Counter
	// retriesUntil is until when the client may send the successors of a failed batch before its retry, or 0.
	retriesUntil host.Instant

	lanes    []*lane
	byID     map[partition.ID]*lane
	requests []*forwardRequest
}

// Forwards implements records.Forwarder.
func (s *Service) Forwards(image *catalog.Image, t *catalog.Topic) bool {
	l := s.rollingOf(image, t.ID)
	return l != nil && l.forwards(t.Name)
}

// Intercepts implements records.Forwarder.
func (s *Service) Intercepts(c *core.Request, image *catalog.Image, log *partition.Log) bool {
	if f := s.clients.Of(c.Client).forwarder; f != nil && f.ordering.Load() > 0 {
		return true
	}
	return !s.writable(image, log) && s.rollingOf(image, log.ID().Topic) != nil
}

// writable reports whether a failover has reached a partition's log and its shard's settings. Before that, the shard
// would refuse a batch.
func (s *Service) writable(image *catalog.Image, log *partition.Log) bool {
	x := image.ImportOf(log.ID().Topic)
	return !x.Active && log.View().Import.Number >= x.Number && *s.reconciled.Load() >= x.Number
}

// Forward implements records.Forwarder.
func (s *Service) Forward(c *core.Request, b shard.ClientBatch, deadline host.Instant) *shard.Pending {
	k := s.clients.Of(c.Client)
	if k.forwarder == nil {
		k.forwarder = s.startForwarder(c)
	}
	if b.Hold != nil {
		b.Hold.Retain()
	}
	result := host.NewFuture[shard.Result](s.broker.Host.Tasks)
	k.forwarder.ordering.Add(1)
	queued := &forwardedBatch{ClientBatch: b, result: result, arrived: c.Arrived, deadline: deadline}
	k.unflushed = append(k.unflushed, queued)
	return result
}

// Flush implements records.Forwarder.
func (s *Service) Flush(c *core.Request) {
	k := s.clients.Of(c.Client)
	if !k.forwarder.inbox.Put(k.unflushed) {
		for _, b := range k.unflushed {
			k.forwarder.finish(b, shard.Result{Error: wire.ErrNotLeaderOrFollower})
		}
	}
	k.unflushed = nil
}

func (s *Service) clientClosed(c *core.Client) {
	if f := s.clients.Of(c).forwarder; f != nil {
		f.inbox.Close()
	}
}

func (s *Service) startForwarder(c *core.Request) *forwarder {
	t := s.broker.Host.Tasks
	f := &forwarder{
		Service: s, closing: c.Connection.Closing, authenticated: c.Principal.User() != access.Anonymous,
		waiter: t.NewWaiter(), ordering: host.NewCounter(t), byID: map[partition.ID]*lane{},
	}
	f.inbox = host.NewQueue[[]*forwardedBatch](t, maxQueuedRequests, f.waiter)
	if !s.tasks.Tasks().Go("mirror.forwarder", f.run) {
		f.inbox.Close()
	}
	return f
}

// run ends when the connection has closed or the broker stops, and every batch has its result.
func (f *forwarder) run() {
	g := f.tasks.Tasks()
	g.Stopping().Watch(f.waiter)
	for {
		if g.Stopped() {
			f.inbox.Close()
		}
		received, open := f.receive()
		f.collectResponses()
		f.advance(g.Stopped())
		switch {
		case received:
		case len(f.lanes) > 0:
			f.waiter.WaitUntil(f.now().Add(forwardTick))
		case !open:
			g.Stopping().Unwatch(f.waiter)
			return
		case f.inbox.Len() > 0:
		case f.retriesUntil != 0:
			f.waiter.WaitUntil(f.retriesUntil)
		default:
			f.waiter.Wait()
		}
	}
}

// receive moves new batches to the queues of their partitions, unless those are full.
func (f *forwarder) receive() (received, open bool) {
	queued := 0
	for _, l := range f.lanes {
		queued += len(l.queued)
	}
	if queued >= maxQueuedBatches {
		return false, true
	}
	requests, open := f.inbox.Drain(nil)
	for _, b := range slices.Concat(requests...) {
		l := f.byID[b.Partition]
		if l == nil {
			l = &lane{forwarder: f, id: b.Partition}
			f.byID[l.id] = l
			f.lanes = append(f.lanes, l)
		}
		l.queued = append(l.queued, b)
	}
	return len(requests) > 0, open
}

// advance does all that is possible now for each partition, and forgets those that have no batch left.
func (f *forwarder) advance(stopping bool) {
	if f.retriesUntil != 0 && f.now() >= f.retriesUntil {
		f.retriesUntil = 0
		f.ordering.Add(-1)
	}
	image := f.broker.Store.Catalog()
	var kept, served []*lane
	for _, l := range f.lanes {
		wasSending := len(l.sending) > 0
		l.advance(image, stopping)
		switch {
		case len(l.sending) > 0 && !wasSending:
			served = append(served, l)
		case len(l.queued)+len(l.sending)+len(l.written) > 0:
			kept = append(kept, l)
		default:
			l.watch(nil)
			delete(f.byID, l.id)
		}
	}
	f.lanes = append(kept, served...) // a partition that did not fit into a request comes first in the next one
	f.sendRequests()
}

// finish gives a batch its result.
func (f *forwarder) finish(b *forwardedBatch, result shard.Result) {
	gap := result.Error == wire.ErrOutOfOrderSequenceNumber || result.Error == wire.ErrUnknownProducerId
	if gap && b.guarded { // librdkafka would bump its epoch, and so duplicate its undecided batches
		result = overtaken
	}
	b.endFlight()
	if b.Hold != nil {
		b.Hold.Release()
	}
	if b.appended == nil {
		f.ordering.Add(-1)
	}
	b.result.Set(result)
}

func (b *forwardedBatch) endFlight() {
	if b.inFlight != nil {
		b.inFlight.Add(-1)
		b.inFlight = nil
	}
}

// fail gives a batch an error that the client retries. The response may wait behind others until the deadline.
func (f *forwarder) fail(b *forwardedBatch, code wire.ErrorCode, why error) {
	if f.retriesUntil == 0 {
		f.ordering.Add(1)
	}
	f.retriesUntil = max(f.retriesUntil, max(f.now(), b.deadline).Add(retryWindow))
	f.finish(b, shard.Result{Error: code, Message: "forwarding to the mirror's source: " + why.Error()})
}

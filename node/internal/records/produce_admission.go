package records

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/admission"
	"millrace/node/internal/core"
	"millrace/node/shard"
)

// A produce request waits at the admission gate, and then in the backlogs of its shards. If its timeout passes or its connection
// closes meanwhile, the connection is abandoned: none of its waiting or later batches is written, and it is closed after the
// responses to those that were. The client thus retries a suffix of what it sent, in order. Requests with acks=0 are exempt.

const (
	// abandonAfter is how long a request must have waited before the state of its connection matters. A client may end its own
	// side of the stream and still read the responses.
	abandonAfter = time.Second
	// abandonedPause is how long an abandoned connection is not read, since nothing that follows would be written.
	abandonedPause = 10 * time.Second
)

// producerState is a connection's state of admission. The read task owns it; the write task uses origin and unfinished after the
// first request.
type producerState struct {
	flow   admission.Flow
	origin *shard.Origin
	// unfinished counts the requests that were admitted and have no response yet.
	unfinished *host.Counter
	// unanswered is set once the connection has sent a request with acks=0.
	unanswered bool
}

// admit waits for the request's turn, and reports whether its batches may be written. It runs in the read task.
func (p *produceRun) admit() bool {
	c, k := p.req, &p.client.producer
	if k.origin == nil {
		k.origin, k.unfinished = shard.NewOrigin(c.Broker.Host.Tasks), host.NewCounter(c.Broker.Host.Tasks)
	}
	p.admitted = c.Arrived
	if p.acks == 0 || !k.origin.Abandoned() {
		p.awaitTurn()
	}
	k.unfinished.Add(1) // before the check, so that closeIfAbandoned sees this request or this request sees the abandonment
	k.unanswered = k.unanswered || p.acks == 0
	if p.acks == 0 || !k.origin.Abandoned() {
		return true
	}
	if !k.unanswered {
		c.Connection.Pause(abandonedPause)
	}
	return false
}

// awaitTurn passes the gate, or abandons the connection.
func (p *produceRun) awaitTurn() {
	if p.service.admitsAll {
		return
	}
	c, k := p.req, &p.client.producer
	defer c.EndWait(c.BeginWait())
	ticket, ok := p.service.gate.Enter(&k.flow, len(c.Frame.Bytes()), c.Arrived, p.deadline, p.givenUp)
	if ticket == nil && ok {
		return
	}
	p.ticket, p.admitted = ticket, c.Now()
	if p.admitted.Sub(c.Arrived) >= abandonAfter {
		ok = ok && !p.givenUp()
	}
	if !ok && p.acks != 0 {
		k.origin.Abandon()
	}
}

// givenUp reports whether a request that has waited for abandonAfter should wait no longer.
func (p *produceRun) givenUp() bool {
	if p.acks == 0 {
		return p.req.Closing()
	}
	return p.req.Closing() || p.req.Connection.PeerClosed() || p.client.producer.origin.Abandoned()
}

// abandonIfQueued stops the shards from writing batches that still wait after the client has given up. It runs in the write task.
func (p *produceRun) abandonIfQueued(now host.Instant) {
	origin := p.client.producer.origin
	if now.Sub(p.req.Arrived) < abandonAfter || !origin.Queued() {
		return
	}
	if now >= p.deadline || p.req.Closing() || p.req.Connection.PeerClosed() {
		origin.Abandon()
	}
}

// slowForReassignment mutes the connection while a partition's reassignment cannot gain on its producers. The batch
// itself is written at once, so it holds no ticket meanwhile.
func (p *produceRun) slowForReassignment(part *producedPartition) {
	limit, clock := part.traffic.Limit, p.req.Broker.Host.Clock
	if delay := limit.Charge(clock, part.bytes); delay > 0 {
		p.req.Connection.Throttle(delay, func() bool { return limit.Rate(clock) == 0 })
	}
}

// shardAcks returns the acks for the request's batches. The gate must learn when a request with acks=0 is written, too.
func (p *produceRun) shardAcks() int16 {
	if p.acks == 0 && p.ticket != nil {
		return 1
	}
	return p.acks
}

// holdTicket makes sure that the ticket is returned even if the request is never finished. It runs in the read task.
func (p *produceRun) holdTicket() {
	ticket := p.ticket
	if ticket == nil {
		return
	}
	var batches queuedBatches
	for i := range p.parts {
		if part := &p.parts[i]; part.pending != nil {
			batches = append(batches, queuedBatch{part.shard, part.pending})
		}
	}
	if p.acks == -1 && batches.awaitBucket() { // its latency says nothing about this broker's load
		p.Release()
		return
	}
	if p.acks != 0 && !p.req.Connection.BehindOtherAPI() {
		p.service.gate.Track(ticket, batches.idle)
		p.req.Pin(p)
		return
	}
	// The write task will not wait for this request, or only after another, such as a long poll.
	p.ticket = nil
	gate, deadline := p.service.gate, p.admitted.Add(minProduceTimeout)
	p.req.Broker.Host.Tasks.Go("records.await-append", func() {
		written := false
		for _, b := range batches {
			result, ok := b.pending.GetUntil(deadline)
			written = written || !ok || result.Error == wire.ErrNone
		}
		gate.Leave(ticket, written)
	})
}

// queuedBatch is a batch that a shard has received.
type queuedBatch struct {
	shard   *shard.Shard
	pending *shard.Pending
}

type queuedBatches []queuedBatch

// idle reports whether each batch has its result, or is in a shard that cannot commit it now.
func (l queuedBatches) idle() bool {
	for _, b := range l {
		_, done := b.pending.Try()
		status := b.shard.Status()
		hasQuorum := status.Pair.Alone || 2*len(status.InSync) > len(b.shard.Members())
		if !done && hasQuorum {
			return false
		}
	}
	return true
}

// awaitBucket reports whether a batch is in a shard whose commits wait for the bucket.
func (l queuedBatches) awaitBucket() bool {
	return slices.ContainsFunc(l, func(b queuedBatch) bool { return b.shard.AwaitsBucket() })
}

// Release returns the ticket of a request that was dropped, or that the gate should not wait for.
func (p *produceRun) Release() {
	if p.ticket != nil {
		p.service.gate.Leave(p.ticket, false)
		p.ticket = nil
	}
}

// leave returns the ticket and sets the throttle time, once the results of the batches are known. It runs in the write task.
func (p *produceRun) leave() {
	if p.ticket == nil {
		return
	}
	written := slices.ContainsFunc(p.parts, func(part producedPartition) bool {
		return part.pending != nil && (part.code == wire.ErrNone || part.code == wire.ErrRequestTimedOut)
	})
	if throttle := p.service.gate.Leave(p.ticket, written); throttle > 0 {
		p.req.AdviseThrottle(throttle)
		p.service.throttled.Add(1)
	}
	p.ticket = nil
}

// closeIfAbandoned closes an abandoned connection with the last response that may report a written batch.
func (p *produceRun) closeIfAbandoned() {
	k := &p.client.producer
	last := k.unfinished.Add(-1) == 0
	if p.abandoned || (last && k.origin.Abandoned()) {
		p.req.CloseAfterResponse = true
		p.req.CloseWithoutResponse = p.req.CloseWithoutResponse || p.acks == 0
		p.service.abandoned.Add(1)
	}
}

// admissionMetrics returns the metrics of the gate.
func (s *Service) admissionMetrics() []core.Metric {
	window, target := s.gate.Limits()
	waited := core.GaugeMetric("millrace_admission_wait_seconds_total", "Time that produce requests have waited for admission.",
		time.Duration(s.gate.Waited.Load()).Seconds())
	waited.Kind = core.MetricCounter
	return []core.Metric{
		core.GaugeMetric("millrace_admission_window_bytes", "Current limit on the bytes of produce requests in progress.", float64(window)),
		core.GaugeMetric("millrace_admission_target_seconds", "Produce latency above which that limit shrinks.", target.Seconds()),
		core.CounterMetric("millrace_admission_waiting_requests", "Produce requests that wait for admission, at most one per connection.",
			core.MetricGauge, s.gate.Waiting),
		waited,
		core.CounterMetric("millrace_admission_throttled_total", "Produce responses with a throttle time because of overload.",
			core.MetricCounter, s.throttled),
		core.CounterMetric("millrace_admission_abandoned_total",
			"Connections whose queued batches were dropped because the client had timed out or disconnected.", core.MetricCounter, s.abandoned),
	}
}

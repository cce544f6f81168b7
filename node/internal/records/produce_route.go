package records

import (
	"slices"
	"time"

	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/internal/routelimit"
	"millrace/node/shard"
)

// maxRecordAge keeps missing or historical timestamps from looking like a growing backlog.
const maxRecordAge = time.Hour

// routeState is kept for a connection from its first batch for a topic with replication.route=bucket. All its later requests
// count, because they share one window.
type routeState struct {
	// lock guards producer, which the read task and the write task share.
	lock     tasks.Lock
	producer *routelimit.Producer
}

func (p *produceRun) asksForBucket(part producedPartition) bool {
	return part.pending != nil && p.image.RouteOf(part.topic) == catalog.RouteBucket
}

// watchRoute takes the request's shards off the bucket if its latency limits this producer. It runs in the read task.
func (p *produceRun) watchRoute() {
	if !p.service.routeLimit.Enabled() || p.acks == 0 {
		return
	}
	b, k := p.req.Broker, p.client
	if k.route == nil {
		if !slices.ContainsFunc(p.parts, p.asksForBucket) {
			return
		}
		k.route = &routeState{tasks.NewLock(b.Host.Tasks), routelimit.NewProducer(b.RelayOptions().Linger)}
	}
	q, wall := &routelimit.Request{Transactional: p.request.TransactionalId != nil}, b.Host.Clock.Wall()
	for i := range p.parts {
		if part := &p.parts[i]; part.pending != nil {
			id := catalog.PartitionID{Topic: part.topic.ID, Index: part.index}
			age := min(wall.Sub(time.UnixMilli(part.maxTimestamp)), maxRecordAge)
			q.Batches = append(q.Batches, routelimit.Batch{Partition: id, Bytes: part.bytes, Records: int(part.count), Age: age})
			q.Bytes += part.bytes
			q.Idempotent = part.idempotent
		}
	}
	p.route = q
	var verdict routelimit.Verdict
	k.route.lock.Do(func() { verdict = k.route.producer.Arrive(q, p.req.Now()) })
	if verdict != routelimit.Unlimited {
		p.avoidBucket(verdict)
	}
}

func (p *produceRun) avoidBucket(verdict routelimit.Verdict) {
	for i := range p.parts {
		part := &p.parts[i]
		if !p.asksForBucket(*part) {
			continue
		}
		if verdict == routelimit.Suspected && !p.image.LatencyLimited(part.topic) {
			continue
		}
		p.service.routeLimit.Note(part.topic.ID, p.admitted)
		if s, ok := p.image.Shard(part.shard.ID()); ok && s.Route == catalog.RouteBucket {
			part.shard.AvoidBucket()
		}
	}
}

// noteRoute records what a batch has waited for. It runs in the write task.
func (p *produceRun) noteRoute(part *producedPartition, result *shard.Result) {
	if p.route == nil {
		return
	}
	p.route.AwaitedBucket = p.route.AwaitedBucket || result.AwaitedBucket
	if part.shard.AwaitsBucket() {
		p.route.Queued = max(p.route.Queued, result.Times.Proposed.Sub(p.admitted))
	}
}

// finishRoute records the response. It runs in the write task.
func (p *produceRun) finishRoute() {
	if p.route != nil {
		state := p.client.route
		state.lock.Do(func() { state.producer.Respond(p.route, p.req.Now()) })
	}
}

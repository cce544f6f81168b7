package records

import (
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/batch"
)

// Forwarder takes the batches for the topics of rolling mirrors. Its methods run in the connection's read task.
type Forwarder interface {
	// Forwards reports whether writes to a mirrored topic go to its source.
	Forwards(image *catalog.Image, t *catalog.Topic) bool
	// Intercepts reports whether a batch for a present or former mirror must go to Forward instead of its shard.
	Intercepts(c *core.Request, image *catalog.Image, log *partition.Log) bool
	// Forward queues a valid batch. The Value of its result is the source's throttle time, or nil.
	Forward(c *core.Request, b shard.ClientBatch, deadline host.Instant) *shard.Pending
	// Flush starts the batches of a request. It blocks while the connection has too many.
	Flush(c *core.Request)
}

// SetForwarder must precede the start.
func (s *Service) SetForwarder(f Forwarder) { s.forwarder = f }

// hasImport reports whether a topic imports its records, or once did. Other topics pay only for this look-up.
func hasImport(image *catalog.Image, topic *catalog.Topic) bool {
	_, found := image.Imports.Get(topic.ID)
	return found
}

// imported returns the initial state of the batches for such a topic.
func (p *produceRun) imported(topic *catalog.Topic) producedPartition {
	x := p.image.ImportOf(topic.ID)
	switch {
	case !x.Active:
	case p.req.ClientID == adminapi.ForwarderClientID:
		// POLICY_VIOLATION would look like a fence, which the forwarder waits for.
		const why = "The mirror's source is a mirror too, and a write is never forwarded twice."
		return producedPartition{code: wire.ErrInvalidTopicException, message: why}
	case !p.service.forwarder.Forwards(p.image, topic):
		return producedPartition{code: wire.ErrPolicyViolation, message: p.image.ReadOnly(topic)}
	}
	return producedPartition{topic: topic, mirrored: x.Mirror != ""}
}

// refuseUnforwardable rejects a batch that depends on state which the source does not have.
func (p *produceRun) refuseUnforwardable(part *producedPartition, records []byte) {
	x := p.image.Importing(part.topic.ID)
	if x == nil {
		return
	}
	h, _ := batch.Parse(records) // validation reports the error
	what := "transactions"
	if part.conditional {
		what = "conditional writes"
	} else if !h.Transactional() {
		return
	}
	part.code = wire.ErrPolicyViolation
	part.message = fmt.Sprintf("Topic '%s' is a mirror, which does not forward %s: %s.",
		part.topic.Name, what, adminapi.StopAndMove(x.Mirror, "--topics "+part.topic.Name))
}

// submit hands a valid batch to its shard, or to the forwarder.
func (p *produceRun) submit(part *producedPartition, b *shard.ClientBatch) *shard.Pending {
	if !part.mirrored || !p.service.forwarder.Intercepts(p.req, p.image, part.log) {
		return part.shard.AppendFrom(b)
	}
	p.forwarded = true
	b.FollowsRejected = part.idempotent && p.followsRejected(part)
	return p.service.forwarder.Forward(p.req, *b, p.deadline)
}

// flushForwarded ends the first stage of a request with forwarded batches. It returns the admission ticket, because
// the source's latency says nothing about this broker's load.
func (p *produceRun) flushForwarded() {
	p.Release()
	defer p.req.EndWait(p.req.BeginWait())
	p.service.forwarder.Flush(p.req)
}

// awaitForwarded passes the source's throttle time on. It waits with acks=0 too, so that the server's limit on the
// requests in flight covers their memory, and an error closes the connection.
func (p *produceRun) awaitForwarded() {
	for i := range p.parts {
		part := &p.parts[i]
		if !part.mirrored || part.pending == nil {
			continue
		}
		result := p.awaitResult(part)
		part.code = result.Error
		if throttle, ok := result.Value.(time.Duration); ok {
			p.req.AdviseThrottle(throttle)
		}
	}
}

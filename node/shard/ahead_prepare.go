package shard

import (
	"time"

	"millrace/node/host"
	"millrace/node/level"
)

// Large batches are written twice until a checkpoint names their segment, and a checkpoint under load waits behind them. So a shard
// that has had large batches prepares its new partitions: each gets a file and a checkpoint before its producer comes.

// At most mostPrepared partitions of a shard are prepared within prepareWithin. Who makes thousands waits for no files and syncs.
const (
	mostPrepared  = 16
	prepareWithin = time.Second
)

// createdPartitions are the partitions created by the entries being applied.
type createdPartitions struct {
	list []*hostedPartition
	// left more may be prepared until renewed.
	left    int
	renewed host.Instant
}

// noteCreated notes a new partition where large batches are expected: some have come, or smaller ones than usual count as large.
func (a *ahead) noteCreated(p *hostedPartition, o *Options) {
	if a.used || o.LargeBatch < largeBatch && o.level() >= level.Five {
		a.created.list = append(a.created.list, p)
	}
}

// prepareSegments has a checkpoint name the segments of new partitions.
func (r *replica) prepareSegments() {
	n := &r.partitions.ahead.created
	if len(n.list) == 0 {
		return
	}
	if now := r.host.Clock.Now(); now >= n.renewed {
		n.left, n.renewed = mostPrepared, now.Add(prepareWithin)
	}
	before := n.left
	for _, p := range n.list {
		if n.left > 0 && !p.gone {
			n.left--
			p.log.PrepareSegment()
		}
	}
	n.list = nil
	if n.left < before && r.o.Checkpoint != nil {
		r.o.Checkpoint()
	}
}

package hosted

import (
	"time"

	"millrace/node/host"
)

// Large batches are written twice until a checkpoint lists their segment, and under load those writes delay the
// checkpoint. A shard that expects large batches therefore prepares new partitions: it creates their first segment file
// and requests a checkpoint before producers arrive.

// A shard prepares at most maxPrepared partitions per prepareWithin, so that creating thousands of partitions does not
// wait for as many files and syncs.
const (
	maxPrepared   = 16
	prepareWithin = time.Second
)

// prepareAfter is the number of unprepared partitions with a large batch from which the rest of a topic is expected to
// get some too.
const prepareAfter = 4

// createdPartitions are the partitions created by the entries being applied.
type createdPartitions struct {
	list []*hostedPartition
	// left is how many more partitions may be prepared before renewAt, when it returns to maxPrepared.
	left    int
	renewAt host.Instant
}

// noteCreated queues a new partition for prepareSegments if large batches are likely: the shard has used staging, or
// LargeBatch is below its default.
func (a *shardStaging) noteCreated(p *hostedPartition, o *Options) {
	if a.used || o.LargeBatch < defaultLargeBatch {
		a.created.list = append(a.created.list, p)
	}
}

// prepareSegments creates the first segment of new partitions and requests a checkpoint that lists them. Partitions
// beyond the maxPrepared limit are skipped, not deferred.
func (s *Partitions) prepareSegments() {
	n := &s.staging.created
	if len(n.list) == 0 {
		return
	}
	if now := s.host.Clock.Now(); now >= n.renewAt {
		n.left, n.renewAt = maxPrepared, now.Add(prepareWithin)
	}
	before := n.left
	for _, p := range n.list {
		if n.left > 0 && !p.dropped {
			n.left--
			p.prepareSegment()
		}
	}
	n.list = nil
	if n.left < before && s.o.Checkpoint != nil {
		s.o.Checkpoint()
	}
}

func (p *hostedPartition) prepareSegment() {
	p.staging.prepared = true
	p.log.PrepareSegment()
}

// needsPreparing reports whether a partition has never had a record, nor a file for one.
func (p *hostedPartition) needsPreparing() bool {
	return p.log.End() == 0 && !p.staging.prepared && !p.log.SegmentListed() && !p.Migration.Arriving()
}

// noteUnprepared is told of a large batch whose segment no checkpoint lists. Once producers spread such batches over a
// new topic, it prepares the topic's other partitions, which would each write their first batches twice.
func (s *Partitions) noteUnprepared(first *hostedPartition) {
	if !first.needsPreparing() || s.o.Checkpoint == nil {
		return
	}
	first.staging.prepared = true
	s.staging.unprepared++
	if s.staging.unprepared%prepareAfter != 0 {
		return
	}
	found := false
	for p := range s.all {
		if p.id.Topic == first.id.Topic && p.needsPreparing() {
			found = true
			p.prepareSegment()
			s.change(p)
		}
	}
	if found {
		s.o.Checkpoint()
	}
}

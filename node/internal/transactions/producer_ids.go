package transactions

import "millrace/node/host"

// The limits of a process's first producer ID. Lower IDs are left to Apache Kafka, which counts from 0 and whose batches a mirror
// imports. The upper limit leaves room for 2^40 IDs below 2^53, the largest integer that JavaScript represents exactly.
const (
	minFirstProducerID = 1 << 36
	maxFirstProducerID = 1<<53 - 1<<40
)

// producerIDs generates the producer IDs of one process. They are consecutive from a random start.
//
// The start must not depend on anything that is stored: a cluster that returns to a snapshot would repeat it while the producers of
// the first time still run, and partitions would discard the batches of one producer as duplicates of another's.
type producerIDs struct{ last *host.Counter }

func newProducerIDs(h host.Host) producerIDs {
	first := minFirstProducerID + int64(h.Random.Uint64("node.producer-ids")%(maxFirstProducerID-minFirstProducerID))
	last := host.NewCounter(h.Tasks)
	last.Add(first - 1)
	return producerIDs{last}
}

// next returns an unused ID. Any task may call it.
func (p producerIDs) next() int64 { return p.last.Add(1) }

package clientusage

import "millrace/net/wire"

// commit summarizes the offsets of a request.
type commit struct {
	// partitions is a hash of the partitions, in any order, and offsets the sum of their offsets. Both may wrap around.
	partitions, offsets uint32
	topic               topicRef
}

// commitHistory has a connection's last commit of some sets of partitions. Clients commit either all their partitions, or
// the one of the last record.
type commitHistory [32]struct{ partitions, offsets uint32 }

// advancesByOne records a commit, and reports whether it is one record after the previous commit of the same partitions.
func (h *commitHistory) advancesByOne(c *commit) bool {
	last := &h[c.partitions%uint32(len(h))]
	known, advance := last.partitions == c.partitions, c.offsets-last.offsets
	last.partitions, last.offsets = c.partitions, c.offsets
	return known && (advance == 1 || advance == 2) // a transaction's marker takes an offset too
}

func commitOf(request wire.Message) (c commit) {
	switch q := request.(type) {
	case *wire.OffsetCommitRequest:
		for i := range q.Topics {
			t := &q.Topics[i]
			c.topic = topicRef{t.Name, t.TopicId}
			hash := c.topic.hash()
			for j := range t.Partitions {
				c.add(hash, t.Partitions[j].PartitionIndex, t.Partitions[j].CommittedOffset)
			}
		}
	case *wire.TxnOffsetCommitRequest:
		for i := range q.Topics {
			t := &q.Topics[i]
			c.topic = topicRef{t.Name, t.TopicId}
			hash := c.topic.hash()
			for j := range t.Partitions {
				c.add(hash, t.Partitions[j].PartitionIndex, t.Partitions[j].CommittedOffset)
			}
		}
	}
	return c
}

// add gives consecutive partitions of a topic different places in a commitHistory.
func (c *commit) add(topicHash uint32, partition int32, offset int64) {
	c.partitions += topicHash + uint32(partition)
	c.offsets += uint32(offset)
}

// hash is FNV-1a.
func (t topicRef) hash() uint32 {
	const basis, prime = 2166136261, 16777619
	sum := uint32(basis)
	for i := range len(t.name) {
		sum = (sum ^ uint32(t.name[i])) * prime
	}
	for _, b := range t.id {
		sum = (sum ^ uint32(b)) * prime
	}
	return sum
}

package hosted

import (
	"millrace/node/shard/internal/entry"
	"millrace/partition"
)

// admitCopy adds batches of a migrating partition to an entry, keeping their offsets and leader epochs.
func (a *Admitter) admitCopy(q *Request, into *Proposal) {
	a.addPayload(q, into, q.batch.Bytes)
	into.add(&entry.Record{
		Kind: entry.KindCopy, Partition: q.partition, Number: q.number, BaseOffset: q.batch.BaseOffset, Value: q.value,
		Bytes: len(q.batch.Bytes),
	}, q)
}

// rollBefore adds a roll record before an expect record if the partition accepts requests and its active segment has
// reached the rollFrom of Handle.Expect; 0 disables the roll. The appended state keeps counting the old segment's
// bytes. That is correct if Raft rejects the entry, and otherwise only makes the next roll earlier.
func (a *Admitter) rollBefore(q *Request, into *Proposal) {
	rollFrom := q.value
	q.value = 0
	if p := a.partitions.byID[q.partition]; p != nil && p.acceptsRequests() && rollFrom > 0 &&
		p.log.Tail().Bytes >= rollFrom {
		roll := entry.Record{Kind: entry.KindRoll, Partition: q.partition}
		into.Data = roll.AppendTo(into.Data)
		into.records++
	}
}

// acceptsRequests reports whether the partition accepts client requests in this shard.
func (p *hostedPartition) acceptsRequests() bool { return !p.sealing && p.Migration.AcceptsRequests() }

// beginSeal makes a partition reject requests from the moment that its seal is admitted. It checks neither the stage
// nor the move number, because entries that are not applied yet may change both.
func (s *Partitions) beginSeal(id partition.ID) {
	s.sealsInFlight++
	if p := s.byID[id]; p != nil && !p.sealing {
		p.sealing = true
		s.updatePlace(p)
	}
}

// endSeals records that n seals were applied, ignored or rejected by Raft. After the last one in flight, the stage
// alone decides whether a partition accepts requests.
func (s *Partitions) endSeals(n int) {
	if s.sealsInFlight == 0 { // the seals were admitted in another term, or by another replica
		return
	}
	s.sealsInFlight -= n
	if s.sealsInFlight == 0 {
		s.cancelSeals()
	}
}

// cancelSeals undoes beginSeal for all partitions, when no seal is in flight or leadership is lost.
func (s *Partitions) cancelSeals() {
	s.sealsInFlight = 0
	for id := range s.migrating.All {
		if p := s.byID[id]; p != nil && p.sealing {
			p.sealing = false
			s.updatePlace(p)
		}
	}
}

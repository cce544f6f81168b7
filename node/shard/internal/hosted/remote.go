package hosted

import (
	"millrace/net/wire"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/remote"
)

// ChangeRemote changes a partition's list of remote extents. It fails with FENCED_LEADER_EPOCH unless the leader epoch
// is still the given one. An object uploaded in an earlier epoch that is not listed therefore never will be.
func (h *Handle) ChangeRemote(id partition.ID, leaderEpoch int32, c remote.Change) *Pending {
	return h.request(&Request{kind: entry.KindRemote, partition: id, value: int64(leaderEpoch), command: c.Encode()})
}

func (a *Admitter) admitRemote(q *Request, into *Proposal) {
	p := a.partitions.byID[q.partition]
	if int32(q.value) != leaderEpoch(p.Base, a.term) {
		q.answer(Result{Error: wire.ErrFencedLeaderEpoch})
		return
	}
	into.add(&entry.Record{Kind: entry.KindRemote, Partition: p.id, Number: p.Home, Body: q.command}, q)
}

func (s *Partitions) applyRemote(rec *entry.Record, result *Result) error {
	c, err := remote.DecodeChange(rec.Body)
	p := s.byID[rec.Partition]
	if err != nil || p == nil || p.Home != rec.Number {
		*result = Result{Error: wire.ErrUnknownTopicOrPartition}
		return err
	}
	if err := p.log.ChangeRemote(c); err != nil {
		return err
	}
	s.showChanged(p)
	return nil
}

// showChanged publishes a partition whose log start or holes may have changed. It also marks the partition for the next
// checkpoint, trims its queues and rechecks whether it is complete.
func (s *Partitions) showChanged(p *hostedPartition) {
	s.touch(p)
	p.log.Publish()
	s.trimQueues(p.id, p.log.View().LogStart)
	if p.incomplete == p.log.Whole() {
		s.noteHoles(p)
	}
}

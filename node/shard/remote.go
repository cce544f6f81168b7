package shard

import (
	"millrace/net/wire"
	"millrace/partition"
	"millrace/partition/remote"
)

// ChangeRemote changes a partition's list of remote extents. It fails with FENCED_LEADER_EPOCH unless the leader epoch
// is still the given one. An object uploaded in an earlier epoch that is not listed therefore never will be.
func (s *Shard) ChangeRemote(id partition.ID, leaderEpoch int32, c remote.Change) *Pending {
	return s.request(&request{kind: kindRemote, partition: id, value: int64(leaderEpoch), command: c.Encode()})
}

// Roll starts a new segment, unless the active one is empty.
func (s *Shard) Roll(id partition.ID) *Pending {
	return s.request(&request{kind: kindRoll, partition: id})
}

func (a *admitter) admitRemote(q *request, into *proposal) {
	p := a.partitions.byID[q.partition]
	if int32(q.value) != leaderEpoch(p.base, a.term) {
		q.answer(Result{Error: wire.ErrFencedLeaderEpoch})
		return
	}
	into.add(&record{kind: kindRemote, partition: p.id, number: p.home, command: q.command}, q)
}

func (r *replica) applyRemote(rec *record, result *Result) error {
	c, err := remote.DecodeChange(rec.command)
	p := r.partitions.byID[rec.partition]
	if err != nil || p == nil || p.home != rec.number {
		*result = Result{Error: wire.ErrUnknownTopicOrPartition}
		return err
	}
	if err := p.log.ChangeRemote(c); err != nil {
		return err
	}
	r.showChanged(p)
	return nil
}

// showChanged publishes a partition whose log start or holes may have changed. It also marks the partition for the next
// checkpoint, trims its queues and rechecks whether it is complete.
func (r *replica) showChanged(p *hostedPartition) {
	r.partitions.touch(p)
	p.log.Publish()
	r.trimQueues(p.id, p.log.View().LogStart)
	if p.incomplete == p.log.Whole() {
		r.noteHoles(p)
	}
}

package shard

import (
	"go.etcd.io/raft/v3/raftpb"
)

// A follower whose disk is nearly full takes no batches, so that it does not stop the others: the leader keeps from it what
// has some, and does not count it as in sync. It gets the state without the records instead when somebody has deleted something
// behind what it lacks, or when nothing would be committed without it. What it lacks is filled when it has space again.

// stateEvery is how many ticks at least lie between two times that a full follower gets the state.
const stateEvery = 40

// withholds says whether a message is to be kept from a follower, since its disk is nearly full.
func (r *replica) withholds(m *raftpb.Message) bool {
	to := r.others.find(m.GetTo())
	if to == nil || !to.full || !r.leading {
		return false
	}
	for _, e := range m.GetEntries() {
		// What is not applied is little, and committed only by a majority.
		if r.partitions.grow(e) && (e.GetIndex() <= r.applied || r.others.spacious(r.ticks) >= r.others.majority()) {
			to.starved = true
			return true
		}
	}
	return false
}

// grow says whether an entry brings batches of topics that clients write to.
func (s *partitions) grow(e *raftpb.Entry) bool {
	if len(e.GetData()) == 0 {
		return false
	}
	entry, err := readEntry(e.GetData())
	for more := err == nil; more; {
		var rec record
		if more, err = entry.next(&rec); more && err == nil && rec.carries() && rec.kind != kindCopy && !s.settings[rec.partition].Internal {
			return true
		}
		more = more && err == nil
	}
	return false
}

// owesState says whether a follower that has answered a heartbeat is to be sent the state: it is kept from entries behind
// which something was deleted, or which are needed for a majority.
func (r *replica) owesState(m *member, answer *raftpb.Message) bool {
	if !m.starved || !m.full || !r.leading || answer.GetType() != raftpb.MsgHeartbeatResp || m.match >= r.applied ||
		r.ticks-m.stateTick < stateEvery || r.partitions.freed <= m.match && r.others.spacious(r.ticks) >= r.others.majority() {
		return false
	}
	m.stateTick = r.ticks
	return true
}

// frees notes an entry that deletes something. Files go with the next checkpoint, which comes soon when space is wanted.
func (s *partitions) frees(index uint64) {
	s.freed = index
	if s.o.Space != nil && !s.o.Space.Load().Produce && s.o.Checkpoint != nil {
		s.o.Checkpoint()
	}
}

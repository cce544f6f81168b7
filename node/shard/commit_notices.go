package shard

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// Raft announces each new commit index with an empty append, a commit notice. At a moderate load these are a quarter
// of all messages, and each wakes a broker. A follower on which nothing waits for them says so
// in its acknowledgements. It then learns the index from the next append or heartbeat (decision 105).

// consumerTicks is how long a follower expects further fetches after one. An idle shard has no ticks.
const consumerTicks = int(10 * time.Minute / TickEvery)

// commitInterest is what a follower knows of those who wait for it to apply entries.
type commitInterest struct {
	// fetches is the last value of Shard.followerFetches that it has seen. It has consumers before consumersUntil.
	fetches        int64
	consumersUntil int
	// operation is the index of the last received entry without batches, such as a step of a reassignment.
	operation uint64
}

// commitNotices is a leader's state of the notices to one follower.
type commitNotices struct {
	// unwanted is set if the follower's last acknowledgement had signalNoReaders.
	unwanted bool
	// commit is the commit index of Raft's last append.
	commit uint64
	// omitted is that append if it was not sent, and otherwise nil.
	omitted *raftpb.Message
}

// NoteFollowerFetch reports that a consumer reads from this replica although it does not lead.
func (s *Shard) NoteFollowerFetch() { s.followerFetches.Add(1) }

// declinesNotices reports whether this follower's acknowledgement is to have signalNoReaders.
func (r *replica) declinesNotices() bool {
	i := &r.interest
	if fetches := r.followerFetches.Peek(); fetches != i.fetches {
		i.fetches, i.consumersUntil = fetches, r.ticks+consumerTicks
	}
	awaited := r.ticks < i.consumersUntil || i.operation > r.applied || r.reads.pending()
	return !awaited && r.machine == nil
}

// omits records an append, and reports whether it is a notice that the follower has declined. An empty append that
// repeats the commit index is no notice: it probes for lost appends.
func (n *commitNotices) omits(m *raftpb.Message) bool {
	notice := len(m.GetEntries()) == 0 && m.GetCommit() > n.commit
	n.commit, n.omitted = m.GetCommit(), nil
	if notice && n.unwanted {
		n.omitted = m
	}
	return n.omitted != nil
}

// acknowledge records whether a follower still declines notices. If not, it returns the last omitted one, or nil.
func (n *commitNotices) acknowledge(declined bool) (due *raftpb.Message) {
	n.unwanted = declined
	if !declined {
		due, n.omitted = n.omitted, nil
	}
	return due
}

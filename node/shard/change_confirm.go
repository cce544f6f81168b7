package shard

import "go.etcd.io/raft/v3/raftpb"

// A replica acts on a change of the members when it knows that the change is committed, and that knowledge is durable only with its
// next append. Until then a power cut takes it back to the old voters, of whom too few may be left. So the leader has an empty entry
// follow each change, and goes on naming the old members until that entry is committed.

// unconfirmed is a change that the leader has applied, and of which a majority of the new voters may not know durably.
type unconfirmed struct {
	// before are the members without the change; nil when there is none.
	before []Member
	// last is the last entry of the log when the change was applied. All later ones have brought the news.
	last uint64
}

// begin notes that the leader is about to apply a change.
func (u *unconfirmed) begin(members []Member, last uint64) {
	if u.last = last; u.before == nil {
		u.before = members
	}
}

// confirmChange takes the next step towards the confirmation of a change.
func (r *replica) confirmChange() {
	u := &r.others.unconfirmed
	switch {
	case u.before == nil || r.others.joint(): // raft proposes the second half by itself
	case r.applied > u.last:
		*u = unconfirmed{}
		r.publishStatus()
	case r.window.last() == u.last && !r.node.HasReady():
		// A refusal means that the leadership is being moved. The next tick tries again.
		_ = r.node.Step(&raftpb.Message{Type: raftpb.MsgProp.Enum(), From: &r.o.Replica, Entries: []*raftpb.Entry{{}}})
	}
}

// confirmed are the members as of the last change that a majority of them knows durably.
func (k *others) confirmed() []Member {
	if k.unconfirmed.before != nil {
		return k.unconfirmed.before
	}
	return k.members
}

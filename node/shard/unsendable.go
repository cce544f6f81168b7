package shard

import "go.etcd.io/raft/v3/raftpb"

// PayloadGone reports that the payload of an entry can no longer be read. Followers that lack it get a snapshot, or
// another leader if the entry is not committed.
func (s *Shard) PayloadGone(index uint64) { s.inbox.Post(payloadGoneEvent(index)) }

type payloadGoneEvent uint64

func (g payloadGoneEvent) handle(r *replica) {
	if r.dead {
		return
	}
	index, u := uint64(g), &r.unsendable
	r.window.discardThrough(min(index, r.appliedDurable()))
	switch {
	case !r.leading || index <= r.applied || r.ticks < u.silentUntil:
	case u.term != r.term || u.index <= r.applied:
		*u = unsendableEntry{term: r.term, index: index, since: r.ticks}
	case r.ticks-u.since >= electionTicks:
		r.host.Log.Warn("leader cannot read an uncommitted entry; leaving the shard to the other replicas",
			"shard", r.id, "entry", u.index)
		u.silentUntil = r.ticks + abstainTicks
	}
}

// abstainTicks covers the two election timeouts until a silent leader steps down, and several elections of the others.
const abstainTicks = 10 * electionTicks

// unsendableEntry is an uncommitted entry whose payload the leader cannot read. No snapshot covers it, so nothing
// commits unless enough followers have it already. The leader cannot drop it either, since an earlier leader may have
// committed it. It therefore stops leading and campaigning for a while: a successor either has the entry or overwrites
// it.
type unsendableEntry struct {
	term, index uint64
	// since is the tick of the first failed read, and silentUntil the tick from which the replica may lead again.
	since, silentUntil int
}

// suppresses reports whether m must be dropped because it would keep or gain the leadership.
func (u *unsendableEntry) suppresses(m *raftpb.Message, tick int) bool {
	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgPreVote:
		return tick < u.silentUntil
	default:
		return false
	}
}

package trial

import (
	"slices"

	"millrace/node"
	"millrace/node/shard"
	"millrace/sim/internal/checks"
	"millrace/wal"
)

// checkNoParticipation starts a broker from a data directory that was declared lost, and checks M3: until it refuses to
// run, its replicas must neither vote nor append entries. Shards with a peer that may not know of the loss are exempt,
// since that peer treats the replica as valid.
func (x *membershipChanges) checkNoParticipation(b *broker) bool {
	previous, aware := b.raftProgress(), x.informedBrokers()
	if !x.awaitRefusal(b) {
		return false
	}
	for _, current := range b.raftProgress() {
		if x.t.exempt(checks.ExemptUninformedPeer, !all(current.others, aware)) {
			continue
		}
		x.t.world.Reach("a replica that was given up is held to silence")
		i := slices.IndexFunc(previous, func(p raftProgress) bool { return p.shard == current.shard })
		if i < 0 && current.vote == 0 && current.last <= firstEntry {
			continue // the broker only initialized a replica that its own metadata log assigned to it
		}
		if i < 0 || (current.vote != 0 && current.vote != previous[i].vote) || current.last > previous[i].last {
			x.t.violate(checks.M3, "the data directory of %s was declared lost, but its WAL has advanced to %+v from %+v",
				b.node.Name(), current, previous)
			return false
		}
	}
	return true
}

// firstEntry is the index of the entry with which every new replica is initialized.
const firstEntry = 1

// raftProgress is the state in a replica's WAL that changes when it takes part in its Raft group.
type raftProgress struct {
	shard uint64
	// vote is the other replica that it voted for, or 0. last is the highest entry index that the WAL shows.
	vote, last uint64
	// others are the broker ids of the shard's other replicas.
	others []int32
}

// raftProgress reads the progress of each replica from the broker's WAL. It omits shards with a single replica, which
// advance without peers.
func (b *broker) raftProgress() (all []raftProgress) {
	var files [][]byte
	for _, name := range b.node.Files() {
		if isLogFile(name) {
			files = append(files, b.node.Contents(name))
		}
	}
	for _, s := range wal.Survey(files) {
		own, members, err := shard.Recorded(s)
		if err != nil || len(members) < 2 {
			continue
		}
		p := raftProgress{shard: s.ID, vote: s.HardState.Vote, last: s.HardState.Commit}
		for _, m := range members {
			if m.Replica != own {
				p.others = append(p.others, m.Node)
			}
		}
		if p.vote == own {
			p.vote = 0
		}
		if n := len(s.Entries); n > 0 {
			p.last = max(p.last, s.Entries[n-1].Index)
		}
		all = append(all, p)
	}
	return all
}

// informedBrokers returns a predicate on broker ids. It is true for a broker that, at the time of this call, was down
// or knew of all lost directories, and has not restarted since.
func (x *membershipChanges) informedBrokers() func(id int32) bool {
	boots, gone := map[int32]int{}, x.t.oracle.shards.newest().Gone.Len()
	for _, b := range x.t.brokers {
		if !b.node.Running() || (b.up() && node.Newest(b.running).Gone.Len() >= gone) {
			boots[int32(b.id)] = b.node.Boots()
		}
	}
	return func(id int32) bool {
		previous, knew := boots[id]
		return id < 0 || (knew && x.t.brokers[id-1].node.Boots() == previous)
	}
}

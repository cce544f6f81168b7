package voters

import (
	"slices"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/shard"
)

// ChosenFeature is the feature that marks the voters as chosen by an operator. Only voters whose directories are lost
// are then replaced automatically.
const ChosenFeature = "millrace.voters.chosen"

// catalogMember is a catalog replica with the facts that the choice of voters depends on.
type catalogMember struct {
	shard.Member
	// lost is set if the replica's directory was declared lost. available is set if its broker is reachable, unfenced
	// and registered with that directory.
	lost, available bool
	rack            string
}

// NextChange returns the next membership change that the catalog needs, or false if there is none. It is a pure
// function.
func NextChange(image *catalog.Image, members []shard.Member, self int32, alive func(int32) bool) (shard.ConfChange, bool) {
	var joined []shard.Member
	for _, m := range image.Controllers {
		if !slices.ContainsFunc(members, func(member shard.Member) bool { return member.Replica == m.Replica }) &&
			m.Node != self && alive(m.Node) {
			joined = append(joined, shard.Member{Replica: m.Replica, Node: m.Node, Directory: m.Directory})
		}
	}
	if len(joined) > 0 {
		return shard.ConfChange{AddLearners: joined}, true
	}
	var voters, spare, lost []catalogMember
	for _, m := range members {
		h := catalogMember{Member: m}
		_, h.lost = image.Gone.Get(m.Directory)
		b, registered := image.Broker(m.Node)
		if registered {
			h.rack, h.available = b.Rack, alive(m.Node) && !b.Fenced && b.Directory == m.Directory
		}
		switch {
		case m.Learner && h.lost:
			return shard.ConfChange{Remove: []uint64{m.Replica}}, true
		case !m.Learner && h.lost:
			lost = append(lost, h)
		case !m.Learner:
			voters = append(voters, h)
		case h.available:
			spare = append(spare, h)
		}
	}
	if len(lost) > 0 {
		return replaceVoter(image, voters, spare, lost[0], self)
	}
	if Chosen(image) {
		return shard.ConfChange{}, false
	}
	return spreadVoters(voters, spare, self)
}

// Chosen reports whether an operator has chosen the voters.
func Chosen(image *catalog.Image) bool {
	level, _ := image.Features.Get(ordered.String(ChosenFeature))
	return level > 0
}

// successorExpected reports whether there is a non-voting broker that could later take over a lost vote. A fenced
// broker may never return, so it counts only if an operator chose the voters: in that mode a removed vote is never
// restored automatically.
func successorExpected(image *catalog.Image, voters []catalogMember) bool {
	for _, b := range image.Brokers.All {
		_, gone := image.Gone.Get(b.Directory)
		expected := !gone && (!b.Fenced || Chosen(image))
		if expected && !slices.ContainsFunc(voters, func(v catalogMember) bool { return v.Node == b.Node }) {
			return true
		}
	}
	return false
}

// replaceVoter transfers the vote of a lost directory to a learner. It removes the voter without a replacement only if
// its broker is unregistered and no successor is expected.
func replaceVoter(image *catalog.Image, voters, spare []catalogMember, lost catalogMember, self int32) (shard.ConfChange, bool) {
	if at := bestSpare(voters, spare, lost.Node); at >= 0 {
		return shard.ConfChange{Promote: []uint64{spare[at].Replica}, Remove: []uint64{lost.Replica}}, true
	}
	if _, registered := image.Broker(lost.Node); registered || successorExpected(image, voters) {
		return shard.ConfChange{}, false
	}
	change := shard.ConfChange{Remove: []uint64{lost.Replica}}
	if len(voters)%2 == 0 {
		// An even number of voters tolerates no more failures than one fewer. Demote one, preferably an unavailable
		// one.
		demoted := slices.IndexFunc(voters, func(v catalogMember) bool { return v.Node != self && !v.available })
		if demoted < 0 {
			demoted = slices.IndexFunc(voters, func(v catalogMember) bool { return v.Node != self })
		}
		if demoted >= 0 {
			change.Demote = append(change.Demote, voters[demoted].Replica)
		}
	}
	return change, true
}

// spreadVoters gives more replicas a vote when there are enough brokers, and then evens out the votes per rack.
func spreadVoters(voters, spare []catalogMember, self int32) (shard.ConfChange, bool) {
	want := 1
	for want+2 <= min(len(voters)+len(spare), 5) {
		want += 2
	}
	var change shard.ConfChange
	for now := slices.Clone(voters); len(now) < want; {
		at := bestSpare(now, spare, -1)
		change.Promote = append(change.Promote, spare[at].Replica)
		now, spare = append(now, spare[at]), slices.Delete(slices.Clone(spare), at, at+1)
	}
	if len(change.Promote) > 0 {
		return change, true
	}
	return transferVote(voters, spare, self)
}

// transferVote moves a vote from the rack with the most to one with at least two fewer. Five voters in three racks must
// end as 2, 2 and 1: with 3, 1 and 1, the loss of one rack takes the quorum.
func transferVote(voters, spare []catalogMember, self int32) (shard.ConfChange, bool) {
	spare = slices.DeleteFunc(slices.Clone(spare), func(c catalogMember) bool { return c.rack == "" })
	to := bestSpare(voters, spare, -1)
	if to < 0 {
		return shard.ConfChange{}, false
	}
	from, most := -1, votesInRack(voters, spare[to].rack)+2
	for i, v := range voters {
		if n := votesInRack(voters, v.rack); v.Node != self && n >= most {
			from, most = i, n
		}
	}
	if from < 0 {
		return shard.ConfChange{}, false
	}
	return shard.ConfChange{Promote: []uint64{spare[to].Replica}, Demote: []uint64{voters[from].Replica}}, true
}

// bestSpare returns the index of the learner to promote, or -1 if there is none. It prefers one on the given node, and
// then one in a rack with the fewest voters.
func bestSpare(voters, spare []catalogMember, node int32) int {
	best := -1
	for i, c := range spare {
		if c.Node == node {
			return i
		}
		if best < 0 || votesInRack(voters, c.rack) < votesInRack(voters, spare[best].rack) {
			best = i
		}
	}
	return best
}

func votesInRack(voters []catalogMember, rack string) (votes int) {
	for _, v := range voters {
		if v.rack == rack {
			votes++
		}
	}
	return votes
}

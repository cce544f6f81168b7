package store

import (
	"slices"
	"testing"

	"millrace/node/catalog"
	"millrace/node/ordered"
	"millrace/node/shard"
)

// TestVotesFollowBrokersAway stops brokers 4 and 5 of five and removes 4. The vote that goes with it, so that their number stays odd, is
// that of 5: three that are there can lose one.
func TestVotesFollowBrokersAway(t *testing.T) {
	image := &catalog.Image{}
	var members []shard.Member
	for n := int32(1); n <= 5; n++ {
		m := shard.Member{Replica: uint64(n), Node: n, Directory: catalog.ID{byte(n)}}
		members = append(members, m)
		if n == 4 {
			image.Gone = image.Gone.Set(m.Directory, n)
			continue
		}
		image.Brokers = image.Brokers.Set(ordered.Int(n), &catalog.Broker{Node: n, Directory: m.Directory, Fenced: n == 5})
	}
	change, needed := nextConfChange(image, members, 1, func(n int32) bool { return n <= 3 })
	if !needed || !slices.Equal(change.Leave, []uint64{4}) || !slices.Equal(change.Rest, []uint64{5}) || change.Vote != nil {
		t.Errorf("%+v", change)
	}
	change, needed = nextConfChange(image, members, 1, func(int32) bool { return true })
	if !needed || len(change.Rest) != 1 || change.Rest[0] == 1 {
		t.Errorf("when all are there: %+v", change)
	}
}

// TestAVoteWaitsForABrokerThatRestarts removes one of three voters while a fourth broker is away. One voter would be left, and the loss
// of its disk would cost the catalog.
func TestAVoteWaitsForABrokerThatRestarts(t *testing.T) {
	for _, c := range []struct{ fenced, chosen, waits bool }{{false, false, true}, {true, false, false}, {true, true, true}} {
		image := &catalog.Image{}
		var members []shard.Member
		for n := int32(1); n <= 4; n++ {
			m := shard.Member{Replica: uint64(n), Node: n, Directory: catalog.ID{byte(n)}, Learner: n == 4}
			members = append(members, m)
			image.Brokers = image.Brokers.Set(ordered.Int(n), &catalog.Broker{Node: n, Directory: m.Directory, Fenced: n == 4 && c.fenced})
		}
		image.Gone, image.Brokers = image.Gone.Set(members[2].Directory, 3), image.Brokers.Delete(3)
		if c.chosen {
			image.Features = image.Features.Set(VotersChosen, 1)
		}
		if change, needed := nextConfChange(image, members, 1, func(n int32) bool { return n <= 2 }); needed == c.waits {
			t.Errorf("%+v: %+v", c, change)
		}
	}
}

// TestVotesAreCounted counts the votes of three brokers and a fourth without one, after broker 3 was given up.
func TestVotesAreCounted(t *testing.T) {
	image := &catalog.Image{}
	var voters []Voter
	for n := int32(1); n <= 4; n++ {
		v := Voter{Node: n, Directory: catalog.ID{byte(n)}, Learner: n == 4}
		voters = append(voters, v)
		image.Brokers = image.Brokers.Set(ordered.Int(n), &catalog.Broker{Node: n, Directory: v.Directory})
	}
	all := func(int32) bool { return true }
	if b := count(image, voters, 3, all); b.votes != 3 || b.available != 2 || b.moves {
		t.Errorf("without broker 3: %+v", b)
	}
	image.Gone = image.Gone.Set(voters[2].Directory, 3)
	if b := count(image, voters, -1, all); b.available != 2 || !b.moves {
		t.Errorf("its vote goes to broker 4: %+v", b)
	}
	if b := count(image, voters, -1, func(n int32) bool { return n != 4 }); b.moves {
		t.Errorf("its vote waits for a new disk: %+v", b)
	}
	want := "1 of 3 controller quorum voters available, and 2 are needed; the vote of broker 3, whose disk was declared lost, has not been transferred yet"
	if got := count(image, voters, 2, all).summary(); got != want {
		t.Errorf("without broker 2, too: %s", got)
	}
	image.Brokers = image.Brokers.Delete(ordered.Int(3))
	if b := count(image, voters, -1, func(n int32) bool { return n != 4 }); !b.moves {
		t.Errorf("the vote of a broker that has left goes in any case: %+v", b)
	}
}

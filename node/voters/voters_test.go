package voters

import (
	"slices"
	"testing"
	"unicode"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/shard"
)

// TestUnavailableVoterIsDemotedFirst stops brokers 4 and 5 of five and removes 4. To keep the number of voters odd,
// broker 5 must be demoted, so that the three running voters tolerate a failure.
func TestUnavailableVoterIsDemotedFirst(t *testing.T) {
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
	change, needed := NextChange(image, members, 1, func(n int32) bool { return n <= 3 })
	if !needed || !slices.Equal(change.Remove, []uint64{4}) || !slices.Equal(change.Demote, []uint64{5}) || change.Promote != nil {
		t.Errorf("got %+v, want replica 4 removed and 5 demoted", change)
	}
	change, needed = NextChange(image, members, 1, func(int32) bool { return true })
	if !needed || len(change.Demote) != 1 || change.Demote[0] == 1 {
		t.Errorf("all brokers reachable: got %+v, want one voter other than the leader demoted", change)
	}
}

// TestAVoteWaitsForABrokerThatRestarts removes one of three voters while a fourth broker is down. The change must wait
// for that broker if it is expected back, or a single voter would remain.
func TestAVoteWaitsForABrokerThatRestarts(t *testing.T) {
	for _, c := range []struct{ fenced, chosen, waits bool }{{false, false, true}, {true, false, false}, {true, true, true}} {
		image := &catalog.Image{}
		var members []shard.Member
		for n := int32(1); n <= 4; n++ {
			m := shard.Member{Replica: uint64(n), Node: n, Directory: catalog.ID{byte(n)}, Learner: n == 4}
			members = append(members, m)
			image.Brokers = image.Brokers.Set(ordered.Int(n), &catalog.Broker{
				Node: n, Directory: m.Directory, Fenced: n == 4 && c.fenced,
			})
		}
		image.Gone, image.Brokers = image.Gone.Set(members[2].Directory, 3), image.Brokers.Delete(3)
		if c.chosen {
			image.Features = image.Features.Set(ChosenFeature, 1)
		}
		if change, needed := NextChange(image, members, 1, func(n int32) bool { return n <= 2 }); needed == c.waits {
			t.Errorf("%+v: got %+v, needed %v; want needed %v", c, change, needed, !c.waits)
		}
	}
}

// clusterInRacks returns a cluster with a broker for each letter, which names its rack. Capitals are voters.
func clusterInRacks(racks string) (image *catalog.Image, members []shard.Member) {
	image = &catalog.Image{}
	for i, rack := range racks {
		m := shard.Member{Replica: uint64(i + 1), Node: int32(i + 1), Directory: catalog.ID{byte(i + 1)}, Learner: unicode.IsLower(rack)}
		members = append(members, m)
		image.Controllers = append(image.Controllers, catalog.Member{Replica: m.Replica, Node: m.Node, Directory: m.Directory})
		image.Brokers = image.Brokers.Set(ordered.Int(m.Node), &catalog.Broker{
			Node: m.Node, Directory: m.Directory, Rack: string(unicode.ToLower(rack)),
		})
	}
	return image, members
}

func TestVotersAreSpreadEvenlyOverRacks(t *testing.T) { checkVoterSpread(t) }

func checkVoterSpread(t testing.TB) {
	for racks, want := range map[string]shard.ConfChange{
		"ABCaab":   {Promote: []uint64{4, 6}},
		"ABCAAb":   {Promote: []uint64{6}, Demote: []uint64{5}},
		"BCAAAad":  {Promote: []uint64{7}, Demote: []uint64{5}},
		"BBAAAc":   {Promote: []uint64{6}, Demote: []uint64{5}},
		"ABCABcab": {},
		"AAABBb":   {},
	} {
		image, members := clusterInRacks(racks)
		got, needed := NextChange(image, members, 1, func(int32) bool { return true })
		if needed != (want.Promote != nil) || !slices.Equal(got.Promote, want.Promote) || !slices.Equal(got.Demote, want.Demote) {
			t.Errorf("%s: got %+v, want %+v", racks, got, want)
		}
	}
}

func TestReachableLearnersAreAddedTogether(t *testing.T) {
	image, members := clusterInRacks("ABCabca")
	got, _ := NextChange(image, members[:3], 1, func(n int32) bool { return n != 5 })
	if len(got.AddLearners) != 3 {
		t.Errorf("got %+v, want brokers 4, 6 and 7 as learners", got)
	}
}

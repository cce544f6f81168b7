package store

import (
	"fmt"
	"testing"

	"millrace/node/catalog"
	"millrace/node/shard"
)

// TestNext goes through everything that a leader can find in its shard beside everything that the catalog can say.
func TestNext(t *testing.T) { judgeNext(t) }

func judgeNext(t testing.TB) {
	id := catalog.PartitionID{Topic: catalog.ID{1}}
	const own, other, third, index = 1, 2, 3, 10
	type moving struct {
		number, from, to uint64
		decided          bool
	}
	images := map[string]*catalog.Image{}
	for _, owner := range []uint64{own, other} {
		for _, moved := range []uint64{0, 5, 7} {
			moves := []moving{{}}
			for _, number := range []uint64{5, 7} {
				moves = append(moves, moving{number, owner, third, false}, moving{number, owner, own + other - owner, false}, moving{number, own + other - owner, owner, true})
			}
			for _, m := range moves {
				if m.decided != (m.number != 0 && m.number == moved) {
					continue
				}
				image, _ := catalog.Apply(catalog.Empty(), 1, catalog.RegisterBroker{Node: 1, Lanes: 1})
				image, _ = catalog.Apply(image, index, catalog.CreateTopic{ID: id.Topic, Name: "t", Partitions: 1, Replication: 1})
				_, p, _ := image.Partition(id)
				p.Shard, p.Moved = owner, moved
				if m.number != 0 {
					image.Moves = image.Moves.Set(id, &catalog.Move{ID: id, Number: m.number, From: m.from, To: m.to, Decided: m.decided})
				}
				images[fmt.Sprintf("owner %d moved %d %+v", owner, moved, m)] = image
			}
		}
	}
	gone := catalog.Empty()
	gone.Index = index
	images["deleted"] = gone
	for name, image := range images {
		_, p, exists := image.Partition(id)
		m, under := image.Moves.Get(id)
		places := []*shard.Place{nil}
		for stage := shard.Open; stage <= shard.Arrived; stage++ {
			for _, number := range []uint64{5, 7, index + 1} {
				places = append(places, &shard.Place{Passage: shard.Passage{Stage: stage, Number: number}})
			}
		}
		for _, place := range places {
			got := next(image, id, own, place)
			owns := exists && p.Shard == own
			comes := place != nil && (place.Stage == shard.Incoming || place.Stage == shard.Arrived)
			leaves := place != nil && (place.Stage == shard.Expected || place.Stage == shard.Sealed)
			if under && place != nil && place.Number == m.Number && (comes && m.To != own || leaves && m.From != own) {
				continue // no move comes from where it goes
			}
			what := fmt.Sprintf("%s, place %+v: duty %d", name, place, got)
			if place != nil && place.Number > image.Index && place.Stage != shard.Open && got != noDuty {
				t.Errorf("%s: acts on a move that the image does not show yet", what)
			}
			switch got {
			case settle:
				if !owns || place.Stage != shard.Arrived || p.Moved != place.Number {
					t.Errorf("%s: opens what the catalog has not given to the shard", what)
				}
			case release:
				if !owns || comes || under && m.Number == place.Number {
					t.Errorf("%s: goes on with what may live elsewhere", what)
				}
			case letGo:
				if owns && (!comes || p.Moved == place.Number) {
					t.Errorf("%s: lets go of what lives here", what)
				}
				if under && m.Number == place.Number && (m.From == own || m.To == own) {
					t.Errorf("%s: lets go of what is still needed", what)
				}
			case drop:
				if exists {
					t.Errorf("%s: drops a partition that exists", what)
				}
			case carry:
				if !under || m.To != own || m.Decided {
					t.Errorf("%s: carries what nobody has asked for", what)
				}
			case finish:
				if !owns || !under || !m.Decided {
					t.Errorf("%s: finishes what is not decided", what)
				}
			case noDuty: // something must go on somewhere
				decided := owns && place != nil && place.Stage == shard.Incoming && p.Moved == place.Number // cannot be
				if place != nil && !decided && place.Stage != shard.Open && place.Number <= image.Index && !(under && m.Number == place.Number && m.From == own) {
					t.Errorf("%s: nobody ends this", what)
				}
			}
		}
	}
}

// TestALostDiskHoldsNoMoveUp: a move is over when all new replicas are whole that ever can be.
func TestALostDiskHoldsNoMoveUp(t *testing.T) {
	members := []shard.Member{{Node: 1}, {Node: 2}, {Node: 5}}
	m := &catalog.Move{Was: []int32{4, 2, 3}, Replicas: []int32{1, 5, 2}}
	yes, no := true, false
	for _, c := range []struct {
		whole, lost []bool
		over        bool
	}{
		{[]bool{yes, no, yes}, []bool{no, no, no}, true},
		{[]bool{no, yes, yes}, []bool{no, no, no}, false},
		{[]bool{no, yes, yes}, []bool{yes, no, no}, true},
		{[]bool{no, yes, no}, []bool{yes, no, no}, false},
	} {
		if got := (copies{members: members, whole: c.whole, lost: c.lost}).newWhole(m); got != c.over {
			t.Errorf("whole %v, lost %v: over %v, want %v", c.whole, c.lost, got, c.over)
		}
	}
}

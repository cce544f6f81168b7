package recovery

import (
	"fmt"
	"testing"

	"millrace/node/catalog"
	"millrace/node/shard"
)

// TestNext checks NextAction for all combinations of a partition's stage in the shard and its state in the catalog.
func TestNext(t *testing.T) { checkNextAction(t) }

func checkNextAction(t testing.TB) {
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
				moves = append(moves, moving{number, owner, third, false},
					moving{number, owner, own + other - owner, false}, moving{number, own + other - owner, owner, true})
			}
			for _, m := range moves {
				if m.decided != (m.number != 0 && m.number == moved) {
					continue
				}
				image, _ := catalog.Apply(catalog.Empty(), 1, catalog.RegisterBroker{Node: 1, Lanes: 1})
				image, _ = catalog.Apply(image, index, catalog.CreateTopic{
					ID: id.Topic, Name: "t", Partitions: 1, Replication: 1,
				})
				_, p, _ := image.Partition(id)
				p.Shard, p.Moved = owner, moved
				if m.number != 0 {
					image.Moves = image.Moves.Set(id, &catalog.Move{
						ID: id, Number: m.number, From: m.from, To: m.to, Decided: m.decided,
					})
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
				places = append(places, &shard.Place{Stage: stage, Number: number})
			}
		}
		for _, place := range places {
			got := NextAction(image, id, own, place)
			owns := exists && p.Shard == own
			comes := place != nil && (place.Stage == shard.Incoming || place.Stage == shard.Arrived)
			leaves := place != nil && (place.Stage == shard.Expected || place.Stage == shard.Sealed)
			if under && place != nil && place.Number == m.Number && ((comes && m.To != own) || (leaves && m.From != own)) {
				continue // impossible: the stage contradicts the shard's role in the move
			}
			what := fmt.Sprintf("%s, place %+v: got action %d", name, place, got)
			if place != nil && place.Number > image.Index && place.Stage != shard.Open && got != ActionNone {
				t.Errorf("%s; want no action for a move that the image does not show yet", what)
			}
			switch got {
			case ActionOpen:
				if !owns || place.Stage != shard.Arrived || p.Moved != place.Number {
					t.Errorf("%s; want to open only a partition that the catalog has given to the shard", what)
				}
			case ActionRelease:
				if !owns || comes || (under && m.Number == place.Number) {
					t.Errorf("%s; want no release of a partition that another shard may own", what)
				}
			case ActionLeave:
				if owns && (!comes || p.Moved == place.Number) {
					t.Errorf("%s; want to keep a partition that the shard owns", what)
				}
				if under && m.Number == place.Number && (m.From == own || m.To == own) {
					t.Errorf("%s; want to keep a partition that its move still needs", what)
				}
			case ActionDrop:
				if exists {
					t.Errorf("%s; want no drop of a partition that exists", what)
				}
			case ActionCopy:
				if !under || m.To != own || m.Decided {
					t.Errorf("%s; want no copy without an undecided move into the shard", what)
				}
			case ActionFinish:
				if !owns || !under || !m.Decided {
					t.Errorf("%s; want to finish only a decided move", what)
				}
			case ActionNone: // waiting is correct only if another party will act
				// An unreachable state: a move is not decided while the partition is still Incoming.
				decided := owns && place != nil && place.Stage == shard.Incoming && p.Moved == place.Number
				if place != nil && !decided && place.Stage != shard.Open && place.Number <= image.Index &&
					!(under && m.Number == place.Number && m.From == own) {
					t.Errorf("%s; want an action, or the move never ends", what)
				}
			}
		}
	}
}

// An operator's move finds a stray only while its destination is led by a broker that has the stray's shard.
func TestStrayIsReclaimedFromAnotherMove(t *testing.T) {
	id := catalog.PartitionID{Topic: catalog.ID{1}}
	const own, owner, destination, number = 1, 2, 3, 7
	for reclaims, want := range map[bool]MoveAction{false: ActionReclaim, true: ActionNone} {
		image, _ := catalog.Apply(catalog.Empty(), 1, catalog.RegisterBroker{Node: 1, Lanes: 1})
		image, _ = catalog.Apply(image, 10, catalog.CreateTopic{ID: id.Topic, Name: "t", Partitions: 1, Replication: 1})
		_, p, _ := image.Partition(id)
		p.Shard, image.Generation = owner, 2
		move := &catalog.Move{ID: id, Number: number, From: owner, To: destination, Reclaims: reclaims}
		image.Moves = image.Moves.Set(id, move)
		place := &shard.Place{Stage: shard.Expected, Number: number}
		if got := NextAction(image, id, own, place); got != want {
			t.Errorf("move reclaims: %v: got action %d, want %d", reclaims, got, want)
		}
	}
}

package balance

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"millrace/internal/base/level"
	"millrace/node/catalog"
)

// laneWorld has three brokers with two lanes each, and the topics a and b.
func laneWorld(t interface{ Fatalf(string, ...any) }, at level.Level, partitions int32) *world {
	w := newWorld(t)
	w.must(catalog.Raise{Level: at})
	for node := range int32(3) {
		w.broker(node+1, "", "", 1<<40)
	}
	w.topic("a", partitions, 3, false, 0)
	w.topic("b", partitions, 3, false, 0)
	return w
}

func (w *world) setLanes(lanes int32) {
	for _, b := range w.image.Brokers.All {
		w.must(catalog.RegisterBroker{Node: b.Node, Directory: b.Directory, Lanes: lanes})
	}
}

func (w *world) laneMoves() []catalog.LaneMove {
	return SpreadLanes(w.image, func(node int32) bool { return w.silent[node] == 0 })
}

func TestEachTopicSpreadsOverNewLanes(t *testing.T) {
	for _, c := range []struct{ partitions, tolerance int }{{24, 0}, {480, 0}, {4800, laneTolerance}} {
		w := laneWorld(t, level.Seven, int32(c.partitions))
		w.setLanes(8)
		moved := 0
		for moves := w.laneMoves(); len(moves) > 0; moves = w.laneMoves() {
			moved += len(moves)
			if needed := 2 * c.partitions * 6 / 8; len(moves) > maxLaneMoves || moved > needed {
				t.Fatalf("got %d moves at once and %d in all, want at most %d and %d", len(moves), moved, maxLaneMoves, needed)
			}
			w.must(catalog.SpreadPartitions{Partitions: moves})
			w.finish()
		}
		for _, topic := range w.image.Topics.All {
			counts := map[uint64]int{}
			for _, p := range topic.Partitions {
				counts[p.Shard]++
			}
			if want := c.partitions/24 + c.tolerance; len(counts) != 24 || slices.Max(slices.Collect(maps.Values(counts))) > want {
				t.Errorf("topic %s has the partitions per shard %v, want 24 shards with at most %d", topic.Name, counts, want)
			}
		}
	}
}

func TestLanesStayAsTheyAre(t *testing.T) {
	for name, change := range map[string]func(*world){
		"same lanes":         func(w *world) { w.setLanes(2) },
		"fewer lanes":        func(w *world) { w.setLanes(1) },
		"unreachable broker": func(w *world) { w.silent[2] = 1 },
		"draining broker":    func(w *world) { w.drain(2) },
		"reassignment":       func(w *world) { w.must(catalog.SpreadPartitions{Partitions: w.laneMoves()[:1]}) },
	} {
		w := laneWorld(t, level.Seven, 24)
		w.setLanes(8)
		change(w)
		if moves := w.laneMoves(); len(moves) > 0 {
			t.Errorf("%s: got %d moves, want none", name, len(moves))
		}
	}
}

func TestSpreadCommandIsEncoded(t *testing.T) {
	want := catalog.SpreadPartitions{Token: catalog.ID{1}, Begun: 2, Partitions: []catalog.LaneMove{{ID: catalog.PartitionID{Index: 3}, From: 4}}}
	encoded := catalog.Encode(want, level.Seven)
	if got, err := catalog.DecodeCommand(encoded, level.Seven); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	if got := catalog.LevelOf(want); got != level.Seven {
		t.Errorf("got level %d, want 7", got)
	}
}

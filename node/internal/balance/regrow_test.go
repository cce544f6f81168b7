package balance

import (
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/catalog"
)

// TestRegrow fences the shard of two replicas of which one is lost. The other one goes on alone, and gets company when the lost broker is
// back, or stays away.
func TestRegrow(t *testing.T) {
	for _, c := range []struct {
		what   string
		silent time.Duration
		want   int
	}{{"the broker may come back", time.Minute, 0}, {"it is back", 0, 1}, {"it stays away", time.Hour, 1}} {
		w := newWorld(t)
		w.must(catalog.Raise{Level: level.Five})
		for node := range int32(3) {
			w.broker(node+1, "", "", 1<<40)
		}
		topic := w.topic("t", 1, 2, false, 1<<20)
		was := topic.Partitions[0]
		lost, _ := w.image.Broker(was.Replicas[1])
		w.must(catalog.FenceBroker{Node: lost.Node, Epoch: lost.Epoch, Fenced: true})
		w.silent[lost.Node] = c.silent
		made, _ := w.image.Shard(was.Shard)
		w.must(catalog.FenceShard{Shard: was.Shard})
		member, _ := made.Member(was.Replicas[0], catalog.ID{byte(was.Replicas[0]), 1})
		w.must(catalog.DecideFence{Shard: was.Shard, Number: w.image.Fence(was.Shard).Number, Source: member.Replica, Clean: true})
		id := catalog.PartitionID{Topic: topic.ID}
		w.must(catalog.MovePartitions{Token: catalog.ID{99}, Origin: catalog.OriginRescue, Moves: []catalog.Reassignment{{ID: id, Replicas: was.Replicas[:1]}}})
		if r := w.do(catalog.CancelMoves{Partitions: []catalog.PartitionID{id}}); r.Error == 0 {
			t.Error("a partition can go back into a fenced shard")
		}
		w.finish()
		if c.silent == 0 {
			w.must(catalog.FenceBroker{Node: lost.Node, Epoch: lost.Epoch})
		}
		for _, b := range w.image.Brokers.All {
			if c.silent == 0 && !slices.Contains(was.Replicas, b.Node) { // unrelated brokers must not matter
				w.must(catalog.FenceBroker{Node: b.Node, Epoch: b.Epoch, Fenced: true})
				w.silent[b.Node] = time.Minute
			}
		}
		planned := w.plan()
		if c.silent == 0 && (len(planned.Moves) != 1 || !slices.Equal(planned.Moves[0].Replicas, was.Replicas)) {
			t.Errorf("%s: got %+v, want a move back to %v", c.what, planned, was.Replicas)
		}
		if paused := Regrow(w.image, w.loads(), w.now); len(paused.Moves) != len(planned.Moves) {
			t.Errorf("%s, while balancing is paused: %+v", c.what, paused)
		}
		if len(planned.Moves) != c.want {
			t.Errorf("%s: %+v", c.what, planned)
			continue
		}
		w.propose(planned.Moves)
		if c.want > 0 {
			w.finish()
			if _, p, _ := w.image.Partition(id); len(p.Replicas) != 2 || p.Wants != 0 {
				t.Errorf("%s: %+v", c.what, p)
			}
		}
	}
}

// rescuedOfFour is a partition of four replicas that continues on the first two.
type rescuedOfFour struct {
	*world
	id     catalog.PartitionID
	former []int32
}

func newRescuedOfFour(t *testing.T) rescuedOfFour {
	w := newWorld(t)
	w.must(catalog.Raise{Level: level.Ten})
	for node := range int32(4) {
		w.broker(node+1, "", "", 1<<40)
	}
	topic := w.topic("t", 1, 4, false, 1<<20)
	was := topic.Partitions[0]
	r := rescuedOfFour{w, catalog.PartitionID{Topic: topic.ID}, was.Replicas}
	for _, node := range was.Replicas[2:] {
		r.setSilence(node, time.Minute)
	}
	w.must(catalog.FenceShard{Shard: was.Shard})
	fenced, _ := w.image.Shard(was.Shard)
	source := w.image.Present(fenced)[0].Replica
	w.must(catalog.DecideFence{Shard: was.Shard, Number: fenced.Fence.Number, Source: source, Clean: true})
	rescue := []catalog.Reassignment{{ID: r.id, Replicas: was.Replicas[:2]}}
	w.must(catalog.MovePartitions{Token: catalog.ID{99}, Origin: catalog.OriginRescue, Moves: rescue})
	w.finish()
	return r
}

func (r rescuedOfFour) setSilence(node int32, silent time.Duration) {
	b, _ := r.image.Broker(node)
	r.must(catalog.FenceBroker{Node: node, Epoch: b.Epoch, Fenced: silent > 0})
	r.silent[node] = silent
}

// bringBack returns a broker, runs the planned reassignments, and compares the partition's replicas.
func (r rescuedOfFour) bringBack(t *testing.T, node int32, want []int32) {
	t.Helper()
	r.setSilence(node, 0)
	if moves := r.plan().Moves; len(moves) > 0 {
		r.propose(moves)
		r.finish()
	}
	if _, p, _ := r.image.Partition(r.id); !slices.Equal(p.Replicas, want) {
		t.Fatalf("after broker %d returned: got replicas %v, want %v", node, p.Replicas, want)
	}
}

// With min.insync.replicas=3, the first broker that returns must let writes resume.
func TestRegrowTakesBackOneBrokerAtATime(t *testing.T) {
	r := newRescuedOfFour(t)
	r.bringBack(t, r.former[2], r.former[:3])
	r.bringBack(t, r.former[3], r.former)
}

func TestRegrowDoesNotWaitForAMinority(t *testing.T) {
	r := newRescuedOfFour(t)
	r.bringBack(t, r.former[3], []int32{r.former[0], r.former[1], r.former[3]})
	r.setSilence(r.former[3], time.Minute)
	r.bringBack(t, r.former[2], r.former)
}

func TestRegrowWaitsForOneOfTwo(t *testing.T) {
	r := newRescuedOfFour(t)
	r.setSilence(r.former[0], time.Minute)
	r.bringBack(t, r.former[2], r.former[:2])
	r.bringBack(t, r.former[0], r.former[:3])
}

// A broker fails while it regains its replica, before or after the switch. Another one that returns must not wait.
func TestRegrowPassesAnInterruptedCopy(t *testing.T) {
	for _, decided := range []bool{false, true} {
		r := newRescuedOfFour(t)
		r.setSilence(r.former[2], 0)
		r.propose(r.plan().Moves)
		want := []int32{r.former[0], r.former[1], r.former[3]}
		if decided {
			m, _ := r.image.Moves.Get(r.id)
			decision := catalog.Decision{ID: r.id, Number: m.Number}
			r.must(catalog.DecideMoves{Decisions: []catalog.Decision{decision}})
			want = r.former
		}
		r.setSilence(r.former[2], time.Minute)
		if moves := r.plan().Moves; len(moves) > 0 {
			t.Fatalf("decided=%t: got %v while no other broker is back, want no reassignment", decided, moves)
		}
		r.bringBack(t, r.former[3], want)
	}
}

package balance

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"millrace/internal/base/legacytext"
	"millrace/node/catalog"
)

// drawWorld makes a cluster with topics, and then changes its brokers.
func drawWorld(t *rapid.T) *world {
	w := newWorld(t)
	racks, machines := rapid.IntRange(0, 3).Draw(t, "racks"), rapid.IntRange(0, 3).Draw(t, "machines")
	register := func(node int32) {
		rack, machine := "", ""
		if racks > 0 {
			rack = fmt.Sprint("r", rapid.IntRange(1, racks).Draw(t, "rack"))
		}
		if machines > 0 {
			machine = fmt.Sprint(rack, "m", rapid.IntRange(1, machines).Draw(t, "machine"))
		}
		w.broker(node, rack, machine, rapid.Int64Range(50, 1000).Draw(t, "disk")<<30)
	}
	first := rapid.SampledFrom([]int32{1, 2, 3, 4, 5, 6, 7, 20}).Draw(t, "brokers")
	for node := range first {
		register(node + 1)
	}
	for n := range rapid.IntRange(0, 5).Draw(t, "topics") {
		name := rapid.SampledFrom([]string{"__consumer_offsets", "Orders", "x"}).Draw(t, "name") + fmt.Sprint(n)
		topic := w.topic(name, rapid.Int32Range(1, 20).Draw(t, "partitions"), int16(rapid.Int32Range(1, min(first, 4)).Draw(t, "replication")), rapid.Bool().Draw(t, "grows"), 0)
		for i := range topic.Partitions {
			id := catalog.PartitionID{Topic: topic.ID, Index: int32(i)}
			w.data[id] = rapid.SampledFrom([]int64{0, 1 << 10, 50 << 20, 1 << 30, 5 << 30}).Draw(t, "bytes")
			w.traffic[id] = rapid.SampledFrom([]int64{0, 0, 1 << 10, 1 << 20, 30 << 20}).Draw(t, "traffic")
		}
	}
	for node := range rapid.SampledFrom([]int32{0, 1, 2, 3, 18}).Draw(t, "new") {
		register(first + node + 1)
	}
	for node := range w.image.Brokers.All {
		switch rapid.IntRange(0, 12).Draw(t, "fate") {
		case 0:
			w.drain(int32(node))
		case 1:
			w.silent[int32(node)] = rapid.SampledFrom([]time.Duration{time.Second, time.Hour}).Draw(t, "silent")
		case 2:
			w.must(catalog.FenceBroker{Node: int32(node), Epoch: must(w.image.Broker(int32(node))).Epoch, Fenced: true})
		}
	}
	if racks > 0 && rapid.Bool().Draw(t, "leader racks") {
		w.options.LeaderRacks = []string{"r1"}
	}
	return w
}

// assignment is the replicas of all partitions as text.
func (w *world) assignment() string {
	var b strings.Builder
	for _, t := range w.image.Topics.All {
		for _, p := range t.Partitions {
			fmt.Fprint(&b, p.Replicas)
		}
	}
	return b.String()
}

func must[T any](v T, _ bool) T { return v }

// TestPlan holds all plans against the rules: they end; nothing goes to who must not get it, or beyond the windows; replicas get on no
// fewer machines and racks; what drains is empty at the end, or something is said to be stuck; and what nobody needs to move rests.
func TestPlan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		moved, seen := map[catalog.PartitionID]int64{}, map[string]bool{}
		slow := rapid.Bool().Draw(t, "slow") // every round takes so long that nothing rests
		for round := 0; ; round++ {
			if round > 500 {
				t.Fatalf("no end: %+v", w.plan())
			}
			p := w.plan()
			if again := w.plan(); fmt.Sprint(again) != fmt.Sprint(p) {
				t.Fatalf("two plans of one moment differ: %v, %v", p, again)
			}
			checkWindow(t, w, p)
			for _, m := range p.Moves {
				checkMove(t, w, m, moved)
			}
			if len(p.Moves) == 0 {
				if p.Later > 0 {
					t.Fatalf("%d moves wait for nothing", p.Later)
				}
				w.now += rest.Milliseconds()
				if len(w.plan().Moves) == 0 {
					checkEnd(t, w, w.plan())
					return
				}
				continue
			}
			w.propose(p.Moves)
			w.finish()
			state := w.assignment()
			if seen[state] {
				t.Fatalf("round %d returns to an earlier assignment, by %v", round, p.Moves)
			}
			seen[state] = true
			if slow {
				w.now += rest.Milliseconds()
			}
		}
	})
}

func checkWindow(t *rapid.T, w *world, p Planned) {
	into := map[int32]int{}
	for _, m := range p.Moves {
		was := at(w, m.ID)
		for _, node := range m.Replicas {
			if !slices.Contains(was.Replicas, node) {
				into[node] += fill(w.data[m.ID])
			}
		}
	}
	for node := range w.image.Brokers.All {
		if into[int32(node)] > maxInto {
			t.Fatalf("%d hundredths of a fill into broker %d", into[int32(node)], node)
		}
	}
}

func at(w *world, id catalog.PartitionID) *catalog.Partition {
	_, p, _ := w.image.Partition(id)
	return p
}

func checkMove(t *rapid.T, w *world, m Move, moved map[catalog.PartitionID]int64) {
	was, topic := at(w, m.ID), must(w.image.TopicByID(m.ID.Topic))
	if len(m.Replicas) != len(was.Replicas) && !(topic.Grows && len(m.Replicas) == Factor) {
		t.Fatalf("%v becomes %v", was.Replicas, m.Replicas)
	}
	if w.image.CheckReplicas(m.Replicas).Error != 0 {
		t.Fatalf("replicas %v", m.Replicas)
	}
	needed := len(m.Replicas) != len(was.Replicas)
	for _, node := range was.Replicas {
		needed = needed || catalog.Draining(w.image, node) || w.silent[node] >= replaceAfter
	}
	p := &planner{image: w.image}
	p.addBrokers(w.loads())
	for _, node := range m.Replicas {
		b := p.broker(node)
		if !b.up || (b.draining && !slices.Contains(was.Replicas, node)) {
			t.Fatalf("%v becomes %v, where broker %d is %+v: %s", was.Replicas, m.Replicas, node, b, m.Reason)
		}
		if !slices.Contains(was.Replicas, node) && !b.room(w.data[m.ID]) {
			t.Fatalf("broker %d has no room for %v", node, m)
		}
	}
	machines, racks := p.domains(was.Replicas)
	after, racksAfter := p.domains(m.Replicas)
	if !needed && (after < machines || (after == machines && racksAfter < racks)) {
		t.Fatalf("%v becomes %v: %d machines after %d, %d racks after %d", was.Replicas, m.Replicas, after, machines, racksAfter, racks)
	}
	if !legacytext.IsAutomaticMove(m.Reason) {
		t.Fatalf("the reason %q is taken for a client's below level 10", m.Reason)
	}
	// Spreading a topic and preferring racks do not depend on measurements, and do not wait.
	prompt := strings.Contains(m.Reason, " were uneven: ") || strings.Contains(m.Reason, "preferred rack")
	if last, ok := moved[m.ID]; ok && !needed && !prompt && after == machines && racksAfter == racks && w.now-last < rest.Milliseconds() {
		t.Fatalf("%v moves again after %d ms: %s", m.ID, w.now-last, m.Reason)
	}
	moved[m.ID] = w.now
}

// checkEnd looks at a cluster in which nothing moves any more.
func checkEnd(t *rapid.T, w *world, p Planned) {
	if len(p.Stuck) > 0 || w.image.Brokers.Len() < 2 {
		return
	}
	up := true
	for node, b := range w.image.Brokers.All {
		up = up && !b.Fenced && w.silent[int32(node)] == 0
	}
	for node := range w.image.Brokers.All {
		if replicas, _ := w.replicas(int32(node)); replicas > 0 && up && catalog.Draining(w.image, int32(node)) {
			t.Fatalf("broker %d drains and has %d replicas", node, replicas)
		}
	}
}

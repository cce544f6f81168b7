package balance

import (
	"fmt"
	"slices"
	"testing"

	"millrace/internal/base/level"
	"millrace/node/catalog"
)

// converge plans and moves without letting time pass.
func (w *world) converge() {
	for range 200 {
		p := w.plan()
		if len(p.Moves) == 0 {
			return
		}
		w.propose(p.Moves)
		w.finish()
	}
	w.t.Fatalf("the plans do not end: %v", w.plan().Moves)
}

// counts are the leaders and replicas of a topic by broker, in the order of their ids.
func (w *world) counts(topic string) (leaders, replicas []int) {
	leaders, replicas = make([]int, w.image.Brokers.Len()), make([]int, w.image.Brokers.Len())
	for _, p := range must(w.image.Topic(topic)).Partitions {
		leaders[p.Replicas[0]-1]++
		for _, node := range p.Replicas {
			replicas[node-1]++
		}
	}
	return leaders, replicas
}

func (w *world) wantEven(topic string, replicaGap int) {
	leaders, replicas := w.counts(topic)
	if slices.Max(leaders)-slices.Min(leaders) > 1 || slices.Max(replicas)-slices.Min(replicas) > replicaGap {
		w.t.Fatalf("topic %s has the leaders %v and the replicas %v, want gaps of at most 1 and %d", topic, leaders, replicas, replicaGap)
	}
}

// TestGrowthSpreadsEveryTopic adds one broker after the other, all within the same hour.
func TestGrowthSpreadsEveryTopic(t *testing.T) {
	for _, bytes := range []int64{0, 2 << 20, 1 << 30} {
		t.Run(fmt.Sprint(bytes), func(t *testing.T) {
			w := newWorld(t)
			w.broker(1, "", "", 1000<<30)
			w.topic("__consumer_offsets", 50, 1, true, 0)
			w.topic("orders", 12, 1, true, bytes)
			w.broker(2, "", "", 1000<<30)
			w.converge()
			for node := int32(3); node <= 6; node++ {
				w.broker(node, "", "", 1000<<30)
				w.converge()
				w.wantEven("orders", 1)
				w.wantEven("__consumer_offsets", 150/int(node)/5)
			}
			w.settle(100)
			w.wantEven("orders", 2)
		})
	}
}

// TestTrafficKeepsTopicsSpread exchanges busy partitions for quiet ones, with and without other replicas.
func TestTrafficKeepsTopicsSpread(t *testing.T) {
	for _, replication := range []int16{1, 3} {
		w := newWorld(t)
		for node := int32(1); node <= 3; node++ {
			w.broker(node, "", "", 100<<30)
		}
		topic := w.topic("orders", 9, replication, false, 1<<20)
		var hot []catalog.PartitionID
		for i, p := range topic.Partitions {
			id := catalog.PartitionID{Topic: topic.ID, Index: int32(i)}
			if p.Replicas[0] == 1 {
				w.traffic[id], hot = 20<<20, append(hot, id)
			}
		}
		w.settle(100)
		w.wantEven("orders", 0)
		var leaders []int32
		for _, id := range hot {
			leaders = append(leaders, at(w, id).Replicas[0])
		}
		slices.Sort(leaders)
		if !slices.Equal(leaders, []int32{1, 2, 3}) {
			t.Errorf("%d replicas: the busy partitions are led by %v, want 1, 2 and 3", replication, leaders)
		}
	}
}

// TestClientsMovesStayUntilReleased leaves an uneven assignment alone that a client has asked for, until `balance now`.
func TestClientsMovesStayUntilReleased(t *testing.T) {
	w := newWorld(t)
	for node := int32(1); node <= 3; node++ {
		w.broker(node, "", "", 100<<30)
	}
	topic := w.topic("orders", 6, 3, false, 0)
	c := catalog.MovePartitions{Token: catalog.ID{200}, Begun: w.now, Reason: "broker 2 is noisy"}
	for i, p := range topic.Partitions {
		c.Moves = append(c.Moves, catalog.Reassignment{ID: catalog.PartitionID{Topic: topic.ID, Index: int32(i)}, Replicas: leadBy(p.Replicas, p.Replicas[0]%3+1)})
	}
	w.must(c)
	w.finish()
	c.Token = catalog.ID{201}
	for i := range c.Moves {
		c.Moves[i].Replicas = []int32{1, 2, 3}
	}
	w.must(c)
	w.finish()
	if p := w.plan(); len(p.Moves) > 0 {
		t.Fatalf("got %v, want no moves", p.Moves)
	}
	w.options.Released = w.image.Index
	w.converge()
	w.wantEven("orders", 0)
}

// TestLeaderChain evens out brokers that share no partition.
func TestLeaderChain(t *testing.T) {
	w := newWorld(t)
	for node := int32(1); node <= 3; node++ {
		w.broker(node, "", "", 100<<30)
	}
	w.must(catalog.CreateTopic{ID: catalog.ID{1}, Name: "t", Assignments: [][]int32{{1, 2}, {1, 2}, {2, 3}}})
	if p := (Options{}).plan(w.image, w.loads(), w.now, (*planner).spreadTopicLeaders); len(p.Moves) != 2 ||
		!slices.Equal(p.Moves[0].Replicas, []int32{3, 2}) || !slices.Equal(p.Moves[1].Replicas, []int32{2, 1}) {
		t.Errorf("got %v, want 3 to take over from 2, and 2 from 1", p.Moves)
	}
}

func TestExplicitAssignmentStays(t *testing.T) {
	w := newWorld(t)
	w.must(catalog.Raise{Level: level.Six, FirstProducerID: catalog.DrawProducerIDs(1)})
	for node := int32(1); node <= 3; node++ {
		w.broker(node, "", "", 100<<30)
	}
	w.must(catalog.CreateTopic{ID: catalog.ID{1}, Name: "t", Assignments: [][]int32{{1, 2}, {1, 2}, {1, 2}}})
	if p := (Options{}).plan(w.image, w.loads(), w.now, (*planner).spreadTopicReplicas, (*planner).spreadTopicLeaders); len(p.Moves) != 0 {
		t.Errorf("got %v, want no move", p.Moves)
	}
}

func TestLeaderRacks(t *testing.T) {
	w := newWorld(t)
	for node := int32(1); node <= 3; node++ {
		w.broker(node, fmt.Sprint("r", node), "", 100<<30)
	}
	w.topic("orders", 12, 3, false, 1<<20)
	for _, c := range []struct {
		racks []string
		want  []int
		stuck int
	}{{[]string{"r1", "r3"}, []int{6, 0, 6}, 0}, {[]string{"r2"}, []int{0, 12, 0}, 0}, {[]string{"typo"}, []int{4, 4, 4}, 1}, {nil, []int{4, 4, 4}, 0}} {
		w.options.LeaderRacks = c.racks
		w.converge()
		if leaders, _ := w.counts("orders"); !slices.Equal(leaders, c.want) || len(w.plan().Stuck) != c.stuck {
			t.Errorf("racks %v: leaders %v and stuck %q, want %v and %d", c.racks, leaders, w.plan().Stuck, c.want, c.stuck)
		}
	}
}

// TestNewTopicsStay checks that topics that divide evenly are placed evenly, whatever the brokers hold already.
func TestNewTopicsStay(t *testing.T) {
	for brokers := int32(3); brokers <= 6; brokers++ {
		w := newWorld(t)
		w.image = catalog.Empty()
		w.must(catalog.Format{ClusterID: "c", Level: level.Six})
		for node := range brokers {
			w.broker(node+1, "", "", 100<<30)
		}
		for n, partitions := range []int32{1, 1, 2 * brokers, 1, 60} {
			w.topic(fmt.Sprint("t", n), partitions, 3, false, 0)
		}
		if p := (Options{}).plan(w.image, w.loads(), w.now, (*planner).spreadTopicReplicas, (*planner).spreadTopicLeaders); len(p.Moves) > 0 {
			t.Errorf("%d brokers: got %v, want no moves", brokers, p.Moves)
		}
	}
}

func TestAwaited(t *testing.T) {
	w := newWorld(t)
	w.broker(1, "", "", 100<<30)
	w.topic("orders", 4, 1, true, 0)
	w.topic("single", 1, 1, false, 0)
	w.broker(2, "", "", 100<<30)
	check := func(when string, node int32, growing bool, want int) {
		if got := Awaited(w.image, node, growing); got != want {
			t.Errorf("%s: broker %d awaits %d partitions, want %d", when, node, got, want)
		}
	}
	check("two brokers", 2, true, 0)
	w.broker(3, "", "", 100<<30)
	check("three brokers", 3, true, 4)
	check("paused", 3, false, 0)
	w.converge()
	check("grown", 3, true, 0)
}

package balance

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
)

// world is a cluster without shards that do anything: what is planned is done when it says so.
type world struct {
	t     interface{ Fatalf(string, ...any) }
	image *catalog.Image
	now   int64
	disks map[int32]int64
	// data and traffic are by partition.
	data, traffic map[catalog.PartitionID]int64
	silent        map[int32]time.Duration
	token         byte
	options       Options
}

func newWorld(t interface{ Fatalf(string, ...any) }) *world {
	w := &world{t: t, image: catalog.Empty(), now: 1_000_000_000, disks: map[int32]int64{}, data: map[catalog.PartitionID]int64{}, traffic: map[catalog.PartitionID]int64{}, silent: map[int32]time.Duration{}}
	w.do(catalog.Format{ClusterID: "c", Level: level.Four})
	return w
}

func (w *world) do(c catalog.Command) catalog.Result {
	next, result := catalog.Apply(w.image, w.image.Index+1, c)
	w.image = next
	return result
}

func (w *world) must(c catalog.Command) catalog.Result {
	result := w.do(c)
	if result.Error != wire.ErrNone {
		w.t.Fatalf("%T: %v %s", c, result.Error, result.Message)
	}
	return result
}

func (w *world) broker(node int32, rack, machine string, disk int64) {
	w.must(catalog.RegisterBroker{Node: node, Directory: catalog.ID{byte(node), 1}, Rack: rack, Machine: machine, Lanes: 2})
	w.disks[node] = disk
}

func (w *world) topic(name string, partitions int32, replication int16, grows bool, bytes int64) *catalog.Topic {
	id := catalog.ID{byte(w.image.Topics.Len() + 1), 7}
	made := w.must(catalog.CreateTopic{ID: id, Name: name, Partitions: partitions, Replication: replication, Grows: grows})
	var born catalog.BearPartitions
	for i, p := range made.Topic.Partitions {
		at := catalog.PartitionID{Topic: id, Index: int32(i)}
		born.Births = append(born.Births, catalog.Birth{Shard: p.Shard, Partitions: []catalog.PartitionID{at}})
		w.data[at] = bytes
	}
	w.must(born)
	t, _ := w.image.Topic(name)
	return t
}

func (w *world) drain(node int32) {
	w.must(catalog.SetConfigs{Type: catalog.ResourceBroker, Name: fmt.Sprint(node), Changes: []catalog.ConfigChange{{Name: catalog.DrainConfig, Value: "true"}}})
}

// loads is what the brokers would tell.
func (w *world) loads() []Load {
	var loads []Load
	for node := range w.image.Brokers.All {
		l := Load{Node: int32(node), Total: w.disks[int32(node)], Free: w.disks[int32(node)], Silent: w.silent[int32(node)]}
		for _, t := range w.image.Topics.All {
			holds := TopicLoad{Topic: t.ID}
			for i, p := range t.Partitions {
				id := catalog.PartitionID{Topic: t.ID, Index: int32(i)}
				if slices.Contains(p.Replicas, int32(node)) {
					at := PartitionLoad{Index: int32(i), Bytes: w.data[id]}
					if p.Replicas[0] == int32(node) {
						at.Traffic = w.traffic[id]
					}
					holds.Partitions = append(holds.Partitions, at)
					l.Free -= w.data[id]
				}
			}
			l.Topics = append(l.Topics, holds)
		}
		if l.Silent > 0 {
			l = Load{Node: l.Node, Silent: l.Silent}
		}
		loads = append(loads, l)
	}
	return loads
}

func (w *world) plan() Planned { return w.options.Plan(w.image, w.loads(), w.now) }

func (w *world) propose(moves []Move) {
	for len(moves) > 0 {
		c := catalog.MovePartitions{Token: catalog.ID{w.token}, Begun: w.now, Reason: moves[0].Reason, Origin: catalog.OriginAutomatic}
		for w.token++; len(moves) > 0 && moves[0].Reason == c.Reason; moves = moves[1:] {
			c.Moves = append(c.Moves, moves[0].Reassignment)
		}
		w.must(c)
	}
}

// finish ends everything that is under way.
func (w *world) finish() {
	var decided catalog.DecideMoves
	var done catalog.FinishMoves
	for id, m := range w.image.Moves.All {
		n := catalog.Numbered{ID: id, Number: m.Number}
		decided.Decisions, done.Done = append(decided.Decisions, catalog.Decision{Numbered: n}), append(done.Done, n)
	}
	w.must(decided)
	w.must(done)
}

// settle plans and moves until nothing is to be done for good, and returns how many moves that took.
func (w *world) settle(rounds int) int {
	moves := 0
	for range rounds {
		p := w.plan()
		if len(p.Moves) == 0 {
			if p.Later > 0 {
				w.t.Fatalf("%d moves wait for nothing", p.Later)
			}
			w.now += rest.Milliseconds()
			if len(w.plan().Moves) == 0 {
				return moves
			}
			continue
		}
		w.propose(p.Moves)
		w.finish()
		moves += len(p.Moves)
	}
	w.t.Fatalf("no end after %d rounds and %d moves: %v", rounds, moves, w.plan().Moves)
	return 0
}

func (w *world) replicas(node int32) (replicas, leads int) {
	for _, t := range w.image.Topics.All {
		for _, p := range t.Partitions {
			if slices.Contains(p.Replicas, node) {
				replicas++
			}
			if p.Replicas[0] == node {
				leads++
			}
		}
	}
	return replicas, leads
}

// TestOneBrokerBecomesThree grows the topics for which nobody chose a factor, those of the coordinators first.
func TestOneBrokerBecomesThree(t *testing.T) {
	w := newWorld(t)
	w.broker(1, "", "", 100<<30)
	w.topic("Orders", 4, 1, true, 1<<30)
	w.topic("__consumer_offsets", 5, 1, true, 1<<20)
	w.topic("single", 3, 1, false, 0)
	w.broker(2, "", "", 100<<30)
	if p := w.plan(); slices.ContainsFunc(p.Moves, func(m Move) bool { return len(m.Replicas) > 1 }) {
		t.Fatalf("grows to two: %v", p.Moves)
	}
	w.broker(3, "", "", 100<<30)
	offsets, _ := w.image.Topic("__consumer_offsets")
	if p := w.plan(); len(p.Moves) == 0 || p.Moves[0].ID.Topic != offsets.ID || p.Later == 0 {
		t.Fatalf("%+v", p)
	}
	w.settle(100)
	for _, topic := range w.image.Topics.All {
		for i, p := range topic.Partitions {
			if want := map[bool]int{true: 3, false: 1}[topic.Grows]; len(p.Replicas) != want {
				t.Errorf("%s-%d has replicas %v", topic.Name, i, p.Replicas)
			}
		}
	}
	for node := int32(1); node <= 3; node++ {
		if _, leads := w.replicas(node); leads < 2 || leads > 6 {
			t.Errorf("broker %d leads %d", node, leads)
		}
	}
}

// TestChosen leaves partitions where somebody has put them: with as many replicas, and for an hour in one rack.
func TestChosen(t *testing.T) {
	w := newWorld(t)
	for node := int32(1); node <= 4; node++ {
		w.broker(node, fmt.Sprint(max(node, 2)), "", 100<<30) // 1 and 2 are in one rack
	}
	topic := w.topic("orders", 1, 3, true, 1<<20)
	narrow := w.topic("narrow", 1, 3, true, 1<<20)
	w.must(catalog.MovePartitions{Token: catalog.ID{1}, Begun: w.now, Reason: "a person", Moves: []catalog.Reassignment{
		{ID: catalog.PartitionID{Topic: topic.ID}, Replicas: []int32{1, 2, 3}}, {ID: catalog.PartitionID{Topic: narrow.ID}, Replicas: []int32{1, 3}},
	}})
	w.finish()
	if p := w.plan(); len(p.Moves) > 0 {
		t.Fatalf("%+v", p)
	}
	w.now += rest.Milliseconds()
	if p := w.plan(); len(p.Moves) != 1 || p.Moves[0].ID.Topic != topic.ID || !strings.Contains(p.Moves[0].Reason, "in one rack") {
		t.Fatalf("%+v", p)
	}
}

// TestNewBrokerFills gives a fourth broker its part.
func TestNewBrokerFills(t *testing.T) {
	for _, bytes := range []int64{0, 3 << 30} {
		w := newWorld(t)
		for node := int32(1); node <= 3; node++ {
			w.broker(node, "", "", 1000<<30)
		}
		w.topic("orders", 24, 3, false, bytes)
		if p := w.plan(); len(p.Moves) > 0 {
			t.Fatalf("moves in a cluster that is even: %+v", p)
		}
		w.broker(4, "", "", 1000<<30)
		moves := w.settle(100)
		replicas, leads := w.replicas(4)
		if replicas < 10 || leads < 2 || moves > 2*18 {
			t.Errorf("after %d moves the new broker has %d replicas and leads %d", moves, replicas, leads)
		}
	}
}

// TestSharedDisk has a new broker filled though the one disk of all brokers is rather full, as on a machine to try things.
func TestSharedDisk(t *testing.T) {
	w := newWorld(t)
	for node := int32(1); node <= 3; node++ {
		w.broker(node, "", "", 1000<<30)
	}
	w.topic("orders", 24, 3, false, 0)
	w.broker(4, "", "", 1000<<30)
	loads := w.loads()
	for i := range loads {
		loads[i].Free = 150 << 30
	}
	if p := Plan(w.image, loads, w.now); len(p.Moves) == 0 {
		t.Error("the new broker stays empty")
	}
	for i := range loads {
		loads[i].Free = 9 << 30
	}
	if p := Plan(w.image, loads, w.now); len(p.Moves) > 0 {
		t.Errorf("the disk is nearly full, and gets more: %+v", p)
	}
}

// TestLostDirectory leaves it to package store to give a broker its replicas again, and says for which that cannot be.
func TestLostDirectory(t *testing.T) {
	w := newWorld(t)
	for node := int32(1); node <= 3; node++ {
		w.broker(node, "", "", 100<<30)
	}
	w.topic("orders", 6, 3, false, 1<<20)
	w.topic("alone", 3, 1, false, 1<<20)
	b, _ := w.image.Broker(2)
	w.must(catalog.FenceBroker{Node: 2, Epoch: b.Epoch, Fenced: true})
	w.must(catalog.LoseDirectory{Node: 2, Directory: b.Directory})
	w.must(catalog.AdmitBroker{Node: 2, Directory: catalog.ID{99}})
	if p := w.plan(); len(p.Moves)+p.Later+len(p.Stuck) > 0 {
		t.Fatalf("%+v", p)
	}
	w.must(catalog.RegisterBroker{Node: 2, Directory: catalog.ID{99}, Lanes: 2})
	p := w.plan()
	if want := "broker 2 has a different data directory than before, and a majority of the replicas is lost: 1 partition"; len(p.Moves)+p.Later > 0 || !slices.Equal(p.Stuck, []string{want}) {
		t.Fatalf("%+v", p)
	}
}

// TestDrainTurnsMovesAway has a broker drain to which partitions are on their way: they go elsewhere at once, and do not arrive first.
func TestDrainTurnsMovesAway(t *testing.T) {
	w := newWorld(t)
	for node := int32(1); node <= 4; node++ {
		w.broker(node, "", "", 100<<30)
	}
	topic := w.topic("orders", 6, 3, false, 1<<20)
	coming := catalog.MovePartitions{Token: catalog.ID{200}, Begun: w.now, Reason: "somebody wants it"}
	for i, p := range topic.Partitions {
		if !slices.Contains(p.Replicas, 4) {
			coming.Moves = append(coming.Moves, catalog.Reassignment{ID: catalog.PartitionID{Topic: topic.ID, Index: int32(i)}, Replicas: []int32{4, p.Replicas[0], p.Replicas[1]}})
		}
	}
	w.must(coming)
	if len(coming.Moves) == 0 || catalog.Holds(w.image, 4) != 6 {
		t.Fatalf("%d partitions come, and then it has %d", len(coming.Moves), catalog.Holds(w.image, 4))
	}
	w.drain(4)
	w.propose(w.plan().Moves)
	if n := catalog.Holds(w.image, 4); n != 6-len(coming.Moves) { // those that were there leave when their moves are decided
		t.Errorf("%d partitions are there or on their way", n)
	}
	w.finish()
	if n := catalog.Holds(w.image, 4); n > 0 {
		t.Errorf("%d partitions are left", n)
	}
}

// TestSilentBroker replaces a broker that stays away, if it is the only one, and lets the others move meanwhile.
func TestSilentBroker(t *testing.T) {
	w := newWorld(t)
	for node := int32(1); node <= 5; node++ {
		w.broker(node, "", "", 100<<30)
	}
	w.topic("orders", 10, 3, false, 1<<20)
	w.silent[5] = replaceAfter - 1
	if p := w.plan(); len(p.Moves)+p.Later > 0 {
		t.Fatalf("too early: %+v", p)
	}
	w.silent[5], w.silent[4] = replaceAfter, time.Second
	if p := w.plan(); len(p.Moves)+p.Later > 0 {
		t.Fatalf("two are silent: %+v", p)
	}
	delete(w.silent, 4)
	w.settle(100)
	if replicas, _ := w.replicas(5); replicas > 0 {
		t.Errorf("%d replicas are left", replicas)
	}
}

// TestFullDisk moves what is large off a full disk, and says how full it was.
func TestFullDisk(t *testing.T) {
	w := newWorld(t)
	for node := int32(1); node <= 4; node++ {
		w.broker(node, "", "", 100<<30)
	}
	w.disks[1] = 28 << 30
	w.topic("orders", 8, 3, false, 4<<30)
	p := w.plan()
	if len(p.Moves) == 0 || !strings.Contains(p.Moves[0].Reason, "broker 1 held 85 % of its disk, the others 2") {
		t.Fatalf("%+v", p)
	}
	w.settle(100)
	for _, l := range w.loads() {
		if l.Free < l.Total/5 {
			t.Errorf("broker %d has %d GiB free of %d", l.Node, l.Free>>30, l.Total>>30)
		}
	}
}

// TestTraffic has another replica lead the busiest partitions, without a copy of data.
func TestTraffic(t *testing.T) {
	w := newWorld(t)
	for node := int32(1); node <= 3; node++ {
		w.broker(node, "", "", 100<<30)
	}
	topic := w.topic("orders", 12, 3, false, 1<<30)
	for i, p := range topic.Partitions {
		if p.Replicas[0] == 1 {
			w.traffic[catalog.PartitionID{Topic: topic.ID, Index: int32(i)}] = 20 << 20
		}
	}
	before := w.image
	if moves := w.settle(100); moves == 0 || moves > 6 {
		t.Errorf("%d moves", moves)
	}
	after, _ := w.image.Topic("orders")
	for i, p := range after.Partitions {
		if was, _ := before.Topic("orders"); !slices.Equal(slices.Sorted(slices.Values(p.Replicas)), slices.Sorted(slices.Values(was.Partitions[i].Replicas))) {
			t.Errorf("partition %d went from %v to %v", i, was.Partitions[i].Replicas, p.Replicas)
		}
	}
}

// TestLargeCluster grows a cluster of nine, where not every set of brokers may share partitions.
func TestLargeCluster(t *testing.T) {
	w := newWorld(t)
	for node := int32(1); node <= 9; node++ {
		w.broker(node, fmt.Sprint(node%3), "", 1000<<30)
	}
	w.topic("orders", 900, 3, false, 100<<20)
	if p := w.plan(); len(p.Moves) > 0 {
		t.Fatalf("%d moves in a cluster that is even: %+v", len(p.Moves), p.Moves[0])
	}
	w.broker(10, "0", "", 1000<<30)
	moves := w.settle(1000)
	replicas, leads := w.replicas(10)
	sets := map[string]bool{}
	for _, s := range w.image.Shards.All {
		if s.Partitions > 0 {
			var nodes []int32
			for _, m := range s.Members {
				nodes = append(nodes, m.Node)
			}
			sets[fmt.Sprint(nodes)] = true
		}
	}
	t.Logf("%d moves, the new broker has %d replicas and leads %d; %d sets", moves, replicas, leads, len(sets))
	if replicas < 150 || leads < 50 || len(sets) > 30 || moves > 400 {
		t.Error("that is not what it should be")
	}
}

// BenchmarkPlan is what a plan costs in which nothing is to be done.
func BenchmarkPlan(b *testing.B) {
	w := newWorld(b)
	for node := int32(1); node <= 3; node++ {
		w.broker(node, fmt.Sprint(node), "", 1000<<30)
	}
	for n := range 20 {
		w.topic(fmt.Sprint("t", n), 1000, 3, false, 1<<20)
	}
	loads := w.loads()
	for b.Loop() {
		if p := Plan(w.image, loads, w.now); len(p.Moves) > 0 {
			b.Fatal(p.Moves)
		}
	}
}

package reassign_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store/internal/reassign"
	"millrace/sim"
)

// TestLostMoves moves a partition while broker 1 is down, and then recovers the catalog from broker 1, which lacks the
// move. The partition must be found with all its records, and never be recreated empty.
func TestLostMoves(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 2) {
		if err := runLostMove(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// TestLostDecisions recovers a catalog that has the start of a move but not its decision, which must be repeated.
func TestLostDecisions(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		if err := runLostDecision(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runLostMove(seed uint64) error     { return runMoveAndLoss(seed, false) }
func runLostDecision(seed uint64) error { return runMoveAndLoss(seed, true) }

func runMoveAndLoss(seed uint64, seen bool) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	c.Options = storetest.ShortTimeouts
	return c.Drive(func(h host.Host) error {
		from, to := []int32{2}, []int32{3}
		if seed%2 == 1 {
			from, to = []int32{2, 1, 3}, []int32{3, 2, 1}
		}
		return loseMove(c, h, from, to, seen)
	})
}

// loseMove moves a partition, and recovers the catalog from broker 1, which has missed the move. With seen, broker 1
// has the start of the move.
func loseMove(c *storetest.Cluster, h host.Host, from, to []int32, seen bool) error {
	t, err := createWithRecord(c, h, from...)
	if err != nil {
		return err
	}
	if seen {
		crashAtFirstMove(c, h)
	} else {
		c.Crash(0, sim.Power)
	}
	if err := moveWithout(c, h, t, to); err != nil {
		return err
	}
	if err := recoverFromFirst(c, h); err != nil {
		return fmt.Errorf("alone: %w", err)
	}
	if err := c.UpWithin(h, storetest.FollowLimit, 2); err != nil {
		return fmt.Errorf("node 3: %w", err)
	}
	h.Clock.Sleep(15 * time.Second)
	_, end := c.Sets[2].Moves.InspectRecovered(catalog.PartitionID{Topic: t.ID})
	adopted := storetest.Newest(c.Sets[2], t).Partitions[0].Moved > catalog.Recovered
	reported := adopted || (end != nil && *end == 2)
	if err := checkLostIsReported(c, t); err != nil {
		return err
	}
	if err := neverEmpty(c, t, 2); err != nil {
		return fmt.Errorf("without node 2: %w", err)
	}
	if err := c.Up(h, 1); err != nil {
		return fmt.Errorf("node 2: %w", err)
	}
	for range 60 {
		h.Clock.Sleep(time.Second)
		if err := neverEmpty(c, t, 2); err != nil {
			return err
		}
	}
	if !reported && !seen && len(to) > 1 {
		return errors.New("node 3: got neither an adopted partition nor a stray with end offset 2, want one of them")
	}
	return expectAllValues(c, h, t)
}

// TestCatalogRecoveryDuringMove crashes broker 1 at a random point of a move, and the others later. It recovers the
// catalog from broker 1 and restarts the others on their disks. No acknowledged value may be lost.
func TestCatalogRecoveryDuringMove(t *testing.T) {
	seeds := storetest.SeedCount(testing.Short(), 60, 1)
	first, _ := strconv.Atoi(os.Getenv("SEED"))
	for seed := uint64(first); seed < uint64(first)+seeds; seed++ {
		if err := runLostMoment(seed, lostMoment{}); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// TestReassignmentAfterCatalogRecovery also repeats, redirects or cancels the move while the brokers return.
func TestReassignmentAfterCatalogRecovery(t *testing.T) {
	seeds := []uint64{seedMoveIntoStray, seedLostDecision}
	first, _ := strconv.Atoi(os.Getenv("SEED"))
	for i := range storetest.SeedCount(testing.Short(), 60, 1) {
		seeds = append(seeds, uint64(first)+i)
	}
	for _, seed := range seeds {
		if err := runIntervention(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// Seeds of runIntervention with rare cases.
const (
	seedMoveIntoStray = 386
	seedLostDecision  = 610
)

func runIntervention(seed uint64) error { return runLostMoment(seed, lostMoment{intervenes: true}) }

// TestLostFence recovers the catalog from one of a partition's two brokers, after the other has continued without it.
func TestLostFence(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for seed := range storetest.SeedCount(testing.Short(), 60, 6) {
		if err := runLostFence(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runLostFence(seed uint64) error { return runLostMoment(seed, lostMoment{twoReplicas: true}) }

// TestStrayInListedShard returns the two brokers of a stray one by one. Their shard must not be fenced in between.
func TestStrayInListedShard(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 30, 3) {
		if err := runSharedDestination(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runSharedDestination(seed uint64) error {
	return runLostMoment(seed, lostMoment{sharedDestination: true})
}

// TestLostFenceWithRestarts lets the brokers lose power before they have acted on the recovered catalog.
func TestLostFenceWithRestarts(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 90, 2) {
		if err := runLostFenceWithRestarts(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runLostFenceWithRestarts(seed uint64) error {
	return runLostMoment(seed, lostMoment{twoReplicas: true, restarts: true})
}

// TestBriefReturn checks that a broker that returns only briefly does not end the wait for its strays.
func TestBriefReturn(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 60, 4) {
		if err := runBriefReturn(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runBriefReturn(seed uint64) error {
	return runLostMoment(seed, lostMoment{twoReplicas: seed%4 < 2, keepsSealedCopy: seed%4 == 2, relapses: true})
}

// bootUntilSnapshot boots node i, and returns once it has installed a snapshot.
func bootUntilSnapshot(c *storetest.Cluster, h host.Host, i int) {
	const installed = "installed a snapshot from the leader; fetching missing records"
	before := c.Nodes[i].Said(installed)
	c.Boot(i, nil)
	for c.Nodes[i].Said(installed) == before {
		h.Clock.Sleep(200 * time.Microsecond)
	}
}

// intervene does what an operator might do about a partition without a leader.
func intervene(c *storetest.Cluster, h host.Host, lost catalog.Reassignment, lists [][]int32) error {
	d := c.World.Draws("operator")
	if d.Uint64()%2 == 0 {
		lost.Replicas = lists[d.Uint64()%uint64(len(lists))]
	}
	var command catalog.Command = catalog.MovePartitions{Token: catalog.ID{2}, Reason: "an operator", Moves: []catalog.Reassignment{lost}}
	if d.Uint64()%4 == 0 {
		command = catalog.CancelMoves{Partitions: []catalog.PartitionID{lost.ID}}
	}
	r, err := c.Change(h, 0, command)
	if err != nil {
		return err
	}
	if r.Error != wire.ErrNone && r.Error != wire.ErrNoReassignmentInProgress {
		return fmt.Errorf("%+v: got %v, want success", command, r)
	}
	return nil
}

// lostMoment are the variants of runLostMoment.
type lostMoment struct {
	// intervenes adds an operator's command after the recovery.
	intervenes bool
	// twoReplicas starts on brokers 1 and 2, and keeps broker 1 down until their shard is fenced.
	twoReplicas bool
	// sharedDestination moves to brokers 2 and 3, into a shard that the recovered catalog lists for another topic.
	sharedDestination bool
	// restarts cuts the power of each returning broker just after it has received the recovered catalog.
	restarts bool
	// relapses cuts the power of each returning broker soon after it has registered, for longer than any wait.
	relapses bool
	// keepsSealedCopy moves from brokers 2 and 3 to broker 3, and stops broker 2 before it has deleted its copy.
	keepsSealedCopy bool
}

func runLostMoment(seed uint64, variant lostMoment) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	c.Options = storetest.ShortTimeouts
	d := c.World.Draws("moments")
	within := func(limit time.Duration) time.Duration { return time.Duration(d.Uint64() % uint64(limit)) }
	lists := [][]int32{{2}, {3}, {1}, {2, 3}, {3, 2}, {1, 2, 3}, {2, 3, 1}, {3, 1, 2}}
	from := d.Uint64() % uint64(len(lists))
	to := (from + 1 + d.Uint64()%uint64(len(lists)-1)) % uint64(len(lists))
	longestPause := 20 * time.Second
	if variant.twoReplicas {
		lists[from] = []int32{1, 2}
		if seed%2 == 1 { // the brokers return before broker 1 fences the shard again
			longestPause = 2 * time.Second
		}
	}
	if variant.keepsSealedCopy {
		lists[from], lists[to] = []int32{2, 3}, []int32{3}
	}
	if variant.sharedDestination {
		lists[from], lists[to] = []int32{1, 2, 3}, []int32{2, 3}
	}
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		r, err := c.Change(h, 0, catalog.CreateTopic{ID: catalog.ID{7}, Name: "t", Assignments: [][]int32{lists[from]}})
		if err != nil || r.Error != wire.ErrNone {
			return fmt.Errorf("create: got %v, %w; want success", r, err)
		}
		if variant.sharedDestination {
			inEveryLane := slices.Repeat([][]int32{lists[to]}, 4)
			other, err := c.Change(h, 0, catalog.CreateTopic{ID: catalog.ID{8}, Name: "other",
				Assignments: inEveryLane})
			if err != nil || other.Error != wire.ErrNone {
				return fmt.Errorf("create the other topic: got %v, %w; want success", other, err)
			}
		}
		var written []string
		ends, ended := false, false
		h.Tasks.Go("writer", func() {
			for n := 0; !ends; n++ {
				if c.Any() != nil && c.Produce(h, c.Any(), r.Topic, 0, strconv.Itoa(n)) == nil {
					written = append(written, strconv.Itoa(n))
				}
				h.Clock.Sleep(time.Duration(1+d.Uint64()%20) * time.Millisecond)
			}
			ended = true
		})
		h.Clock.Sleep(time.Second)
		move := catalog.MovePartitions{
			Token: catalog.ID{1}, Reason: "a test",
			Moves: []catalog.Reassignment{{ID: catalog.PartitionID{Topic: r.Topic.ID}, Replicas: lists[to]}},
		}
		if d.Uint64()%2 == 0 { // broker 1 misses even the start of the move
			c.Crash(0, sim.Power)
			h.Clock.Sleep(time.Second)
		}
		c.Nodes[1].Go("move", func() {
			for c.Sets[1].Change(move, c.Hosts[1].Clock.Now().Add(time.Second)).Error != wire.ErrNone {
				c.Hosts[1].Clock.Sleep(time.Millisecond)
			}
		})
		if c.Sets[0] != nil {
			h.Clock.Sleep(within(300 * time.Millisecond))
			c.Crash(0, sim.Power)
		}
		if variant.keepsSealedCopy {
			for storetest.Newest(c.Sets[2], r.Topic).Partitions[0].Moved == 0 {
				h.Clock.Sleep(time.Millisecond)
			}
			c.Nodes[1].Pause(time.Minute)
		}
		h.Clock.Sleep(within([]time.Duration{100 * time.Millisecond, 10 * time.Second}[d.Uint64()%2]))
		if variant.twoReplicas {
			h.Clock.Sleep(within(30 * time.Second))
		}
		c.Crash(1, sim.Power)
		c.Crash(2, sim.Power)
		if _, err := c.RecoverCatalog(h, 0, true); err != nil {
			return err
		}
		for n, i := range [][]int{{0, 1, 2}, {0, 2, 1}}[d.Uint64()%2] {
			if variant.relapses && n > 0 {
				if err := c.UpWithin(h, storetest.FollowLimit, i); err != nil {
					return fmt.Errorf("node %d comes back briefly: %w", i+1, err)
				}
				h.Clock.Sleep(within([]time.Duration{20 * time.Millisecond, time.Second}[d.Uint64()%2]))
				c.Crash(i, sim.Power)
				h.Clock.Sleep(2 * reassign.StrayTimeout)
			}
			if variant.restarts && n > 0 {
				delay := within(2 * time.Millisecond)
				bootUntilSnapshot(c, h, i)
				h.Clock.Sleep(delay)
				c.Crash(i, sim.Power)
			}
			if err := c.UpWithin(h, storetest.FollowLimit, i); err != nil {
				return fmt.Errorf("node %d comes back: %w", i+1, err)
			}
			if variant.intervenes && n == int(seed%3) {
				if err := intervene(c, h, move.Moves[0], lists); err != nil {
					return err
				}
			}
			h.Clock.Sleep(within(longestPause))
		}
		before := len(written)
		if err := storetest.Until(h, 2*time.Minute, "values are taken again", func() bool {
			return len(written) > before+10
		}); err != nil {
			return fmt.Errorf("%v to %v: %w%s",
				lists[from], lists[to], err, (&storetest.MovingWorld{Cluster: c, Topic: r.Topic}).Describe(0))
		}
		if err := storetest.Until(h, 2*time.Minute, "no move is left", func() bool {
			return c.Sets[0].Catalog().Moves.Len() == 0
		}); err != nil {
			return err
		}
		ends = true
		if err := storetest.Until(h, 2*time.Minute, "the writer ends", func() bool { return ended }); err != nil {
			return err
		}
		node, _, _, ok := c.Sets[0].PartitionLeader(storetest.Newest(c.Sets[0], r.Topic), 0)
		if !ok {
			return errors.New("the partition has no leader")
		}
		got, err := storetest.Values(c.Sets[node-1], r.Topic, 0)
		next := 0
		for _, v := range got {
			if next < len(written) && v == written[next] {
				next++
			}
		}
		if err != nil || next < len(written) {
			return fmt.Errorf("%v to %v: of %d values the one at %d is missing: %w",
				lists[from], lists[to], len(written), next, err)
		}
		return nil
	})
}

// moveWithout moves the partition while node 1 is down, waits until the source shard has deleted it, and writes to it.
func moveWithout(c *storetest.Cluster, h host.Host, t *catalog.Topic, to []int32) error {
	id := catalog.PartitionID{Topic: t.ID}
	move := moveTo(t, to...)
	for { // retry, since the crashed node may have been the controller
		r, err := c.Change(h, 1, move)
		if err != nil {
			return fmt.Errorf("move: %w", err)
		}
		if r.Error == wire.ErrNone {
			break
		}
	}
	old := t.Partitions[0].Shard
	if err := storetest.Until(h, time.Minute, "the partition has moved", func() bool {
		for _, s := range c.Sets[1:] {
			if at, hosted := s.Moves.Shards.Load().Get(ordered.Int(old)); hosted {
				if _, held := at.Held(storetest.PartitionOf(id)); held {
					return false
				}
			}
		}
		return c.Sets[1].Catalog().Moves.Len() == 0
	}); err != nil {
		return err
	}
	if err := c.Produce(h, c.Sets[1], t, 0, "moved"); err != nil {
		return err
	}
	h.Clock.Sleep(time.Second)
	return nil
}

// neverEmpty fails if the owning shard has the partition open with too few records, or if no running node has them all.
func neverEmpty(c *storetest.Cluster, t *catalog.Topic, records int64) error {
	id, maxEnd := storetest.PartitionOf(catalog.PartitionID{Topic: t.ID}), int64(0)
	for i, s := range c.Sets {
		if s == nil {
			if c.Errs[i] != nil {
				return fmt.Errorf("node %d: %w", i+1, c.Errs[i])
			}
			continue
		}
		for at, local := range s.Moves.Shards.Load().All {
			place, held := local.Held(id)
			if !held {
				continue
			}
			end := place.Log.View().End
			if status := local.Status(); status.Leader == 0 { // until a leader commits them, records stay in entries
				end += int64(status.Last - status.Applied)
			}
			maxEnd = max(maxEnd, end)
			if _, p, ok := s.Catalog().Partition(storetest.CatalogID(id)); ok && p.Shard == uint64(at) &&
				place.Stage == shard.Open && end < records {
				return fmt.Errorf("the partition lives on node %d with %d of %d records", i+1, end, records)
			}
		}
	}
	if maxEnd < records {
		return fmt.Errorf("of %d records there are %d left", records, maxEnd)
	}
	return nil
}

// checkLostIsReported fails unless the leader of the partition's shard either serves it or reports it as lost.
func checkLostIsReported(c *storetest.Cluster, t *catalog.Topic) error {
	for _, s := range c.Sets {
		if s == nil {
			continue
		}
		current := storetest.Newest(s, t)
		leader, known := s.Leader(current.Partitions[0].Shard)
		if !known || leader.Offline || leader.Node != s.Identity().Node {
			continue
		}
		_, _, _, served := s.PartitionLeader(current, 0)
		if lost := s.LostPartitions(s.Catalog()); slices.Contains(lost, "t-0") == served {
			return fmt.Errorf("node %d: got lost partitions %v and served %v, want one of the two", s.Identity().Node,
				lost, served)
		}
	}
	return nil
}

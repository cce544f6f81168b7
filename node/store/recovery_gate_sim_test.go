package store_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/node/store/internal/reassign"
	"millrace/sim"
)

// staleWorld is a cluster with a peer secret. Node 1 is down and has missed the topic "new", and its catalog was recovered.
type staleWorld struct {
	*storetest.Cluster
	h     host.Host
	topic *catalog.Topic
}

// step is one step of a staleScenario.
type step func(w *staleWorld) error

type staleScenario struct {
	nodes int
	// foundedAt is the cluster's feature level, if its upgrade is unfinished.
	foundedAt level.Level
	steps     []step
}

// The steps name nodes by their ids.
var staleScenarios = map[string]staleScenario{
	"running quorum":     {nodes: 3, steps: []step{boots(1), areRefused(1), quorumServes(2, 3), staysMarked}},
	"unfinished upgrade": {nodes: 3, foundedAt: level.Oldest, steps: []step{boots(1), areRefused(1), quorumServes(2, 3)}},
	"election":           {nodes: 5, steps: []step{controllerCrashes, boots(1), areRefused(1), quorumServes()}},
	"rolling restart": {nodes: 3, steps: []step{
		crashes(3), boots(1), passes(45 * time.Second), starts(3), areRefused(1), quorumServes(2, 3),
	}},
	"full restart": {nodes: 5, steps: []step{
		crashes(2, 3, 4, 5), starts(1), boots(2), passes(5 * time.Second), boots(3), passes(30 * time.Second),
		starts(4), areRefused(1), quorumServes(4),
	}},
	"healed partition": {nodes: 3, steps: []step{
		isolates(1), starts(1), passes(2 * time.Minute), heals, areRefused(1), quorumServes(2, 3),
	}},
	"records of the refused broker": {nodes: 3, steps: []step{
		isolates(1), starts(1), writesAlone, heals, areRefused(1), isolates(1), unmarks, starts(1), readsAlone,
	}},
	"quorum declared lost": {nodes: 3, steps: []step{
		isolates(1), starts(1), declaresLost(2, 3), heals, areRefused(1), quorumServes(2, 3),
	}},
	"follower in the partition": {nodes: 5, steps: []step{
		isolates(1, 2), starts(1), follow(2), heals, areRefused(1, 2), keepGeneration(1, 3, 4, 5),
	}},
	"follower returns to its quorum": {nodes: 5, steps: []step{
		isolates(1, 2), starts(1), beginsToFollow, crashes(1), heals, conflictEndsWithLink,
	}},
	"follower returns to its controller": {nodes: 5, steps: []step{
		isolates(1, 2), starts(1), hearsRecoveredController, crashes(1), heals, findsController, keepGeneration(1, 2),
	}},
	"non-voters": {nodes: 5, steps: []step{demotes(4, 5), boots(1), areRefused(1), quorumServes(2, 3, 4, 5)}},
	"two quorums": {nodes: 7, steps: []step{
		isolates(1, 2, 3), starts(1), follow(2, 3), passes(10 * time.Second), heals, passes(90 * time.Second),
		keepGeneration(2, 1, 2, 3), keepGeneration(1, 4, 5, 6, 7), conflict(1, 4),
	}},
	"two recoveries": {nodes: 3, steps: []step{
		crashes(2, 3), recovers(2), starts(1, 2), passes(90 * time.Second), keepGeneration(2, 1, 2), conflict(1, 2),
		rivalCountsUntilStopped,
	}},
	"running survivor":   {nodes: 5, steps: []step{crashes(2), starts(2), crashes(3, 4, 5), starts(1), follow(2)}},
	"restarted survivor": {nodes: 5, steps: []step{crashes(2, 3, 4, 5), starts(1, 2), follow(2)}},
	"lost disks return": {nodes: 3, steps: []step{
		crashes(2, 3), starts(1), declaresLost(2, 3), boots(2, 3), stopWith("was given up", 2, 3), keepGeneration(2, 1),
	}},
	"lost broker kept running": {nodes: 3, steps: []step{
		crashes(3), isolates(1), starts(1), declaresLost(2), heals, stopWith("was given up", 2), keepGeneration(2, 1),
	}},
}

// TestRecoveredBrokerMeetsOthers checks that a working quorum refuses a recovery, and that other survivors follow it.
func TestRecoveredBrokerMeetsOthers(t *testing.T) {
	for name, scenario := range staleScenarios {
		t.Run(name, func(t *testing.T) {
			for seed := range storetest.SeedCount(testing.Short(), 3, 1) {
				if err := scenario.run(seed); err != nil {
					t.Errorf("seed %d: %v", seed, err)
				}
			}
		})
	}
}

func (s staleScenario) run(seed uint64) error {
	w := &staleWorld{Cluster: storetest.NewCluster(seed, s.nodes, storetest.Limit)}
	var all []int
	for i := range s.nodes {
		all = append(all, i+1)
	}
	setUp := []step{knows(s.foundedAt), starts(all...), creates("old")}
	if s.foundedAt != 0 {
		setUp = append(setUp, crashes(all...), knows(level.Newest), starts(all...))
	}
	setUp = append(setUp, passes(time.Second), crashes(1), creates("new"), recovers(1))
	return w.Drive(func(h host.Host) error {
		w.h = h
		for i, do := range slices.Concat(setUp, s.steps) {
			if err := do(w); err != nil {
				return fmt.Errorf("step %d: %w", i-len(setUp), err)
			}
		}
		return nil
	})
}

// onEach returns a step that calls do with the index of each node.
func onEach(nodes []int, do func(w *staleWorld, i int) error) step {
	return func(w *staleWorld) error {
		for _, node := range nodes {
			if err := do(w, node-1); err != nil {
				return fmt.Errorf("node %d: %w", node, err)
			}
		}
		return nil
	}
}

func knows(newest level.Level) step {
	return func(w *staleWorld) error {
		w.Options = func(i int, o *store.Options) {
			storetest.ShortTimeouts(i, o)
			o.Knows = newest
		}
		return nil
	}
}

func creates(name string) step {
	return func(w *staleWorld) error {
		create := catalog.CreateTopic{ID: catalog.ID{name[0]}, Name: name, Assignments: [][]int32{{1, 2, 3}}}
		if len(w.Nodes) == 5 { // so that it survives the loss of the controller too
			create.Assignments = [][]int32{{1, 2, 3, 4, 5}}
		}
		r, err := w.Change(w.h, 1, create)
		if err != nil || !storetest.Succeeded(r) {
			return fmt.Errorf("create %s: got %v, %w; want success", name, r, err)
		}
		w.topic = r.Topic
		return w.Produce(w.h, w.Sets[1], r.Topic, 0, "before")
	}
}

func starts(nodes ...int) step {
	return func(w *staleWorld) error {
		var indexes []int
		for _, node := range nodes {
			indexes = append(indexes, node-1)
		}
		return w.Up(w.h, indexes...)
	}
}

// boots does not wait for the nodes, whose starts may fail.
func boots(nodes ...int) step {
	return onEach(nodes, func(w *staleWorld, i int) error {
		w.Boot(i, func(h host.Host, s *store.Set) { _ = storetest.Register(h, s) })
		return nil
	})
}

func crashes(nodes ...int) step {
	return onEach(nodes, func(w *staleWorld, i int) error {
		w.Crash(i, sim.Power)
		return nil
	})
}

func controllerCrashes(w *staleWorld) error { return crashes(int(w.Sets[1].Controller()))(w) }

func recovers(nodes ...int) step {
	return onEach(nodes, func(w *staleWorld, i int) error {
		_, err := w.RecoverCatalog(w.h, i, true)
		return err
	})
}

func passes(d time.Duration) step {
	return func(w *staleWorld) error {
		w.h.Clock.Sleep(d)
		return nil
	}
}

func isolates(nodes ...int) step {
	return onEach(nodes, func(w *staleWorld, i int) error {
		for j, other := range w.Nodes {
			if !slices.Contains(nodes, j+1) {
				w.World.Cut(w.Nodes[i], other)
				w.World.Cut(other, w.Nodes[i])
			}
		}
		return nil
	})
}

func heals(w *staleWorld) error {
	for _, from := range w.Nodes {
		for _, to := range w.Nodes {
			if w.World.Cuts(from, to) {
				w.World.Heal(from, to)
			}
		}
	}
	return nil
}

func demotes(nodes ...int) step {
	return onEach(nodes, func(w *staleWorld, i int) error {
		return w.On(w.h, i, func(h host.Host, s *store.Set) error {
			code, _ := s.SetVoter(s.Identity().Node, s.Identity().Directory, false, storetest.Deadline(h))
			return code.Err()
		})
	})
}

// declaresLost declares directories lost in the recovered catalog.
func declaresLost(nodes ...int) step {
	return onEach(nodes, func(w *staleWorld, i int) error {
		w.h.Clock.Sleep(5 * time.Second) // until the broker is fenced
		b, _ := w.Sets[0].Catalog().Broker(int32(i + 1))
		r, err := w.Change(w.h, 0, catalog.LoseDirectory{Node: b.Node, Directory: b.Directory})
		if err != nil || !storetest.Succeeded(r) {
			return fmt.Errorf("declare the directory lost: got %v, %w; want success", r, err)
		}
		return nil
	})
}

// failure returns the error with which a node has stopped or not started, or nil.
func (w *staleWorld) failure(i int) error {
	if w.Sets[i] == nil {
		return w.Errs[i]
	}
	err, _ := w.Sets[i].Failed().Try()
	return err
}

func stopWith(text string, nodes ...int) step {
	return onEach(nodes, func(w *staleWorld, i int) error {
		if err := storetest.Until(w.h, storetest.FollowLimit, "it stops", func() bool {
			return w.failure(i) != nil
		}); err != nil {
			return err
		}
		if err := w.failure(i); !strings.Contains(err.Error(), text) {
			return fmt.Errorf("got %q, want %q in it", err, text)
		}
		w.Crash(i, sim.Power)
		return nil
	})
}

func areRefused(nodes ...int) step { return stopWith(datadir.RefusedRecoveryName, nodes...) }

// beginsToFollow waits until node 2 has decided for the recovery, and keeps it from receiving that catalog.
func beginsToFollow(w *staleWorld) error {
	decided := func() bool { return w.Sets[1].FollowsRecovery() }
	if err := storetest.PollUntil(w.h, time.Millisecond, storetest.FollowLimit, "node 2 follows the recovery",
		decided); err != nil {
		return err
	}
	return isolates(1)(w)
}

// hearsRecoveredController waits until node 2 takes node 1 for the controller, which is before it has that catalog.
func hearsRecoveredController(w *staleWorld) error {
	s := w.Sets[1]
	heard := func() bool { return s.FollowsRecovery() && s.Controller() == 1 }
	return storetest.PollUntil(w.h, time.Millisecond, storetest.FollowLimit, "node 2 knows the recovered controller",
		heard)
}

// findsController checks that node 2 knows the controller of its own quorum again, although that has a lower term.
func findsController(w *staleWorld) error {
	agrees := func() bool {
		controller := w.Sets[2].Controller()
		return controller >= 0 && controller == w.Sets[1].Controller()
	}
	return storetest.Until(w.h, storetest.FollowLimit, "node 2 knows the same controller as node 3", agrees)
}

// conflictEndsWithLink checks that node 3 does not advise to replace node 2 once that has rejoined it.
func conflictEndsWithLink(w *staleWorld) error {
	s := w.Sets[2]
	refused := func() bool { return len(s.RecoveryConflicts()) > 0 }
	if err := storetest.Until(w.h, storetest.FollowLimit, "node 2 is refused", refused); err != nil {
		return err
	}
	if err := storetest.Until(w.h, storetest.FollowLimit, "node 2 rejoins", func() bool {
		return s.Linked(2)
	}); err != nil {
		return err
	}
	if got := s.RecoveryConflicts(); len(got) > 0 {
		return fmt.Errorf("got the conflicts %+v, want none", got)
	}
	return nil
}

// rivalCountsUntilStopped checks that node 1 knows that node 2 runs and will never follow, but only while it does run.
func rivalCountsUntilStopped(w *staleWorld) error {
	s := w.Sets[0]
	if got, ok := s.Unjoined(s.Catalog(), 2); !ok || !got.Refuses {
		return fmt.Errorf("got %+v, %t; want node 2 running and refusing", got, ok)
	}
	w.Crash(1, sim.Power)
	w.h.Clock.Sleep(10 * time.Second)
	if got, ok := s.Unjoined(s.Catalog(), 2); ok {
		return fmt.Errorf("got %+v for a stopped node, want nothing", got)
	}
	return nil
}

// staysMarked starts node 1 while no other node can refuse it.
func staysMarked(w *staleWorld) error {
	if err := isolates(1)(w); err != nil {
		return err
	}
	return refusedStart(w.Cluster, w.h, 0, datadir.RefusedRecoveryName)
}

// writesAlone writes a record that only node 1 has.
func writesAlone(w *staleWorld) error {
	r, err := w.Change(w.h, 0, catalog.CreateTopic{ID: catalog.ID{1}, Name: "alone", Assignments: [][]int32{{1}}})
	if err != nil || !storetest.Succeeded(r) {
		return fmt.Errorf("create: got %v, %w; want success", r, err)
	}
	w.topic = r.Topic
	return w.Produce(w.h, w.Sets[0], r.Topic, 0, "alone")
}

func readsAlone(w *staleWorld) error {
	w.h.Clock.Sleep(time.Second)
	if got, err := storetest.Values(w.Sets[0], w.topic, 0); err != nil || !slices.Equal(got, []string{"alone"}) {
		return fmt.Errorf("got values %v, %w; want alone", got, err)
	}
	return nil
}

func unmarks(w *staleWorld) (err error) {
	w.Nodes[0].Boot(func(h host.Host) { err = datadir.RemoveMarker(h.Disk, datadir.RefusedRecoveryName) })
	w.h.Clock.Sleep(time.Second)
	w.Crash(0, sim.Power)
	return err
}

func keepGeneration(want uint64, nodes ...int) step {
	return onEach(nodes, func(w *staleWorld, i int) error {
		w.h.Clock.Sleep(2 * time.Second)
		if err := w.failure(i); err != nil {
			return fmt.Errorf("got %w, want it to keep running", err)
		}
		if got := w.Sets[i].Catalog().Generation; got != want {
			return fmt.Errorf("got generation %d, want %d", got, want)
		}
		return nil
	})
}

// quorumServes checks that the nodes keep their metadata, that one reports node 1, and that the new topic is intact.
func quorumServes(nodes ...int) step {
	return func(w *staleWorld) error {
		w.h.Clock.Sleep(2 * reassign.StrayTimeout)
		if err := keepGeneration(1, nodes...)(w); err != nil {
			return err
		}
		if !slices.ContainsFunc(w.Sets, func(s *store.Set) bool { return s != nil && hasConflict(s, 1) }) {
			return errors.New("got no conflict on any node, want one with node 1")
		}
		if err := w.Produce(w.h, w.Any(), w.topic, 0, "after"); err != nil {
			return err
		}
		leader, _, _, _ := w.Any().PartitionLeader(storetest.Newest(w.Any(), w.topic), 0)
		got, err := storetest.Values(w.Sets[leader-1], w.topic, 0)
		if err != nil || !slices.Equal(slices.Compact(got), []string{"before", "after"}) {
			return fmt.Errorf("got values %v, %w; want before, after", got, err)
		}
		return nil
	}
}

func hasConflict(s *store.Set, node int32) bool {
	return slices.ContainsFunc(s.RecoveryConflicts(), func(c store.RecoveryConflict) bool { return c.Node == node })
}

// conflict checks that two nodes report each other, and have no link.
func conflict(a, b int32) step {
	return func(w *staleWorld) error {
		first, second := w.Sets[a-1], w.Sets[b-1]
		if !hasConflict(first, b) || !hasConflict(second, a) || first.Alive(b) {
			return fmt.Errorf("got the conflicts %v and %v, reachable %t; want nodes %d and %d to exclude each other",
				first.RecoveryConflicts(), second.RecoveryConflicts(), first.Alive(b), a, b)
		}
		return nil
	}
}

// follow checks that the current processes of nodes register with node 1, and stay unfenced.
func follow(nodes ...int) step {
	return onEach(nodes, func(w *staleWorld, i int) error {
		w.h.Clock.Sleep(20 * time.Second)
		b, _ := w.Sets[0].Catalog().Broker(int32(i + 1))
		if b.Fenced || b.Epoch == recovery.EpochBeforeRecovery || b.Incarnation != w.Sets[i].Identity().Incarnation {
			return fmt.Errorf("got the registration %+v, want a new and unfenced one of the running process", b)
		}
		return nil
	})
}

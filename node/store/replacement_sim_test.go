package store_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/partition"
	"millrace/sim"
)

const replacementDelay = 10 * time.Second

// replacingCluster is a cluster whose brokers restart with automatic replacement. Its slices are indexed like nodes.
type replacingCluster struct {
	*storetest.Cluster
	h       host.Host
	cluster string
	// old are the first directories, reasons the last ones given to Blocked, and unmounted the results of CheckMounts.
	old                []catalog.ID
	reasons, unmounted []string
	fillRate           int64
}

// replacementCase is a script, and the replicas of each partition of the topic "t".
type replacementCase struct {
	nodes      int
	assignment [][]int32
	script     func(*replacingCluster) error
}

var (
	onThree = [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}

	replacementCases = map[string]replacementCase{
		"one disk after the other":  {nodes: 3, assignment: onThree, script: (*replacingCluster).replacesEach},
		"not mounted":               {nodes: 3, assignment: onThree, script: (*replacingCluster).waitsForMount},
		"only the data volume lost": {nodes: 3, assignment: onThree, script: (*replacingCluster).waitsForEmptyWAL},
		"only replica":              {nodes: 3, assignment: [][]int32{{3}}, script: (*replacingCluster).keepsOnlyReplica},
		"two of three":              {nodes: 3, assignment: onThree, script: (*replacingCluster).survivesTwoEmpty},
		"two replicas of three":     {nodes: 5, assignment: [][]int32{{1, 4, 5}}, script: (*replacingCluster).keepsMajority},
		"two at once":               {nodes: 5, assignment: [][]int32{{1, 2, 4}, {2, 3, 5}}, script: (*replacingCluster).takesTurns},
		"a replica with holes":      {nodes: 3, assignment: [][]int32{{1, 2, 3}}, script: (*replacingCluster).waitsForRepair},
		"new controller":            {nodes: 5, assignment: onThree, script: (*replacingCluster).restartsDelay},
		"original is running":       {nodes: 3, assignment: onThree, script: (*replacingCluster).sparesRunningBroker},
	}
)

func TestAutomaticReplacement(t *testing.T) {
	for name, c := range replacementCases {
		t.Run(name, func(t *testing.T) {
			for seed := range storetest.SeedCount(testing.Short(), 2, 1) {
				if err := c.run(seed); err != nil {
					t.Errorf("seed %d: %v", seed, err)
				}
			}
		})
	}
}

func (rc replacementCase) run(seed uint64) error {
	c := &replacingCluster{Cluster: storetest.NewCluster(seed, rc.nodes, storetest.Limit)}
	c.reasons, c.unmounted = make([]string, rc.nodes+1), make([]string, rc.nodes+1)
	c.Options = func(i int, o *store.Options) {
		storetest.ShortTimeouts(i, o)
		o.Peers, o.WAL.MaxBytes = o.Peers[:rc.nodes], 1<<20
		o.FillRate = func(*catalog.Image, partition.ID, int32) int64 { return c.fillRate }
	}
	c.Nodes[0].SetWALLayout(sim.WALLayout{OwnVolume: true})
	return c.Drive(func(h host.Host) error {
		c.h = h
		if err := c.Up(h, []int{0, 1, 2, 3, 4}[:rc.nodes]...); err != nil {
			return err
		}
		for _, s := range c.Sets {
			c.cluster, c.old = s.Identity().ClusterID, append(c.old, s.Identity().Directory)
		}
		r, err := c.Change(h, 0, catalog.CreateTopic{ID: catalog.ID{7}, Name: "t", Assignments: rc.assignment})
		if err != nil || !storetest.Succeeded(r) {
			return fmt.Errorf("create the topic: got %v, %w; want success", r, err)
		}
		for p := range rc.assignment {
			if err := c.Produce(h, c.Sets[0], r.Topic, p, strings.Repeat("x", 2000)); err != nil {
				return err
			}
		}
		h.Clock.Sleep(time.Second)
		return rc.script(c)
	})
}

// start boots machine i as a broker with automatic replacement, as package core does.
func (c *replacingCluster) start(i int, node int32) {
	c.Sets[i], c.Errs[i], c.reasons[i] = nil, nil, ""
	c.Nodes[i].Boot(func(h host.Host) {
		c.Hosts[i] = h
		o := storetest.SmallOptions()
		o.Node, o.Peers, o.Secret, o.ClusterID, o.Pinned = node, c.Peers(), []byte("secret"), c.cluster, true
		c.Options(i, &o)
		join := store.JoinOptions{Node: node, ClusterID: c.cluster, Listen: c.Peers()[i].Addr, Secret: o.Secret,
			Through: func() ([]peer.Address, error) {
				return slices.DeleteFunc(slices.Clone(o.Peers), func(p peer.Address) bool {
					return p.Node == node
				}), nil
			}}
		mustJoin, err := store.AwaitReplacement(h, store.ReplacementOptions{
			JoinOptions: join, Delay: replacementDelay,
			CheckMounts: func() (string, error) { return c.unmounted[i], nil }, Blocked: func(reason string) { c.reasons[i] = reason },
		})
		if mustJoin {
			_, err = store.Join(h, join)
		}
		var s *store.Set
		if err == nil {
			s, err = store.Open(h, o)
		}
		if err == nil {
			err = storetest.Register(h, s)
		}
		c.Sets[i], c.Errs[i] = s, err
	})
}

// empty restarts a broker on an empty disk, and returns the old one.
func (c *replacingCluster) empty(i int) *sim.Image {
	c.Crash(i, sim.Power)
	old := c.Nodes[i].CopyDisk()
	c.Nodes[i].ReplaceDisk()
	c.start(i, int32(i+1))
	return old
}

// restore restarts a broker on an earlier disk.
func (c *replacingCluster) restore(i int, disk *sim.Image) {
	c.Crash(i, sim.Power)
	c.Nodes[i].RestoreDisk(disk)
	c.start(i, int32(i+1))
}

// lost counts the directories that some broker knows to be lost.
func (c *replacingCluster) lost() (n int) {
	for _, s := range c.Sets {
		if s != nil {
			n = max(n, s.PeekCatalog().Gone.Len())
		}
	}
	return n
}

// waits checks that machines are still waiting for a reason long after the delay, and have no identity.
func (c *replacingCluster) waits(reason string, machines ...int) error {
	before := c.lost()
	c.h.Clock.Sleep(3 * replacementDelay)
	for _, i := range machines {
		waiting := c.Errs[i] == nil && c.Sets[i] == nil && !slices.Contains(c.Nodes[i].Files(), datadir.MetaName)
		if !waiting || c.lost() != before || !strings.Contains(c.reasons[i], reason) {
			return fmt.Errorf("machine %d: got the error %v, the reason %q and %d newly lost directories; want it to wait because %q",
				i+1, c.Errs[i], c.reasons[i], c.lost()-before, reason)
		}
	}
	return nil
}

// settles waits until all brokers run, so many directories are lost, and each replica has the record of its partition.
func (c *replacingCluster) settles(lost int) error {
	err := storetest.Until(c.h, 3*time.Minute, "all brokers are in sync", func() bool {
		return errors.Join(c.Errs...) != nil ||
			(!slices.Contains(c.Sets, nil) && !slices.ContainsFunc(c.Sets, lacksRecord))
	})
	if err := errors.Join(err, errors.Join(c.Errs...)); err != nil {
		return fmt.Errorf("%w; the reasons are %q", err, c.reasons)
	}
	if c.lost() != lost {
		return fmt.Errorf("got %d lost directories, want %d", c.lost(), lost)
	}
	return nil
}

func lacksRecord(s *store.Set) bool {
	image := s.PeekCatalog()
	topic, ok := image.Topic("t")
	if !ok || image.HasDocument(catalog.Replacing) {
		return true
	}
	for i, p := range topic.Partitions {
		if !slices.Contains(p.Replicas, s.Identity().Node) {
			continue
		}
		at, _ := s.Follow(topic.ID, int32(i))
		if at.Log == nil || !at.Log.Whole() || at.Log.View().End == 0 {
			return true
		}
	}
	return false
}

// replacesEach ends with none of the first disks, which includes the controller's.
func (c *replacingCluster) replacesEach() error {
	for i := range c.Nodes {
		began := c.h.Clock.Now()
		old := c.empty(i)
		if err := storetest.Until(c.h, time.Minute, "the directory is declared lost", func() bool {
			return c.lost() > i
		}); err != nil {
			return fmt.Errorf("%w; the reason is %q", err, c.reasons[i])
		}
		if took := c.h.Clock.Now().Sub(began); took < replacementDelay {
			return fmt.Errorf("got a replacement after %v, want at least %v", took, replacementDelay)
		}
		if err := c.settles(i + 1); err != nil {
			return err
		}
		c.Crash(i, sim.Power)
		fresh := c.Nodes[i].CopyDisk()
		c.Nodes[i].RestoreDisk(old)
		if err := refusedStart(c.Cluster, c.h, i, "was given up"); err != nil {
			return fmt.Errorf("the old disk: %w", err)
		}
		c.restore(i, fresh)
		if err := c.settles(i + 1); err != nil {
			return err
		}
	}
	return nil
}

func (c *replacingCluster) waitsForMount() error {
	c.unmounted[2] = "not mounted"
	volume := c.empty(2)
	if err := c.waits("not mounted", 2); err != nil {
		return err
	}
	if files := c.Nodes[2].Files(); len(files) > 0 {
		return fmt.Errorf("got the files %v below the mount point, want none", files)
	}
	c.unmounted[2] = ""
	c.restore(2, volume)
	return c.settles(0)
}

func (c *replacingCluster) waitsForEmptyWAL() error {
	c.Crash(0, sim.Power)
	var emptyVolume *sim.Image
	c.restore(0, emptyVolume.WithWALOf(c.Nodes[0].CopyDisk()))
	if err := c.waits(datadir.ErrWALForeign.Error(), 0); err != nil {
		return err
	}
	c.empty(0)
	return c.settles(1)
}

// keepsOnlyReplica also checks that an operator can overrule the wait.
func (c *replacingCluster) keepsOnlyReplica() error {
	c.empty(2)
	if err := c.waits("the only replica of t-0", 2); err != nil {
		return err
	}
	if r, err := c.Change(c.h, 0, catalog.LoseDirectory{Node: 3, Directory: c.old[2]}); err != nil ||
		!storetest.Succeeded(r) {
		return fmt.Errorf("declare the directory lost: got %v, %w; want success", r, err)
	}
	return storetest.Until(c.h, time.Minute, "the broker starts", func() bool { return c.Sets[2] != nil })
}

// survivesTwoEmpty empties the two brokers with the lowest ids, which would create a new cluster, beside a member that runs,
// is down, and starts again.
func (c *replacingCluster) survivesTwoEmpty() error {
	c.empty(0)
	second := c.empty(1)
	if err := c.waits("no active controller", 0, 1); err != nil {
		return err
	}
	c.Crash(2, sim.Kill)
	if err := c.waits("no broker of cluster", 0, 1); err != nil {
		return err
	}
	c.start(2, 3)
	if err := c.waits("no active controller", 0, 1); err != nil {
		return err
	}
	c.restore(1, second)
	return c.settles(1)
}

func (c *replacingCluster) keepsMajority() error {
	c.empty(3)
	fifth := c.empty(4)
	if err := c.waits("t-0 needs 2 replicas in sync", 3, 4); err != nil {
		return err
	}
	c.restore(4, fifth)
	return c.settles(1)
}

// waitsForRepair lets broker 2 fall so far behind that a Raft snapshot leaves holes, and then empties broker 3.
func (c *replacingCluster) waitsForRepair() error {
	c.Crash(1, sim.Kill)
	topic, _ := c.Sets[0].PeekCatalog().Topic("t")
	for range 100 {
		if err := c.Produce(c.h, c.Sets[0], topic, 0, strings.Repeat("x", 20_000)); err != nil {
			return err
		}
	}
	c.fillRate = 1
	if err := c.Up(c.h, 1); err != nil {
		return err
	}
	if err := storetest.Until(c.h, time.Minute, "broker 2 has holes", func() bool {
		at, _ := c.Sets[1].Follow(topic.ID, 0)
		return at.Log != nil && !at.Log.Whole()
	}); err != nil {
		return err
	}
	c.empty(2)
	if err := c.waits("t-0 needs 2 replicas in sync", 2); err != nil {
		return err
	}
	c.fillRate = 0
	return c.settles(1)
}

// takesTurns empties two brokers that share no partition, and slows the first one's catching up.
func (c *replacingCluster) takesTurns() error {
	c.fillRate = 10
	c.empty(3)
	c.empty(4)
	if err := storetest.Until(c.h, time.Minute, "one broker is replaced", func() bool {
		return c.Sets[3] != nil || c.Sets[4] != nil
	}); err != nil {
		return err
	}
	first, second := 3, 4
	if c.Sets[first] == nil {
		first, second = second, first
	}
	if err := c.waits(fmt.Sprintf("broker %d is being replaced", first+1), second); err != nil {
		return err
	}
	c.fillRate = 0
	return c.settles(2)
}

func (c *replacingCluster) restartsDelay() error {
	controller := int(c.Sets[0].Controller()) - 1
	c.empty(3 + controller%2) // one that is not the controller, and has no partition
	c.h.Clock.Sleep(replacementDelay * 2 / 3)
	c.Crash(controller, sim.Kill)
	c.start(controller, int32(controller+1))
	c.h.Clock.Sleep(replacementDelay * 9 / 10)
	if c.lost() > 0 {
		return errors.New("got a replacement, want the new controller to wait for the whole delay")
	}
	return c.settles(1)
}

// sparesRunningBroker starts a second process under the id of a running broker.
func (c *replacingCluster) sparesRunningBroker() error {
	c.Nodes = append(c.Nodes, c.World.AddNode("n3b"))
	c.Sets, c.Hosts, c.Errs = append(c.Sets, nil), append(c.Hosts, host.Host{}), append(c.Errs, nil)
	c.start(3, 3)
	return c.waits("another process runs as broker 3", 3)
}

package store_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"millrace/net/peer"
	"millrace/net/ports"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/host/machine"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/partition/partitiontest"
)

// TestThreeNodes bootstraps, uses and restarts a cluster on the real host, with real goroutines.
func TestThreeNodes(t *testing.T) {
	var peers []peer.Address
	var dirs []string
	for i, addr := range ports.For(t, 3) {
		peers = append(peers, peer.Address{Node: int32(i + 1), Addr: addr})
		dirs = append(dirs, t.TempDir())
	}
	var topic *catalog.Topic
	var all [3][]string
	for life := range 2 {
		sets, hosts := openThree(t, dirs, peers)
		if life == 0 {
			topic = createOnThree(t, hosts[1], sets[1])
		}
		for p := range topic.Partitions {
			leader := -1
			for n := range sets {
				if !sets[n].AwaitTopic(topic, storetest.Deadline(hosts[n])) {
					t.Fatalf("node %d: AwaitTopic returned false, want a leader for every partition", n+1)
				}
			}
			for leader < 0 || !leads(sets[leader], topic, p) {
				node, _, _, _ := sets[0].PartitionLeader(storetest.Newest(sets[0], topic), p)
				leader = int(node) - 1
				hosts[0].Clock.Sleep(1e6)
			}
			for n := range 20 {
				v := fmt.Sprint(life, " ", n)
				pending, err := storetest.Send(sets[leader], topic, int32(p), -1, partitiontest.Producer{}, v)
				want(t, hosts[leader], pending, err)
				all[p] = append(all[p], v)
			}
			if got, err := storetest.Values(sets[leader], topic, int32(p)); err != nil || !slices.Equal(got, all[p]) {
				t.Fatalf("life %d: partition %d has %v (%v), want %v", life, p, got, err, all[p])
			}
		}
		for n := range sets {
			if err := sets[n].Close(); err != nil {
				t.Error(err)
			}
			if out := hosts[n].Buffers.Out(); out != 0 {
				t.Errorf("node %d: got %d bytes of unreleased buffers after Close, want 0", n+1, out)
			}
		}
	}
}

func leads(s *store.Set, topic *catalog.Topic, p int) bool {
	_, code := s.Lookup(topic.ID, int32(p))
	return code == wire.ErrNone
}

// openThree starts all nodes at once and registers them.
func openThree(t *testing.T, dirs []string, peers []peer.Address) (sets [3]*store.Set, hosts [3]host.Host) {
	var opening sync.WaitGroup
	for n := range sets {
		hosts[n] = newMachine(t, dirs[n])
		opening.Go(func() {
			o := storetest.SmallOptions()
			o.Node, o.Peers = int32(n+1), peers
			var err error
			if sets[n], err = store.Open(hosts[n], o); err == nil {
				err = storetest.Register(hosts[n], sets[n])
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	opening.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return sets, hosts
}

func createOnThree(t *testing.T, h host.Host, s *store.Set) *catalog.Topic {
	c := catalog.CreateTopic{ID: catalog.ID{1}, Name: "events", Partitions: 3, Replication: 3}
	if err := storetest.Until(h, 30e9, "three brokers", func() bool {
		return s.Catalog().Brokers.Len() == 3
	}); err != nil {
		t.Fatal(err)
	}
	r := s.Change(c, storetest.Deadline(h))
	if r.Error != wire.ErrNone {
		t.Fatalf("create topic: got %+v, want success", r)
	}
	return r.Topic
}

// newMachine returns the real host, with dir as its data directory.
func newMachine(t testing.TB, dir string) host.Host {
	t.Helper()
	h, _, err := machine.New(machine.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

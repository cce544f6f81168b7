package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/net/ports"
)

func TestClientsAreToldTheirListener(t *testing.T) {
	for _, n := range []int{1, 3} {
		if err := toldListeners(t, n); err != nil {
			t.Errorf("%d nodes: %v", n, err)
		}
	}
}

// toldListeners asks each node of a cluster by each of its two listeners where the others are.
func toldListeners(t *testing.T, n int) error {
	free := ports.For(t, 2*n)
	nodes := startCluster(t, n, nil, func(c *Config) {
		i := 2 * int(c.NodeID-1)
		c.Listen, c.Listeners = "", []Listener{{Name: "IN", Listen: free[i]}, {Name: "OUT", Listen: free[i+1]}}
		if n == 1 {
			c.Peers = nil
		}
	})
	defer func() {
		for _, node := range nodes {
			node.end((*Broker).Close)
		}
	}()
	for i := range 2 * n {
		cl, err := kgo.NewClient(kgo.SeedBrokers(free[i]))
		if err != nil {
			return err
		}
		defer cl.Close()
		admin := kadm.NewClient(cl)
		m, err := admin.BrokerMetadata(context.Background())
		if err != nil {
			return err
		}
		found := admin.FindGroupCoordinators(context.Background(), "g")["g"]
		if found.Err != nil {
			return found.Err
		}
		if len(m.Brokers) != n {
			return fmt.Errorf("%d brokers are told", len(m.Brokers))
		}
		for _, b := range append(m.Brokers, kadm.BrokerDetail{NodeID: found.NodeID, Host: found.Host, Port: found.Port}) {
			if want := free[2*(b.NodeID-1)+int32(i%2)]; b.Host+":"+strconv.Itoa(int(b.Port)) != want {
				return fmt.Errorf("who came by %s is told %s:%d for node %d, not %s", free[i], b.Host, b.Port, b.NodeID, want)
			}
		}
	}
	return nil
}

// TestLeaderWithoutListener has a node that lacks the second listener of the others.
func TestLeaderWithoutListener(t *testing.T) {
	free := ports.For(t, 6)
	startCluster(t, 3, nil, func(c *Config) {
		i := 2 * int(c.NodeID-1)
		c.Listen, c.Listeners = "", []Listener{{Name: "IN", Listen: free[i]}, {Name: "OUT", Listen: free[i+1]}}[:2-c.NodeID/3]
	})
	cl, err := kgo.NewClient(kgo.SeedBrokers(free[1]))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	if _, err := admin.CreateTopic(context.Background(), 6, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	// A broker learns of another's new leadership a moment after the creation, and the client caches its response.
	var m kadm.Metadata
	electing := func(p kadm.PartitionDetail) bool { return errors.Is(p.Err, kerr.LeaderNotAvailable) }
	for range 300 {
		if m, err = admin.Metadata(context.Background(), "t"); err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(m.Topics["t"].Partitions.Sorted(), electing) {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	missing := 0
	for _, p := range m.Topics["t"].Partitions {
		if errors.Is(p.Err, kerr.ListenerNotFound) && p.Replicas[0] == 3 {
			missing++
		} else if p.Err != nil || p.Replicas[0] == 3 {
			t.Errorf("partition %d of node %d: %v", p.Partition, p.Replicas[0], p.Err)
		}
	}
	if len(m.Brokers) != 2 || missing != 2 {
		t.Errorf("%d brokers are told, and %d partitions have none to go to", len(m.Brokers), missing)
	}
}

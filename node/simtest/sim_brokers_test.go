package simtest_test

import (
	"cmp"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
)

// simBrokers are simulated brokers and a client, for tests of the node that need no plan. All tasks are in one thread.
type simBrokers struct {
	world   *sim.World
	brokers []*sim.Node
	started map[int]*node.Broker // by index in brokers
	listens []string
	config  node.Config // of each, but for who and where it is
	h       host.Host   // the client's
	c       *client.Client
	racks   bool // from its next start on, each broker is in a rack of its own
	// plain gives each broker, from its next start on, a listener that requires SASL PLAIN.
	plain bool
	// log, if not nil, takes the log of the brokers that start afterwards.
	log *slog.Logger
}

// newSimBrokers makes a world with so many brokers, which begin as they are configured. It may last so long.
func newSimBrokers(seed uint64, limit time.Duration, nodes int, c node.Config) *simBrokers {
	w := sim.New(seed, sim.Options{Limit: limit})
	x := &simBrokers{world: w, config: c, started: map[int]*node.Broker{}}
	for i := range nodes {
		name := fmt.Sprint("n", i+1)
		x.brokers, x.listens = append(x.brokers, w.AddNode(name)), append(x.listens, name+":9092")
	}
	for i := range nodes {
		x.boot(i)
	}
	return x
}

// seedsOf is how many seeds a test runs: one under the race detector, which sees one task at a time here.
func seedsOf(usual uint64) uint64 {
	if testing.Short() {
		return 1
	}
	return usual
}

// drive has the client run, and ends the world.
func (x *simBrokers) drive(timeout time.Duration, run func() error) error {
	return x.driveFrom("c", timeout, run)
}

// driveFrom is drive with a name for the client's host.
func (x *simBrokers) driveFrom(name string, timeout time.Duration, run func() error) error {
	w := x.world
	w.AddNode(name).Boot(func(h host.Host) {
		x.h = h
		x.c = client.New(h, client.Options{Name: "c", Brokers: x.listens, Timeout: timeout, Violated: w.Fail})
		if err := run(); err != nil {
			w.Fail(err)
		}
		x.c.Close()
		w.Stop()
	})
	err := w.Run()
	w.Close()
	return err
}

// configOf is what a broker is started with.
func (x *simBrokers) configOf(i int) node.Config {
	c := x.config
	c.Listen, c.NodeID = x.listens[i], int32(i+1)
	if x.plain {
		c.Listeners = []node.Listener{{Name: "SASL_PLAINTEXT", Protocol: config.SASLPlaintext, Listen: c.Listen}}
	}
	if x.racks {
		c.Rack = fmt.Sprint("r", i+1)
	}
	if len(x.brokers) > 1 {
		c.Secret = []byte("a secret")
		for k := range x.brokers {
			c.Peers = append(c.Peers, node.Peer{Node: int32(k + 1), Addr: fmt.Sprint("n", k+1, ":9192")})
		}
	}
	return c
}

func (x *simBrokers) boot(i int) {
	c := x.configOf(i)
	x.brokers[i].Boot(func(h host.Host) {
		h.Log = cmp.Or(x.log, h.Log)
		b, err := node.Start(h, c)
		if err != nil {
			x.world.Fail(fmt.Errorf("start: %w", err))
		}
		x.started[i] = b
	})
}

// blackout takes the power from all brokers at once and boots them again.
func (x *simBrokers) blackout() {
	for i := range x.brokers {
		x.brokers[i].Crash(sim.Power)
	}
	for i := range x.brokers {
		x.boot(i)
	}
}

// eventually tries something until it works, for two minutes.
func (x *simBrokers) eventually(what string, attempt func() error) error {
	if err := x.c.Retry(x.h.Clock.Now().Add(2*time.Minute), attempt); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// awaitBrokers waits until every broker listens and lists all brokers. A move to one that has yet to register is refused.
func (x *simBrokers) awaitBrokers() error {
	return x.eventually("all brokers", func() error {
		for _, address := range x.listens {
			a, err := x.c.Do(address, wire.NewMetadataRequest())
			if err != nil {
				return err
			}
			if len(a.(*wire.MetadataResponse).Brokers) < len(x.listens) {
				return wire.ErrLeaderNotAvailable.Err()
			}
		}
		return nil
	})
}

func (x *simBrokers) createTopic(name string, partitions int32) error {
	return x.eventually("create the topic", func() error {
		if err := x.c.CreateTopic(name, partitions); err != nil && !client.IsCode(err, wire.ErrTopicAlreadyExists) {
			return err
		}
		return x.c.Refresh(name)
	})
}

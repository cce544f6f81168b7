package storetest

import (
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/offline"
	"millrace/node/store"
	"millrace/sim"
)

// RecoverCatalog runs offline.RecoverCatalog in a node that is down.
func (c *Cluster) RecoverCatalog(h host.Host, i int, alone bool) (left offline.Catalog, err error) {
	done := false
	c.Nodes[i].Boot(func(h host.Host) {
		left, err = offline.RecoverCatalog(h, SmallOptions().WAL, alone)
		done = true
	})
	if late := Until(h, time.Minute, "the directory is read", func() bool { return done }); late != nil {
		return left, late
	}
	c.Crash(i, sim.Power)
	return left, err
}

// Change proposes a catalog command through node i, and waits for the result.
func (c *Cluster) Change(h host.Host, i int, command catalog.Command) (catalog.Result, error) {
	var r catalog.Result
	done, s := false, c.Sets[i]
	c.Nodes[i].Go("change", func() {
		r = s.Change(command, s.Moves.Host.Clock.Now().Add(20*time.Second))
		done = true
	})
	return r, Until(h, time.Minute, "a change", func() bool { return done })
}

// NewTopic creates a topic through node i, and waits for its leaders.
func (c *Cluster) NewTopic(i int, name string, partitions int32) (*catalog.Topic, error) {
	h, s := c.Hosts[i], c.Sets[i]
	create := catalog.CreateTopic{Name: name, Partitions: partitions, Replication: 3}
	copy(create.ID[:], name)
	done := host.NewFuture[error](h.Tasks)
	var topic *catalog.Topic
	c.Nodes[i].Go("create", func() {
		r := s.Change(create, Deadline(h))
		topic = r.Topic
		switch {
		case r.Error != wire.ErrNone:
			done.Set(fmt.Errorf("create %s: %d %s", name, r.Error, r.Message))
		case !s.AwaitTopic(r.Topic, Deadline(h)):
			done.Set(fmt.Errorf("topic %s has no leaders", name))
		default:
			done.Set(nil)
		}
	})
	return topic, c.Wait(i, done)
}

// Wait polls, from the script's node, a future of node i. It fails if that node crashes.
func (c *Cluster) Wait(i int, done *host.Future[error]) error {
	for {
		if err, ok := done.Try(); ok {
			return err
		}
		if c.Sets[i] == nil {
			return fmt.Errorf("node %d has died", i+1)
		}
		c.Driver.Clock.Sleep(5 * time.Millisecond)
	}
}

// ShortTimeouts shortens the session timeout and the interval of preferred leader elections.
func ShortTimeouts(_ int, o *store.Options) {
	o.SessionTimeout, o.PreferredEvery = 3*time.Second, 2*time.Second
}

// FullOptions returns options whose WAL limit and space thresholds suit a disk of 4 MiB.
func FullOptions() store.Options {
	o := SmallOptions()
	o.WAL.MaxBytes = 1 << 20
	o.ReserveHigh, o.ReserveLow = 1<<20, 512<<10
	return o
}

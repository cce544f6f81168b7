//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"millrace/cmd/internal/loopdisk"
	"millrace/internal/system/ctxtime"
)

// scenario is what happens in one round. It numbers the brokers from a partition's leader on, with the others in random order.
type scenario struct {
	name string
	// The disks of the first stalled brokers stall, and then the first victims lose power.
	stalled, victims int
	// again cuts the power a second time, while the victims recover.
	again bool
	// lastLate restarts the third broker only when the other two lead all partitions, or report that they must wait
	// for it. An entry that was acknowledged with only one durable copy is lost then.
	lastLate      bool
	ignoreFlushes bool
	// before, if not nil, takes the place of the stall. It gets the first broker, and must leave it running or starting.
	before func(*cluster, context.Context, int, *load) error
}

var scenarios = []scenario{
	{name: "all brokers lose power", stalled: 1, victims: 3},
	{name: "two disks stall, all brokers lose power, and those two restart first", stalled: 2, victims: 3, lastLate: true},
	{name: "the leader and a follower lose power, and again during recovery", stalled: 1, victims: 2, again: true},
	{name: "the leader loses power", stalled: 1, victims: 1},
	{name: "all brokers lose power, and again during recovery; one restarts late", stalled: 1, victims: 3, again: true, lastLate: true},
}

// twoReplicaScenarios restart no broker late, because a partition of two replicas may have to wait for it.
var twoReplicaScenarios = []scenario{
	scenarios[0], scenarios[2], scenarios[3],
	{name: "all brokers lose power during a takeover", victims: 3, before: (*cluster).beginTakeover},
	{name: "all brokers lose power while a replica returns", victims: 3, before: (*cluster).beginReturn},
}

// beginTakeover cuts the power of a broker, and returns at about the time when the other replicas continue alone.
func (c *cluster) beginTakeover(ctx context.Context, first int, _ *load) error {
	due := time.Now().Add(c.between(1200*time.Millisecond, 2*time.Second))
	if err := c.cutPower([]int{first}, c.survival()); err != nil {
		return err
	}
	if err := ctxtime.Sleep(ctx, time.Until(due)); err != nil {
		return err
	}
	return c.start([]int{first})
}

// beginReturn lets a broker miss acknowledged writes, and returns while it catches up.
func (c *cluster) beginReturn(ctx context.Context, first int, l *load) error {
	if err := c.cutPower([]int{first}, c.survival()); err != nil {
		return err
	}
	if err := ctxtime.Sleep(ctx, 3*time.Second); err != nil {
		return err
	}
	if err := l.awaitProgress(ctx); err != nil {
		return err
	}
	if err := c.start([]int{first}); err != nil {
		return err
	}
	return ctxtime.Sleep(ctx, c.between(200*time.Millisecond, 2*time.Second))
}

var control = scenario{name: "all disks ignore flushes, and all brokers lose power", stalled: 1, victims: 3, ignoreFlushes: true}

// limitedBandwidth is near the load's rate, so that writes queue at the disk.
const limitedBandwidth = 10 << 20

// play runs a scenario, stops the load at the cut, and returns when all brokers are ready again.
func (c *cluster) play(ctx context.Context, s scenario, l *load) error {
	if err := l.awaitProgress(ctx); err != nil {
		return err
	}
	c.setDisks(loopdisk.Behavior{Volatile: true, IgnoreFlushes: s.ignoreFlushes, BytesPerSecond: limitedBandwidth * c.random.Int64N(2)})
	if err := ctxtime.Sleep(ctx, c.between(500*time.Millisecond, 2*time.Second)); err != nil {
		return err
	}
	if err := l.awaitProgress(ctx); err != nil {
		return err
	}
	order := c.random.Perm(nodes)
	leaders, err := c.leaders(ctx, order)
	if err != nil {
		return err
	}
	at := slices.Index(order, leaders[c.random.IntN(partitions)])
	order[0], order[at] = order[at], order[0]
	if s.before != nil {
		err = s.before(c, ctx, order[0], l)
	} else {
		err = c.stall(ctx, order[:s.stalled], l.history)
	}
	if err != nil {
		return err
	}
	l.stop()
	keep := c.survival()
	if s.ignoreFlushes {
		keep = 0 // the file system stays consistent, so the brokers start and the comparison has to find the loss
	}
	if err := c.cutPower(order[:s.victims], keep); err != nil {
		return err
	}
	c.setDisks(loopdisk.Behavior{Volatile: true})
	return c.restart(ctx, s, order)
}

func (c *cluster) stall(ctx context.Context, which []int, h *history) error {
	for _, i := range which {
		c.disks[i].Stall()
	}
	length, before := c.between(100*time.Millisecond, time.Second), h.counts()
	if err := ctxtime.Sleep(ctx, length); err != nil {
		return err
	}
	fmt.Printf("  stalled the disks of brokers %v for %v; acknowledged meanwhile: %s\n", nodeIDs(which), length.Round(time.Millisecond), h.counts().since(before))
	return nil
}

func (c *cluster) restart(ctx context.Context, s scenario, order []int) error {
	victims := order[:s.victims]
	if s.again {
		if err := c.start(victims); err != nil {
			return err
		}
		if err := ctxtime.Sleep(ctx, c.between(20*time.Millisecond, 800*time.Millisecond)); err != nil {
			return err
		}
		if err := c.cutPower(victims, c.survival()); err != nil {
			return err
		}
	}
	if s.lastLate {
		if err := c.start(victims[:2]); err != nil {
			return err
		}
		if err := c.awaitTwo(ctx, victims[:2], victims[2]); err != nil {
			return err
		}
		victims = victims[2:]
	}
	if err := c.start(victims); err != nil {
		return err
	}
	return c.awaitReady(ctx, order)
}

func (c *cluster) setDisks(b loopdisk.Behavior) {
	for _, d := range c.disks {
		d.Set(b)
	}
}

// survival chooses the probability that an unflushed sector survives a cut.
func (c *cluster) survival() float64 { return []float64{0, 0, 0.5, 0.99}[c.random.IntN(4)] }

func (c *cluster) between(shortest, longest time.Duration) time.Duration {
	return shortest + time.Duration(c.random.Int64N(int64(longest-shortest)))
}

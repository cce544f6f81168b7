package store

import (
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
)

// createTimeout is how long the catalog may take to hear of births before it is told again.
const createTimeout = 2 * time.Second

// creator tells the catalog where the leader epochs of new partitions begin: with 0 in the term in which their shard is led
// from here. Nobody can name their leader before the catalog knows, so all brokers tell clients the same epoch.
type creator struct {
	set    *Set
	orders *host.Queue[newPartition]
}

// newPartition is a partition that the catalog has made in a shard that is led from here in a term.
type newPartition struct {
	shard *shard.Shard
	term  uint64
	id    catalog.PartitionID
}

// run is the task. Its waiter is woken by orders and when the set stops.
func (b *creator) run(w host.Waiter) {
	var waiting []newPartition
	for !b.set.stopped() {
		if len(waiting) == 0 {
			w.Wait()
		} else {
			w.WaitUntil(b.set.host.Clock.Now().Add(retryEvery))
		}
		waiting, _ = b.orders.Drain(waiting)
		if c := b.command(waiting); len(c.Births) > 0 {
			if result := b.set.Change(c, b.set.host.Clock.Now().Add(createTimeout)); result.Error != wire.ErrNone {
				b.set.host.Log.Warn("failed to register new partitions with the controller; retrying", "error", result.Error, "reason", result.Message)
				continue
			}
		}
		clear(waiting)
		waiting = waiting[:0]
	}
}

// command collects the births in shards that are still led in the same term.
func (b *creator) command(waiting []newPartition) (c catalog.BearPartitions) {
	at := map[ordered.Int]int{}
	for _, o := range waiting {
		status, id := o.shard.Status(), ordered.Int(o.shard.ID())
		if !status.Serving || status.Term != o.term {
			continue
		}
		n, ok := at[id]
		if !ok {
			n = len(c.Births)
			at[id] = n
			c.Births = append(c.Births, catalog.Birth{Shard: o.shard.ID(), Base: -int32(o.term)})
		}
		c.Births[n].Partitions = append(c.Births[n].Partitions, o.id)
	}
	return c
}

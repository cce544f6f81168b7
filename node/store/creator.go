package store

import (
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
)

// createTimeout limits the first attempt to register new partitions. It doubles up to maxCreateTimeout, because each retry
// is another entry for a controller that is already slow.
const (
	createTimeout    = 2 * time.Second
	maxCreateTimeout = 8 * time.Second
)

// creator registers the epoch base of new partitions in the catalog, so that their leader epoch is 0 in the term in
// which this node leads their shard. A partition has no leader before that, so all brokers report the same epoch to
// clients.
type creator struct {
	set      *Set
	requests *host.Queue[newPartition]
}

// newPartition is a partition that awaits its epoch base, in a shard that this node leads in term.
type newPartition struct {
	shard *shard.Shard
	term  uint64
	id    catalog.PartitionID
}

// run registers queued partitions in batches, and retries after failures, until the node stops.
func (b *creator) run(w host.Waiter) {
	var waiting []newPartition
	timeout := createTimeout
	for !b.set.tasks.Stopped() {
		if len(waiting) == 0 {
			w.Wait()
		} else {
			w.WaitUntil(b.set.host.Clock.Now().Add(retryEvery))
		}
		waiting, _ = b.requests.Drain(waiting)
		if c := b.command(waiting); len(c.Births) > 0 {
			if result := b.set.Change(c, b.set.peers.Deadline(timeout)); result.Error != wire.ErrNone {
				log := b.set.limited.Warn
				if timeout == createTimeout { // a change of the controller fails one attempt
					log = b.set.host.Log.Info
				}
				log("failed to register new partitions with the controller; retrying",
					"error", result.Error, "reason", result.Message)
				timeout = min(2*timeout, maxCreateTimeout)
				continue
			}
		}
		clear(waiting)
		waiting, timeout = waiting[:0], createTimeout
	}
}

// command builds the command for the partitions whose shard is still led in the same term.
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

package chaos

import (
	"context"
	"time"

	"millrace/internal/system/ctxtime"
)

// LastingFaults are the values of Options.Lasting.
var LastingFaults = []string{"one-link", "one-way", "isolate", "kill", hungDisk, slowDisk}

var lastingKinds = map[string]string{
	"one-link": severed, "one-way": oneWay, "isolate": isolate, "kill": kill, hungDisk: hungDisk, slowDisk: slowDisk,
}

// lastingAfter is how long the load runs before the lasting fault, so that clients and brokers have settled.
const lastingAfter = 8 * time.Second

// outlast injects one fault at the leader of a partition, and heals it when the context ends.
func (e *injector) outlast(ctx context.Context, name string, seed uint64) error {
	ctxtime.Sleep(ctx, lastingAfter)
	if ctx.Err() != nil {
		return nil
	}
	f := track{seed: seed, kinds: []string{lastingKinds[name]}, nodes: len(e.nodes)}.fault(0)
	end, _ := ctx.Deadline()
	f.Node, f.Whole, f.For = 0, false, time.Until(end)+time.Second
	return e.inflict(ctx, f)
}

// setRoundTrip puts all nodes so far apart. Their clients stay near.
func (n *Network) setRoundTrip(d time.Duration) {
	n.each(func(from, _ int, c *condition) {
		if from != Clients {
			c.latency = d / 2
		}
	})
}

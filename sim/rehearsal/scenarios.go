package rehearsal

import (
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim/client"
)

// The names of the scenarios.
const (
	Calm           = "calm"
	RollingRestart = "rolling-restart"
	Outage         = "outage"
	ReplaceDisk    = "replace-disk"
	Join           = "join"
	Drain          = "drain"
	Replay         = "replay"
	Compaction     = "compaction"
	Greedy         = "greedy-producer"
)

// Scenarios returns the names of all scenarios.
func Scenarios() []string {
	return []string{Calm, RollingRestart, Outage, ReplaceDisk, Join, Drain, Replay, Compaction, Greedy}
}

// maintain takes the steps of the scenario. The cluster may still be busy with them when it returns.
func (r *run) maintain() error {
	last, clients := r.brokers[len(r.brokers)-1], r.machines[0]
	switch r.scenario {
	case Calm:
		r.meter.end = r.meter.begin + r.plan.Calm
		r.wait(r.plan.Calm)
	case RollingRestart:
		return r.restartEach()
	case Outage:
		r.event("broker %d is killed", last.id)
		last.kill()
		r.wait(r.plan.Outage)
		r.restart(last)
	case ReplaceDisk:
		r.loseDisk(last)
		r.restart(last)
	case Join:
		r.event("broker %d joins", last.id+1)
		r.addBroker()
	case Drain:
		return r.drain(last)
	case Replay:
		r.event("a consumer reads from the start")
		return r.awaitTask(clients, "the replay", func() error { return r.readAll(r.topics[0]) })
	case Compaction:
		return r.compact(r.topics[1])
	case Greedy:
		r.event("the greedy producer starts")
		return r.awaitTask(clients, "the greedy producer", func() error { return r.fill(r.topics[1]) })
	}
	return nil
}

func (r *run) event(format string, args ...any) {
	e := Event{At: r.world.Now() - r.meter.begin, What: fmt.Sprintf(format, args...)}
	r.meter.events = append(r.meter.events, e)
}

// restart starts a stopped broker, and measures the time until full redundancy.
func (r *run) restart(b *broker) {
	r.event("broker %d starts", b.id)
	began := r.world.Now()
	r.start(b)
	r.awaitRedundancy()
	r.meter.redundancy = max(r.meter.redundancy, r.world.Now()-began)
	r.event("full redundancy")
}

func (r *run) restartEach() error {
	// downtime is the time that a service manager takes to start the next process.
	const downtime = time.Second
	for _, b := range r.brokers {
		r.event("broker %d stops", b.id)
		if err := r.stop(b); err != nil {
			return fmt.Errorf("stop broker %d: %w", b.id, err)
		}
		r.wait(downtime)
		r.restart(b)
	}
	return nil
}

// loseDisk follows the manual's procedure with `millrace broker replace`.
func (r *run) loseDisk(b *broker) {
	r.event("broker %d loses its disk", b.id)
	b.kill()
	b.machine.ReplaceDisk()
	// The controller refuses until the broker's session has expired.
	r.await("the disk to be declared lost", func() bool {
		return client.Unregister(r.admin, r.admin.Any(), b.id, adminapi.GoneForReplace) == nil
	})
	// A broker that still expects the old disk would refuse the new one.
	for _, other := range r.brokers {
		if other != b {
			r.await("the loss to be known", func() bool { return node.Newest(other.running).Gone.Len() > 0 })
		}
	}
}

func (r *run) drain(b *broker) error {
	r.event("the drain of broker %d starts", b.id)
	if err := client.AlterBroker(r.admin, r.admin.Any(), b.id, catalog.DrainConfig, "true"); err != nil {
		return fmt.Errorf("drain broker %d: %w", b.id, err)
	}
	r.await("the drain", func() bool { return catalog.Holds(node.Newest(b.running), b.id) == 0 })
	return nil
}

// compact enables compaction for a full topic. Replicas compact independently and clients see only the leaders, so it
// waits until no cleaner uses a volume any more. The final read checks that every partition was compacted.
func (r *run) compact(t *topic) error {
	const idle = 2 * time.Second
	r.event("compaction is enabled")
	policy := "compact"
	if err := r.admin.AlterTopic(t.name, "cleanup.policy", &policy); err != nil {
		return fmt.Errorf("enable compaction: %w", err)
	}
	r.await("compaction to start", func() bool { return r.meter.lastCompaction > 0 })
	r.await("compaction to end", func() bool { return r.world.Now() > r.meter.lastCompaction+idle })
	return nil
}

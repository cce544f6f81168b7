package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/host"
	"millrace/node/offline"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
	"millrace/wal"
)

// staggeredReturn is a cluster of its own whose brokers each return to a snapshot of another moment.
type staggeredReturn struct {
	*round
	s    *site
	load *returnLoad
	// operator is the client of all checks.
	operator *client.Client
	// replicas is the replication factor with which returnTopic was created.
	replicas int
}

// returnToSnapshots takes a snapshot of each disk under load, restores them all, and starts the brokers in any order while the
// producers keep running. Then it follows docs/snapshots.md (H1 to H3).
func returnToSnapshots(r *round) {
	x := &staggeredReturn{round: r}
	x.s = r.t.newSite("snapshots-", sim.Pick(r.d, 3, 3, 5), func(_ *broker, c *node.Config) {
		c.Properties = map[string]string{"broker.session.timeout.ms": "3000", balanceConfig: "false"}
	})
	x.load = &returnLoad{t: r.t, site: x.s, partitions: int32(len(x.s.own))}
	x.operator = x.load.client("operator")
	defer x.operator.Close()
	if !x.run() {
		r.err = errors.New("the return to snapshots has failed")
	}
	x.s.destroy()
}

func (x *staggeredReturn) run() bool {
	if !x.createLoadedTopic() {
		return false
	}
	x.load.startSteady(x.d.Chance(0.3))
	disks := x.takeSnapshots()
	x.load.startLate()
	x.pause(300, 1500)
	x.restore(disks)
	x.pause(1000, 3000)
	ok := x.compareReplicas(false) && x.followProcedure()
	x.pause(300, 1000)
	return x.load.finish() && ok && x.followProcedure() && x.compareReplicas(true) && x.load.checkStored(x.operator)
}

func (x *staggeredReturn) pause(minMs, maxMs int64) {
	x.t.host.Clock.Sleep(time.Duration(x.d.Between(minMs, maxMs)) * time.Millisecond)
}

func (x *staggeredReturn) shuffled() []*broker { return pickSome(x.d, x.s.own, len(x.s.own)) }

func (x *staggeredReturn) createLoadedTopic() bool {
	x.replicas = sim.Pick(x.d, 3, len(x.s.own))
	x.operator.SetReplicas(int16(x.replicas))
	return x.followProcedure() && x.t.eventually(checks.D17, "liveness: creating "+returnTopic, func() error {
		x.operator.Turn()
		err := x.operator.CreateTopic(returnTopic, x.load.partitions, "retention.ms", "-1")
		if client.IsCode(err, wire.ErrTopicAlreadyExists) {
			return nil
		}
		return err
	})
}

// mayCreateTopic sometimes creates a topic that needs new shards, so that both histories assign the same shard ids.
func (x *staggeredReturn) mayCreateTopic() {
	if x.d.Chance(0.15) {
		x.operator.SetReplicas(int16(x.d.Between(2, 3)))
		_ = x.operator.CreateTopic("new-"+x.t.token(), 2) // either outcome will do
	}
}

// takeSnapshots copies one disk after the other. A broker may be frozen for long enough to lose its leaderships, so that
// the histories repeat each other's terms.
func (x *staggeredReturn) takeSnapshots() map[*broker]*sim.Image {
	disks := map[*broker]*sim.Image{}
	x.pause(300, 1000)
	for _, b := range x.shuffled() {
		disks[b] = b.node.CopyDisk()
		if x.d.Chance(0.5) {
			b.node.Pause(time.Second)
			x.pause(1000, 1200)
		}
		x.mayCreateTopic()
		x.pause(0, 600)
	}
	return disks
}

func (x *staggeredReturn) restore(disks map[*broker]*sim.Image) {
	x.s.destroy()
	x.t.host.Clock.Sleep(time.Second) // no response from before is still in flight
	for _, b := range x.s.own {
		b.node.RestoreDisk(disks[b])
	}
	x.load.markReturn()
	together := x.d.Chance(0.25)
	for i, b := range x.shuffled() {
		b.boot()
		if !together && i >= len(x.s.own)/2 {
			x.pause(500, 5000)
			x.mayCreateTopic()
		}
	}
}

// followProcedure discards the replicas that the health check reports as diverged, until the cluster is healthy (H3).
func (x *staggeredReturn) followProcedure() bool {
	return x.t.eventually(checks.H3, "snapshots: the procedure", func() error {
		report, err := x.health()
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(report.Problems, health.ReplicaDiverged.Is); i >= 0 {
			x.discardDiverged(x.s.own[*report.Problems[i].Subject.Broker-1])
		}
		if !report.Healthy || len(report.Brokers) < len(x.s.own) {
			return fmt.Errorf("got %d brokers and the problems %+v, want a healthy cluster", len(report.Brokers), report.Problems)
		}
		return nil
	})
}

func (x *staggeredReturn) health() (*health.Report, error) {
	x.operator.Turn()
	return requestHealth(x.operator, x.operator.Any())
}

func requestHealth(c *client.Client, addr string) (report *health.Report, err error) {
	q := wire.NewDescribeClusterRequest()
	q.MillraceIncludeHealth = true
	err = request(c, addr, q, func(a *wire.DescribeClusterResponse) (err error) {
		report, err = health.Decode(a.MillraceHealth)
		return err
	})
	return report, err
}

// discardDiverged does what `millrace recover diverged` does, between a stop and a start.
func (x *staggeredReturn) discardDiverged(b *broker) {
	plan, done := &x.t.plan.Broker, false
	o := wal.Options{FileSize: plan.WALFileBytes, FirstFileSize: plan.WALFirstBytes, MaxBytes: plan.WALMaxBytes}
	b.node.Crash(sim.Kill)
	b.running = nil
	b.node.Boot(func(h host.Host) {
		found, err := offline.DiscardDiverged(h, o, true)
		if err != nil {
			x.t.violate(checks.H3, "snapshots: discarding the replicas of %s: %w", b.node.Name(), err)
		}
		if found.Metadata {
			x.t.world.Reach("(snapshots) diverged metadata")
		}
		if found.Shards > 0 {
			x.t.world.Reach("(snapshots) diverged partitions")
		}
		done = true
	})
	for !done {
		x.t.host.Clock.Sleep(10 * time.Millisecond)
	}
	b.node.Crash(sim.Power)
	b.boot()
	x.pause(1000, 2000)
}

// compareReplicas checks that the in-sync replicas of each partition have the same batches (H1). Unless the cluster is at rest,
// it compares as far as they reach, and skips those that cannot be read.
func (x *staggeredReturn) compareReplicas(atRest bool) bool {
	var differing error
	compared := x.t.eventually(checks.H1, "snapshots: reading the replicas", func() error {
		x.operator.Turn()
		err := x.operator.Refresh(returnTopic)
		for p := int32(0); p < x.load.partitions && err == nil && differing == nil; p++ {
			var logs [][]batchMark
			logs, err = x.readInSync(p, atRest)
			differing = firstDifference(p, logs)
		}
		if !atRest || differing != nil {
			return nil
		}
		return err
	})
	if differing != nil {
		x.t.violate(checks.H1, "snapshots: %w", differing)
	}
	return compared && differing == nil
}

// readInSync reads the in-sync replicas of a partition. At rest, it fails until they have the same length.
func (x *staggeredReturn) readInSync(p int32, atRest bool) (logs [][]batchMark, err error) {
	for _, id := range x.operator.Topic(returnTopic).Partitions[p].InSync {
		marks, err := readReplica(x.operator, x.s.addresses()[id-1], p)
		if atRest && err != nil {
			return logs, err
		}
		logs = append(logs, marks)
	}
	uneven := slices.ContainsFunc(logs, func(l []batchMark) bool { return len(l) != len(logs[0]) })
	if atRest && (len(logs) != x.replicas || uneven) {
		return logs, fmt.Errorf("partition %d has %d replicas in sync, want %d with the same number of batches",
			p, len(logs), x.replicas)
	}
	return logs, nil
}

func firstDifference(p int32, logs [][]batchMark) error {
	for i, a := range logs {
		for _, b := range logs[:i] {
			for n := range min(len(a), len(b)) {
				if a[n] != b[n] {
					return fmt.Errorf("%s-%d: one replica in sync has the batch %+v, and another %+v", returnTopic, p, a[n], b[n])
				}
			}
		}
	}
	return nil
}

package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/level"
	"millrace/internal/base/limits"
	"millrace/node"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The sizes of an old cluster. They are fixed, because the checks compare amounts. Its timers have their defaults.
const (
	oldBrokers      = 4
	oldWALBytes     = 512 << 10
	oldWALFileBytes = 64 << 10
	oldFrameBytes   = 96 << 10
	oldSegmentBytes = 256 << 10
	oldBatchBytes   = 8 << 10
	oldCopyRate     = 128 << 10 // bytes per second
	oldSeries       = 3
	oldExpired      = 16
)

var oldLimits = map[string]int{
	limits.TailReads.Name:        2,
	limits.TailBytes.Name:        1 << 10,
	limits.StateBytes.Name:       8 << 10,
	limits.RepairBytes.Name:      16 << 10,
	limits.CatchUpBytes.Name:     8 << 10,
	limits.VerifiedBytes.Name:    8 << 10,
	limits.FrameBytes.Name:       oldFrameBytes,
	limits.Leaderships.Name:      4,
	limits.HistorySpans.Name:     4,
	limits.ExportedGroups.Name:   oldSeries,
	limits.ExportedOffsets.Name:  oldSeries,
	limits.MinStateBytes.Name:    oldWALBytes / 2,
	limits.ExpiredProducers.Name: oldExpired,
}

// oldCluster is the workload of Plan.Age: a sequential script on a cluster of its own. It runs after all other nodes
// have ended, because skipped days would expire the data that the other workloads check.
type oldCluster struct {
	noHooks
	t       *trial
	plan    *AgePlan
	ballast *ballastKind
	d       *sim.Draws
	site    *site
	c       *client.Client
	bucket  *objectStore // nil unless the ballast is tiered
	// aged has the ballast and the large counters, and busy gets an ordinary load.
	aged, busy *oldPartition
	// items counts the ballast, including what is in flight.
	items int
	// groups counts the groups that have committed an offset.
	groups int
}

func newOldCluster(t *trial) workload {
	if t.plan.Age == nil {
		return nil
	}
	return &oldCluster{t: t, plan: t.plan.Age, ballast: ballastNamed(t.plan.Age.Ballast), d: t.world.Draws("age")}
}

// finish ends the run, after the script of its old cluster if it has one.
func (t *trial) finish() {
	x := workloadOf[*oldCluster](t)
	if x == nil || x.ended() {
		t.world.Stop()
		return
	}
	t.setFaults(false)
	next := t.world.AddNode("aged-clients")
	next.Boot(func(h host.Host) {
		t.clients.Crash(sim.Kill)
		for _, s := range append([]*site{{own: t.brokers}}, t.diagnostics.sites...) {
			s.destroy()
		}
		h.Clock.Sleep(time.Second) // the deferred calls of the ended tasks still use t.host
		t.clients, t.host = next, h
		x.run()
		t.world.Stop()
	})
}

func (x *oldCluster) run() {
	for _, step := range []func(){
		x.startBrokers, x.createPartitions, x.compareCosts, x.checkSeries, x.copyLargePartition, x.reassignBallast,
		x.cutPower, x.skipDays, x.runCycles,
	} {
		if !x.ended() {
			step()
		}
	}
}

func (x *oldCluster) startBrokers() {
	t := x.t
	x.site = &site{t: t, name: "aged"}
	t.diagnostics.sites = append(t.diagnostics.sites, x.site)
	if x.ballast.name == ballastExtents {
		x.bucket = newObjectStore(t, "old bucket", func(*broker) bool { return false })
		x.bucket.plan = &TieringPlan{}
	}
	for id := 1; id <= oldBrokers; id++ {
		// Plan.Hardware does not apply: the deadlines assume that only oldCopyRate limits a copy.
		b := &broker{trial: t, id: id, node: t.world.AddNode(fmt.Sprint(x.site.name, id))}
		b.siteConfig = func() node.Config { return x.config(b) }
		b.node.SetLimits(oldLimits)
		x.site.own = append(x.site.own, b)
		b.boot()
		if id >= founders(oldBrokers) { // brokers refuse a join while they found the cluster
			x.awaitBrokers()
		}
	}
	x.c = x.site.client("client")
	t.world.Reach(reachedOldCluster)
}

func (x *oldCluster) config(b *broker) node.Config {
	c := node.Config{
		NodeID: int32(b.id), Listen: b.addr(), Secret: []byte("a secret of the trial"), Level: level.Newest, Lanes: 1,
		WALMaxBytes: oldWALBytes, WALFileBytes: oldWALFileBytes, WALFirstBytes: oldWALFileBytes,
		CheckpointBytes: oldWALBytes / 16, SegmentBytes: oldSegmentBytes, FillRate: oldCopyRate,
		EntryBytes: oldBatchBytes, SnapshotChunkBytes: oldBatchBytes, CleanMemory: 64 << 10,
		CacheBytes: 64 << 10, SmallestChunkBytes: 4 << 10, LargestChunkBytes: 16 << 10,
		ReserveHigh: 4 << 20, ReserveLow: 2 << 20,
		Properties: map[string]string{
			balanceConfig: "false", "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
		},
	}
	var peers []node.Peer
	for id := range founders(oldBrokers) {
		peers = append(peers, node.Peer{Node: int32(id + 1), Addr: fmt.Sprint(x.site.name, id+1, ":9093")})
	}
	if b.id <= len(peers) {
		c.Peers = peers
	} else {
		c.PeerListen = b.node.Name() + ":9093"
		c.Join = func() ([]node.Peer, error) { return peers, nil }
	}
	if x.bucket != nil {
		c.Bucket = x.bucket.clientFor(b)
		c.Properties["remote.storage.url"] = "s3://simulated"
		c.Properties["remote.log.manager.task.interval.ms"] = fmt.Sprint(oldUploadInterval.Milliseconds())
		c.Properties["remote.upload.max.wait.ms"] = "1"
	}
	return c
}

func (x *oldCluster) createPartitions() {
	x.busy = x.createPartition("busy")
	x.aged = x.createPartition("aged", x.ballast.configs...)
	x.aged.header.BaseSequence = x.plan.Sequence
	x.atLeader(x.aged, "raise the counters", func(b *broker) error {
		return b.call("harness: import", func(running *node.Broker) error {
			return node.ImportGap(running, x.aged.id, x.plan.Offset, x.plan.LeaderEpoch)
		})
	})
	x.sleep(time.Second) // until all brokers know that the import has ended
	x.write(x.aged, 1)
}

// cutPower checks that the records and the producers survive a power failure of all brokers.
func (x *oldCluster) cutPower() {
	x.site.destroy()
	x.site.boot()
	x.awaitBrokers()
	for _, p := range []*oldPartition{x.aged, x.busy} {
		x.repeatLastWrite(p)
		x.write(p, 1)
		x.compareRecords(p)
	}
}

func (x *oldCluster) awaitBrokers() {
	x.await("start the brokers", func() error { return differs("all are up", all(x.site.own, (*broker).up), true) })
}

func (x *oldCluster) ended() bool           { return x.t.diagnostics.violated }
func (x *oldCluster) sleep(d time.Duration) { x.t.host.Clock.Sleep(d) }

// exempt is trial.exempt, unless the plan turns the exemption off.
func (x *oldCluster) exempt(e *checks.Exemption, applies bool) bool {
	return !slices.Contains(x.plan.Strict, e.Name) && x.t.exempt(e, applies)
}

func (x *oldCluster) violate(check *checks.Check, format string, args ...any) {
	if !x.ended() {
		x.t.violate(check, "old cluster with %d %s: %w", x.items, x.ballast.name, fmt.Errorf(format, args...))
	}
}

// oldTimeout limits a step. It allows for a broker's session timeout, and for the longest copy.
const oldTimeout = 30 * time.Second

// await repeats an attempt until it succeeds (A4). An error that has a check of its own fails the run at once. Once the
// script has ended, await does nothing, so that steps need no error checks between them.
func (x *oldCluster) await(what string, attempt func() error) {
	for began := x.t.world.Now(); !x.ended(); x.sleep(100 * time.Millisecond) {
		err := attempt()
		if err == nil {
			return
		}
		waited := x.t.world.Now() - began
		x.t.host.Log.Debug("age: "+what, "error", err)
		if checks.Of(err) != nil || waited > oldTimeout {
			x.violate(checks.A4, "%s, after %v: %w", what, waited, err)
		}
	}
}

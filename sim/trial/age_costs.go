package trial

import (
	"cmp"
	"slices"
	"time"

	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// total returns what some brokers have spent of a resource.
func (s spending) total(brokers []*broker, r resource) (sum int64) {
	for e, amount := range s { //host:ordered a sum
		for _, b := range brokers {
			if e.resource == r && e.node == b.node.Name() {
				sum += amount
			}
		}
	}
	return sum
}

// readBy returns the bytes that the tasks with some names have read.
func (s spending) readBy(tasks ...string) (sum int64) {
	for e, amount := range s { //host:ordered a sum
		if e.resource == spentReadBytes && slices.Contains(tasks, e.cause) {
			sum += amount
		}
	}
	return sum
}

// stageCost is what one stage of the script has cost.
type stageCost struct {
	stage string
	spent spending
}

// comparedCosts lists the resources of check A2. An amount below floor counts as floor: small amounts vary by more than
// a factor of two with the timing, and with the positions in files.
var comparedCosts = []struct {
	resource resource
	floor    int64
}{
	{spentWALBytes, oldWALBytes}, {spentWrittenBytes, 64 << 10}, {spentReadBytes, 64 << 10},
	{spentMessageBytes, 64 << 10}, {spentSyncs, 32},
}

// compareCosts runs one script with a tenth of the ballast, and with all of it (A2).
func (x *oldCluster) compareCosts() {
	x.ballast.add(x, x.plan.Amount/10)
	young := x.measureScript()
	x.ballast.add(x, x.plan.Amount)
	for i, old := range x.measureScript() {
		for _, c := range comparedCosts {
			before, got := young[i].spent.total(x.site.own, c.resource), old.spent.total(x.site.own, c.resource)
			limit := 2 * max(before, c.floor)
			limit += x.forgivenCost(old, c.resource)
			x.t.host.Log.Debug("age: cost", "of", old.stage, "in", c.resource, "got", got, "limit", limit)
			if got > limit {
				x.violate(checks.A2, "%s: got %d %s, want at most %d; a tenth of the ballast needed %d",
					old.stage, got, c.resource, limit, before)
			}
		}
	}
}

// forgivenCost returns the part of a cost that may grow with the ballast.
func (x *oldCluster) forgivenCost(c stageCost, r resource) int64 {
	state := min(x.producerBytes(), oldWALBytes/2)
	if r == spentWALBytes && x.exempt(checks.ExemptRelocatedState, state > oldWALBytes/16) {
		const replicas, accesses = 3, 2 // a read and a write
		return replicas * accesses * state
	}
	if r != spentReadBytes {
		return 0
	}
	recovered := min(c.spent.readBy("main"), oldBrokers*oldWALBytes)
	loaded := recovered + c.spent.readBy("node.group.0", "node.transaction.0")
	if !x.exempt(checks.ExemptLoadedState, loaded > 0) {
		return 0
	}
	return loaded
}

// measureScript measures its stages separately, so that an expensive one does not hide the growth of another.
func (x *oldCluster) measureScript() []stageCost {
	return []stageCost{
		x.measure("writes", x.writeRounds),
		x.measure("a rolling restart", x.restartEach),
		x.measure("a fetch", func() {
			x.atLeader(x.aged, "fetch", func(*broker) error { return x.fetchOne(x.aged, x.plan.Offset) })
		}),
	}
}

func (x *oldCluster) measure(stage string, run func()) stageCost {
	x.sleep(time.Second) // until the work of the previous step has ended
	spent := spending{}
	x.t.spending = spent
	run()
	x.t.spending = nil
	return stageCost{stage, spent}
}

// writeRounds writes enough for several checkpoints, of which the ballast's partition gets very little.
func (x *oldCluster) writeRounds() {
	for range 24 {
		x.write(x.aged, 1)
		x.write(x.busy, oldBatchBytes)
		x.sleep(20 * time.Millisecond) // so that checkpoints are not merged
	}
}

func (x *oldCluster) restartEach() {
	for _, b := range x.site.own {
		x.stop(b)
		b.boot()
		x.awaitBrokers()
		x.awaitInSync(x.aged)
	}
	x.repeatLastWrite(x.aged)
}

func (x *oldCluster) fetchOne(p *oldPartition, offset int64) error {
	f := client.NewFetcher(x.c, client.FetchOptions{
		MaxWait: time.Second, MinBytes: 1, MaxBytes: 1, PartitionMaxBytes: 1, Committed: true,
	})
	at := &client.Position{Topic: p.topic, Offset: offset, Gaps: true}
	f.Add(at)
	_, err := f.Poll()
	return cmp.Or(err, differs("a record was fetched", at.Offset > offset, true))
}

// stop shuts a broker down gracefully.
func (x *oldCluster) stop(b *broker) {
	if !x.ended() && b.stop() {
		b.node.Crash(sim.Kill)
	}
}

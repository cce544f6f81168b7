package trial

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/health"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/internal/checks"
)

// badDisks is the procedure "bad disks of two replicas". It makes two of its three disks slow or corrupt,
// under the load and the checks of the procedure "replica outages".
type badDisks struct {
	*outages
	pair []int32
	// lenient and strict share a shard, and have min.insync.replicas 1 and 2. reversed prefers the other leader.
	lenient, strict, reversed *outagePartition
	// triple has a replica on each of the three brokers.
	triple *outagePartition
}

// badDisksWALFile is small, so that a few records take an absent replica beyond the WAL.
const badDisksWALFile = 64 << 10

func outlastBadDisks(r *round) {
	x := &badDisks{outages: &outages{t: r.t, d: r.d}}
	x.session = sim.Pick(x.d, defaultSession, defaultSession, 2*time.Second)
	r.err = x.inCluster("bad-disk-", 3, func(b *broker, c *node.Config, nodes int) {
		x.configure(b, c, nodes)
		c.WALFileBytes, c.WALFirstBytes, c.WALMaxBytes = badDisksWALFile, badDisksWALFile, 6*badDisksWALFile
	}, x.run)
}

func (x *badDisks) run() {
	x.settle()
	x.pair = pickSome(x.d, x.ids, 2)
	x.lenient, x.strict = x.createPartitionOn(x.pair, 1), x.createPartitionOn(x.pair, 2)
	x.reversed = x.createPartitionOn([]int32{x.pair[1], x.pair[0]}, 1)
	x.triple = x.createPartitionOn(pickSome(x.d, x.ids, 3), 2)
	x.startLoad()
	x.settle()
	steps := []func(bad, other int32){x.slowOne, x.slowBriefly, x.slowBoth, x.corruptTail, x.corruptAllCopies}
	for _, step := range append(pickSome(x.d, steps, 3), x.corruptTailOfThree) {
		order := pickSome(x.d, x.pair, 2)
		if !x.failed() {
			step(order[0], order[1])
			x.settle()
		}
	}
	x.stopLoad()
	for _, p := range x.partitions {
		x.await(checks.P4, func() error { return x.readBack(p, checks.P4) })
	}
}

// slowOne makes one disk slow, but not so slow that it counts as stalled. The producers time out long before one of its
// writes returns, so only a takeover serves them.
func (x *badDisks) slowOne(bad, _ int32) {
	x.sleep(time.Second) // a broker logs a takeover up to that much later
	n, delay := x.brokers[bad].node, time.Duration(x.d.Between(2200, 2400))*time.Millisecond
	before := n.Said(takeoverMessage)
	x.log("slow disk", "broker", bad, "delay", delay)
	n.DelayDisk(delay)
	for range 3 {
		x.sleep(delay)
		since := x.t.world.Now()
		x.await(checks.P7, x.lenient.servedSince(since))
		x.await(checks.P7, x.reversed.servedSince(since))
	}
	if n.Said(takeoverMessage) > before {
		x.violate(checks.P7, "broker %d has taken over with a slow disk", bad)
	}
	n.DelayDisk(0)
}

func (x *badDisks) slowBriefly(bad, _ int32) {
	x.withoutTakeover("a disk stalls for under a second", func() {
		x.brokers[bad].node.StickDisk(time.Duration(x.d.Between(500, 999)) * time.Millisecond)
	})
}

func (x *badDisks) slowBoth(a, b int32) {
	x.withoutTakeover("both disks are equally slow", func() {
		for _, delay := range []time.Duration{time.Duration(x.d.Between(100, 1500)) * time.Millisecond, 0} {
			x.brokers[a].node.DelayDisk(delay)
			x.brokers[b].node.DelayDisk(delay)
			x.sleep(8 * delay)
		}
	})
}

func (x *badDisks) withoutTakeover(what string, fault func()) {
	x.sleep(3 * time.Second) // the latencies of an earlier step still count
	before := x.takeovers()
	x.log(what)
	fault()
	x.sleep(4 * time.Second)
	if x.takeovers() > before {
		x.violate(checks.P7, "a replica has taken over because %s", what)
	}
}

// writeUnique writes a value that no other record has, and returns it with its offset.
func (x *badDisks) writeUnique(p *outagePartition) (value []byte, offset int64) {
	x.await(checks.P1, func() error {
		value = fmt.Appendf(nil, "unique %016x", x.d.Uint64())
		return x.write(x.c, p, string(value))
	})
	for _, at := range slices.Sorted(maps.Keys(p.values)) {
		if p.values[at] == string(value) {
			offset = at
		}
	}
	return value, offset
}

// corruptLastWrite cuts the power of two brokers just after a write, and corrupts it on the first: in the record, or
// else in the header of its group. It reports whether that was possible.
func (x *badDisks) corruptLastWrite(p *outagePartition, bad, other int32, inHeader bool) bool {
	x.idleUntil = x.t.world.Now() + 3*time.Second
	x.sleep(2 * time.Second)
	n := x.brokers[bad].node
	oldest := filter(n.Files(), isWALFile)[0]
	value, _ := x.writeUnique(p)
	x.takeAway(bad, outagePower)
	x.takeAway(other, outagePower)
	// A write that has freed a file is provably durable. Its corruption drops no tail, but prevents the start.
	if !slices.Contains(n.Files(), oldest) || !n.FlipLastWrite(value) {
		return false
	}
	return !inHeader || n.FlipLastWrite([]byte(walGroupMagic))
}

// walGroupMagic begins each write of a WAL.
const walGroupMagic = "MRWG"

// outlastSession waits until a replica would have continued without its peer, and may restart its broker meanwhile.
func (x *badDisks) outlastSession(id int32) {
	if x.d.Chance(0.5) {
		x.sleep(time.Duration(x.d.Skewed(1, 3000)) * time.Millisecond)
		x.takeAway(id, sim.Pick(x.d, outageStop, outageKill, outagePower))
		x.bringBack(id)
	}
	x.sleep(x.session + 3*time.Second)
}

// corruptTail corrupts the last write of one of two replicas, and starts that one first.
func (x *badDisks) corruptTail(bad, other int32) {
	flipped := x.corruptLastWrite(x.strict, bad, other, false)
	x.bringBack(bad)
	if flipped {
		x.log("corrupt end of a WAL", "broker", bad)
		x.outlastSession(bad)
		x.awaitProblem(checks.P8, true, func(p health.Problem) bool {
			return health.Offline.Is(p) && health.IsAbout(p, bad)
		})
	}
	x.bringBack(other)
	x.settle()
	x.await(checks.P8, func() error { return x.readBack(x.strict, checks.P8) })
	x.continueWithout(other, checks.P8) // having caught up, the replica is eligible again
}

// corruptTailOfThree corrupts the last write of one of three replicas, and starts it with the one that has missed that
// write. A corrupt header does not show whose write it was, so the controller quorum then waits too.
func (x *badDisks) corruptTailOfThree(bad, other int32) {
	stale := filter(x.ids, func(id int32) bool { return !slices.Contains(x.pair, id) })[0]
	x.takeAway(stale, outageStop)
	x.settle()
	inHeader := x.d.Chance(0.3)
	flipped := x.corruptLastWrite(x.triple, bad, other, inHeader)
	x.bringBack(bad)
	x.bringBack(stale)
	var unreported error
	if flipped {
		x.log("corrupt end of a WAL with three replicas", "broker", bad, "header", inHeader)
		x.outlastSession(bad)
		unreported = x.checkWaitReported(bad, other, inHeader)
	}
	x.bringBack(other)
	x.settle()
	x.await(checks.P8, func() error { return x.readBack(x.triple, checks.P8) })
	if unreported != nil { // only now, since lost records are the more useful report
		x.violate(checks.P8, "while broker %d waited for broker %d: %v", bad, other, unreported)
	}
	x.takeAway(other, outageStop) // having caught up, the replica's vote counts again
	x.settle()
	x.bringBack(other)
}

// checkWaitReported returns an error unless a broker has explained its wait: in its log if it cannot start.
func (x *badDisks) checkWaitReported(id, awaited int32, forMetadata bool) error {
	if forMetadata {
		x.sleep(10 * time.Second)
		explained := x.brokers[id].reportsQuorumWait()
		for _, b := range x.ids {
			x.brokers[b].reportsQuorumWait() // this wait needs no further action
		}
		return differs("its log explains the wait", explained, true)
	}
	x.c.Close()
	x.c = x.connect(2 * time.Second) // the crashes have broken its connections
	return x.compareHealth(true, func(p health.Problem) bool {
		namesCommand := strings.Contains(p.Action, fmt.Sprint("recover partitions --lost ", awaited))
		return health.IsAbout(p, id) && namesCommand && slices.Contains(p.Examples, x.triple.topic+"-0")
	})
}

// continueWithout checks that the survivor takes over from a broker, also if it has to start first.
func (x *badDisks) continueWithout(id int32, check *checks.Check) {
	x.idleUntil = x.t.world.Now() + 2*time.Second // no write is torn
	x.sleep(2 * time.Second)
	x.takeAway(id, outageKill)
	if x.d.Chance(0.5) {
		survivor := filter(x.pair, x.present)[0]
		x.takeAway(survivor, outageStop)
		x.bringBack(survivor)
	}
	x.await(check, x.lenient.servedSince(x.t.world.Now()))
	x.bringBack(id)
}

// corruptAllCopies corrupts a record on both replicas, or one that only the survivor of an outage has.
func (x *badDisks) corruptAllCopies(bad, other int32) {
	p := x.lenient
	if x.d.Chance(0.6) {
		x.takeAway(other, outageStop)
	}
	value, offset := x.writeUnique(p)
	x.evictFromWALs(value)
	x.log("no intact copy", "partition", p, "offset", offset, "brokers", filter(x.pair, x.present))
	for _, id := range filter([]int32{other, bad}, x.present) {
		x.takeAway(id, outageStop)
		if !x.brokers[id].node.FlipValue(value, isSegment) {
			x.violate(checks.P4, "no segment of broker %d has offset %d of %v", id, offset, p)
		}
	}
	x.bringBack(bad)
	x.bringBack(other)
	x.await(checks.P9, func() error {
		if _, err := x.countMissing(p); err == nil { // a read finds the corruption
			x.violate(checks.P9, "a consumer of %v has passed the corrupt offset %d without an error", p, offset)
		}
		return x.compareHealth(true, health.RecordsCorrupt.Is)
	})
	for _, q := range x.partitions {
		x.await(checks.P9, q.servedSince(x.t.world.Now()))
	}
	x.settle()
	x.continueWithout(sim.Pick(x.d, x.pair...), checks.P9)
	x.await(checks.P9, func() error {
		_, err := x.c.DeleteRecords(p.topic, 0, offset+1)
		return err
	})
	for at := range offset + 1 {
		delete(p.values, at)
	}
	x.awaitProblem(checks.P9, false, health.RecordsCorrupt.Is)
	x.await(checks.P9, func() error { return x.readBack(p, checks.P9) })
}

func isWALFile(path string) bool { return strings.HasSuffix(path, ".wal") }

// evictFromWALs writes until only segments have a value.
func (x *badDisks) evictFromWALs(value []byte) {
	for _, id := range x.pair {
		n := x.brokers[id].node
		has := func(path string) bool {
			return isWALFile(path) && bytes.Contains(n.Contents(path), value)
		}
		for written := 0; !x.failed() && (written < 32 || slices.ContainsFunc(n.Files(), has)); written++ {
			x.await(checks.P1, func() error { return x.write(x.c, x.lenient, fmt.Sprintf("%*d", oldRecordBytes, written)) })
		}
	}
}

func (x *badDisks) awaitProblem(check *checks.Check, want bool, is func(health.Problem) bool) {
	x.await(check, func() error { return x.compareHealth(want, is) })
}

// compareHealth returns an error unless the health report has, or lacks, a problem as wanted.
func (x *badDisks) compareHealth(want bool, is func(health.Problem) bool) error {
	report, err := requestHealth(x.c, x.anyAddr())
	if err != nil {
		return err
	}
	what := fmt.Sprintf("the fault is among the problems %v", report.Problems)
	return differs(what, slices.ContainsFunc(report.Problems, is), want)
}

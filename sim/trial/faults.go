package trial

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/sim"
	"millrace/sim/internal/checks"
)

// faultInjector is the workload of Plan.Faults, and of the occasional faults of Plan.World.
type faultInjector struct {
	noHooks
	t    *trial
	cuts map[string]int // number of active faults that cut each link
	// corrupting is set while a fault corrupts reads or writes at some rate.
	corrupting bool
	// stuckUntil is the simulated time at which the last stuck disk resumes. That can be after the load.
	stuckUntil time.Duration
}

func newFaultInjector(t *trial) workload { return &faultInjector{t: t, cuts: make(map[string]int)} }

// start starts a task for each fault of the plan. They end when the load does.
func (w *faultInjector) start() {
	t := w.t
	t.host.Tasks.Go("background faults", w.injectWorldFaults)
	for i, f := range t.plan.Faults {
		t.activeFaults++
		t.host.Tasks.Go(fmt.Sprintf("fault %d: %s", i, f.Kind), func() {
			w.inject(i, f)
			t.world.Note(noteFaultOver, i)
			t.activeFaults--
			t.changed.Wake()
		})
	}
}

// waitDuringLoad sleeps for d, or until the optional condition reached is true. It returns false as soon as the load
// has ended.
func (t *trial) waitDuringLoad(d time.Duration, reached func() bool) bool {
	for end := t.host.Clock.Now().Add(d); !t.stop; {
		now := t.host.Clock.Now()
		if now >= end || (reached != nil && reached()) {
			return true
		}
		t.host.Clock.Sleep(min(end.Sub(now), 10*time.Millisecond))
	}
	return false
}

// inject waits until fault i of the plan is due, and applies it. It skips the fault if the load ends first.
func (w *faultInjector) inject(i int, f FaultPlan) {
	t := w.t
	if f.Kind == faultStale {
		b := t.brokers[f.From[0]-1]
		b.diskCopy, b.bootsAtCopy = b.node.CopyDisk(), b.node.Boots()
	}
	if f.Kind == faultStaleRead {
		b := t.brokers[f.From[0]-1]
		b.disk.Remember, b.disk.Only = true, w.silentCorruptionFilter(f)
		b.node.SetDiskFaults(b.disk)
	}
	if !t.waitDuringLoad(f.Within, func() bool { return t.oracle.acked >= f.After }) {
		return
	}
	upgrading := t.plan.mustFinishUpgrade() && !t.atNewestLevel()
	if f.mayLoseBroker() && t.exempt(checks.ExemptLossBeforeUpgrade, upgrading) {
		if !t.waitDuringLoad(time.Hour, t.atNewestLevel) {
			return
		}
	}
	f.From, f.To = t.resolveNodes(f.From), t.resolveNodes(f.To)
	t.world.Note(noteFaultBegins, i, f.describe())
	switch {
	case f.network():
		w.disconnect(f)
	case f.affectsNames():
		w.disturbNames(f)
	case f.lossy():
		w.destroyData(f)
	default:
		for _, id := range f.From {
			w.injectNodeFault(f, t.brokers[id-1])
		}
	}
}

// resolveNodes returns a copy of nodes in which currentLeader is replaced by that broker's id.
func (t *trial) resolveNodes(nodes []int) []int {
	aimed := slices.Clone(nodes)
	for i, id := range nodes {
		if id == currentLeader {
			aimed[i] = t.leader()
		}
	}
	return aimed
}

// leader returns the latest leader that any client has seen for partition 0 of the first topic, or 1 if there is none.
func (t *trial) leader() int {
	if len(t.topics) == 0 {
		return 1
	}
	leader, newest := 1, int32(-1)
	for k, id := range t.oracle.leaders { //host:ordered finds the unique highest epoch
		if k.topic == t.topics[0].id && k.partition == 0 && k.epoch > newest {
			leader, newest = int(id), k.epoch
		}
	}
	return leader
}

// machine returns the simulated node of broker id, or the clients' node for 0.
func (w *faultInjector) machine(id int) *sim.Node {
	if id == 0 {
		return w.t.clients
	}
	return w.t.brokers[id-1].node
}

// disconnect injects a network fault. For a cut, it blocks until the fault ends.
func (w *faultInjector) disconnect(f FaultPlan) {
	t := w.t
	clog := t.world.ClogWay
	if f.Kind == faultClog && f.Both {
		clog, f.Both = t.world.Clog, false
	}
	w.eachLink(f, func(a, b *sim.Node) {
		switch f.Kind {
		case faultCut:
			name := a.Name() + ">" + b.Name()
			w.cuts[name]++
			if w.cuts[name] == 1 {
				t.world.Cut(a, b)
			}
		case faultClog:
			clog(a, b, f.For)
		case faultSlowLink:
			t.world.SlowLink(a, b, f.Delay, f.For)
		case faultReset:
			t.world.ResetAll(a, b)
		case faultHalfOpen:
			t.world.HalfOpen(a, b)
		}
	})
	if f.Kind != faultCut {
		return
	}
	t.waitDuringLoad(f.For, nil)
	w.eachLink(f, func(a, b *sim.Node) {
		name := a.Name() + ">" + b.Name()
		w.cuts[name]--
		if w.cuts[name] == 0 {
			t.world.Heal(a, b)
		}
	})
}

// eachLink calls what for each directed link that f affects.
func (w *faultInjector) eachLink(f FaultPlan, what func(a, b *sim.Node)) {
	for _, from := range f.From {
		for _, to := range f.To {
			if from == to {
				continue
			}
			what(w.machine(from), w.machine(to))
			if f.Both {
				what(w.machine(to), w.machine(from))
			}
		}
	}
}

// injectNodeFault injects into b a fault that destroys no durable data.
func (w *faultInjector) injectNodeFault(f FaultPlan, b *broker) {
	t := w.t
	n := b.node
	switch f.Kind {
	case faultPause:
		if n.Running() {
			n.Pause(f.For)
		}
	case faultWall:
		w.setWall(n, f.Delay)
	case faultStuckDisk:
		n.StickDisk(f.For)
		w.stuckUntil = max(w.stuckUntil, t.world.Now()+f.For)
	case faultSlowDisk:
		t.world.Struck("disk slowed down")
		w.withDisk(b, f.For, func(x *sim.DiskFaults) { x.Times = f.Times }, func(x *sim.DiskFaults) { x.Times = 0 })
	case faultDiskError:
		w.withDisk(b, f.For, func(x *sim.DiskFaults) { x.Write, x.Sync = f.Rate, f.Rate },
			func(x *sim.DiskFaults) { x.Write, x.Sync = 0, 0 })
	case faultFullDisk:
		// Leave the broker's reserve free: the writes that it has already accepted must fit into it.
		t.world.Struck("disk nearly full")
		t.diskLimited = true
		n.SetCapacity(n.Used() + t.plan.Broker.ReserveHigh + 64<<10)
		t.waitDuringLoad(f.For, nil)
		n.SetCapacity(0)
	case faultNoSpace:
		t.diskLimited = true
		n.Exhaust(f.Times)
		t.waitDuringLoad(f.For, nil)
		n.SetCapacity(0)
	case faultRestart:
		t.restart(b, f.For)
	case faultTransfer:
		w.transfer(f)
	case faultLoop:
		w.crashRepeatedly(b, f)
	}
}

// crashRepeatedly cuts a broker's power f.Times times, each shortly after it was started again.
func (w *faultInjector) crashRepeatedly(b *broker, f FaultPlan) {
	t := w.t
	for left := f.Times; left > 0; {
		if !t.waitDuringLoad(progressTimeout, b.node.Running) || !t.waitDuringLoad(f.For/time.Duration(f.Times), nil) ||
			b.lost != "" {
			return
		}
		if !b.node.Running() { // another fault came first
			continue
		}
		left--
		t.world.Struck("crash loop")
		b.node.Crash(sim.Power)
		t.crashes++
		b.restartAt = t.host.Clock.Now().Add(time.Millisecond)
		t.changed.Wake()
	}
}

// restart shuts a broker down gracefully under load and schedules its restart. Another fault may crash it during the
// shutdown. It does nothing if the broker is not up or is already stopping. It reports whether the shutdown
// finished.
func (t *trial) restart(b *broker, down time.Duration) bool {
	if !b.up() || b.stopping {
		return false
	}
	boots, running, done := b.node.Boots(), b.running, false
	b.stopping = true
	b.node.Go("harness: restart", func() {
		if err := running.Stop(); err != nil {
			b.exit(fmt.Errorf("stop: %w", err))
		}
		done = true
	})
	for end := t.host.Clock.Now().Add(time.Minute); !done && b.node.Running() && b.node.Boots() == boots; {
		if t.host.Clock.Now() > end {
			t.violate(checks.Exit, "%s does not stop", b.node.Name())
			return false
		}
		t.host.Clock.Sleep(5 * time.Millisecond)
	}
	b.stopping = false
	if done && b.node.Boots() == boots {
		t.world.Struck("restart in order")
		b.node.Crash(sim.Kill)
		b.restartAt = t.host.Clock.Now().Add(down)
		return true
	}
	return false
}

// transfer transfers the leadership of f.Times random partitions. It asks every broker, and only the leader acts.
func (w *faultInjector) transfer(f FaultPlan) {
	t := w.t
	d := t.world.Draws("transfer")
	for range f.Times {
		if logs := t.partitions(); len(logs) > 0 {
			l := logs[d.Below(int64(len(logs)))]
			for _, b := range t.liveBrokers() {
				if b.up() {
					running := b.running
					b.node.Go("harness: leader transfer", func() {
						if running.Transfer(l.topic.id, l.index, -1) {
							t.world.Struck("leader transfer")
						}
					})
				}
			}
		}
		if !t.waitDuringLoad(f.For/time.Duration(f.Times), nil) {
			return
		}
	}
}

// withDisk applies on to a broker's disk faults, waits for d or the end of the load, and applies off.
func (w *faultInjector) withDisk(b *broker, d time.Duration, on, off func(x *sim.DiskFaults)) {
	on(&b.disk)
	b.node.SetDiskFaults(b.disk)
	w.t.waitDuringLoad(d, nil)
	off(&b.disk)
	b.node.SetDiskFaults(b.disk)
}

// isSegment reports whether path is a segment file of a partition.
func isSegment(path string) bool { return strings.HasSuffix(path, ".log") }

func isWAL(path string) bool { return strings.HasPrefix(path, "wal/") }

// maxWallSkew limits the offset of a broker's wall clock. Topics accept timestamps that are off by up to an hour; the
// margin covers the jitter of record timestamps and clock drift.
const maxWallSkew = 58 * time.Minute

// setWall sets the offset of a node's wall clock from the true time.
func (w *faultInjector) setWall(n *sim.Node, to time.Duration) {
	t := w.t
	if to > n.WallOffset {
		t.world.Struck("wall clock forward")
	} else {
		t.world.Struck("wall clock back")
	}
	t.world.Note("oracle: the wall clock of %s is off by %v", n.Name(), to)
	n.WallOffset = to
}

// injectWorldFaults injects the network stalls, wall clock jumps and full disks of Plan.World into the first broker, in
// random order.
func (w *faultInjector) injectWorldFaults() {
	t := w.t
	d := t.world.Draws("disturb")
	p, n := t.plan.World, t.brokers[0].node
	var kinds []func()
	add := func(times int, what func()) {
		for range times {
			kinds = append(kinds, what)
		}
	}
	add(p.Clogs, func() { t.world.Clog(t.clients, n, time.Duration(d.Skewed(1_000_000, 400_000_000))) })
	add(p.WallJumps, func() { w.setWall(n, time.Duration(d.Between(-int64(maxWallSkew), int64(maxWallSkew)))) })
	add(p.FullDisks, func() {
		// Leave the broker's reserve free: the writes that it has already accepted must fit into it.
		t.world.Struck("disk nearly full")
		t.diskLimited = true
		n.SetCapacity(n.Used() + t.plan.Broker.ReserveHigh + d.Skewed(1<<10, 256<<10))
		t.host.Clock.Sleep(time.Duration(d.Skewed(10_000_000, 3_000_000_000)))
		n.SetCapacity(0)
	})
	for len(kinds) > 0 && !t.stop {
		t.host.Clock.Sleep(time.Duration(d.Skewed(1_000_000, 500_000_000)))
		i := d.Below(int64(len(kinds)))
		kinds[i]()
		kinds = append(kinds[:i], kinds[i+1:]...)
	}
}

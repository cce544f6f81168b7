package trial

import (
	"errors"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// longestClog is the longest delay of a request to the source.
const longestClog = 8 * time.Second

// duringFaults runs a step while the plan's faults strike, and waits for both.
func (r *rollingDeploy) duringFaults(step func() bool) bool {
	done := host.NewFuture[struct{}](r.t.host.Tasks)
	r.t.host.Tasks.Go("rolling faults", func() {
		for range r.rolling.Faults {
			r.t.host.Clock.Sleep(time.Duration(r.d.Between(100, 4000)) * time.Millisecond)
			r.strike(sim.Pick(r.d, r.target.own...))
		}
		done.Set(struct{}{})
	})
	ok := step()
	done.Get()
	return ok
}

// strike injects one fault, and ends it. If it concerns one broker of the target, that is the victim.
func (r *rollingDeploy) strike(victim *broker) {
	clock, length := r.t.host.Clock, time.Duration(r.d.Between(50, longestClog.Milliseconds()))*time.Millisecond
	switch r.d.Below(7) {
	case 0:
		r.source.crashAndRestart(r.d)
		return
	case 1:
		r.target.crashAndRestart(r.d)
		return
	case 2:
		victim.node.Crash(sim.Kill)
		defer victim.boot()
	case 3:
		defer r.separate(r.target.own, r.source.own)()
	case 4:
		defer r.separate([]*broker{victim}, r.target.own)()
	case 5:
		victim.node.Pause(length)
	default:
		r.delayRequests(length)
	}
	clock.Sleep(length)
}

// separate cuts the links between two sets of brokers, and returns the function that heals them.
func (r *rollingDeploy) separate(some, others []*broker) (heal func()) {
	links := func(change func(from, to *sim.Node)) {
		for _, a := range some {
			for _, b := range others {
				if a != b {
					change(a.node, b.node)
					change(b.node, a.node)
				}
			}
		}
	}
	links(r.t.world.Cut)
	return func() { links(r.t.world.Heal) }
}

// delayRequests holds back what the target sends to the source.
func (r *rollingDeploy) delayRequests(length time.Duration) {
	for _, from := range r.target.own {
		for _, to := range r.source.own {
			r.t.world.ClogWay(from.node, to.node, length)
		}
	}
}

// end fails over while the applications run.
func (r *rollingDeploy) end() bool {
	if !r.awaitWrites() {
		return false
	}
	r.failingOver = true
	switch r.rolling.Ending {
	case endingPlanned:
		return r.cutOverWithFaults() && r.awaitWrites()
	case endingTruncated:
		if !r.truncateSource() {
			return false
		}
	default:
		r.delayRequests(longestClog)
	}
	r.t.host.Clock.Sleep(time.Duration(r.d.Between(100, 3000)) * time.Millisecond)
	return r.operator("a failover", func(c *client.Client) error {
		_, err := r.ask(c, adminapi.MirrorQuery{Operation: adminapi.MirrorFailOver})
		return err
	}) && r.awaitWrites()
}

// awaitWrites waits until each partition has acknowledged a new batch at the target (X17). Before a promotion, that
// proves that forwarding is not paused, and that the source is not fenced.
func (r *rollingDeploy) awaitWrites() bool {
	first := len(r.sent)
	return r.await(checks.X17, "writes resume", func() bool {
		partitions := map[int32]bool{}
		for _, b := range r.sent[first:] {
			if b.Outcome == client.Acked && b.writer.options.Acks != 0 {
				partitions[b.Partition] = true
			}
		}
		return len(partitions) == rolledPartitions
	})
}

// truncateSource returns the source to a snapshot that lacks acknowledged records.
func (r *rollingDeploy) truncateSource() bool {
	var disks []*sim.Image
	r.source.destroy()
	for _, b := range r.source.own {
		disks = append(disks, b.node.CopyDisk())
	}
	r.source.boot()
	ok := r.awaitWrites()
	r.source.destroy()
	for i, b := range r.source.own {
		b.node.RestoreDisk(disks[i])
	}
	r.source.boot()
	return ok
}

// cutOverWithFaults disturbs some attempts. After each, writes must resume without the operator.
func (r *rollingDeploy) cutOverWithFaults() bool {
	q := adminapi.MirrorFailoverRequest{Planned: true, NoFence: r.d.Chance(0.2),
		Name: r.name}
	for range r.rolling.Faults {
		disturbed := r.on(r.target, checks.X17, "mirror: rolling: a cutover begins", func(c *client.Client) error {
			return r.disturbAttempt(c, q)
		})
		if !disturbed || !r.awaitWrites() {
			return false
		}
	}
	r.t.world.Reach("(mirror) rolling cutover")
	return r.failOver(q)
}

// disturbAttempt injects a fault at some step of an attempt. It fails if the cutover is not ready for one.
func (r *rollingDeploy) disturbAttempt(c *client.Client, q adminapi.MirrorFailoverRequest) error {
	runs := r.target.own[slices.Index(r.target.addresses(), c.Any())]
	result := host.NewFuture[error](r.t.host.Tasks)
	r.t.host.Tasks.Go("cutover", func() {
		report, err := runMirrorJob(r.t, c, adminapi.CallMirrorFailover, &q, &q.Job)
		if err == nil && len(report.Failover.Waiting) > 0 {
			err = errors.New(strings.Join(report.Failover.Waiting, "; "))
		}
		result.Set(err)
	})
	observer := r.target.client("observer")
	defer observer.Close()
	for {
		if err, ended := result.GetUntil(r.t.host.Clock.Now().Add(20 * time.Millisecond)); ended {
			return err
		}
		if status, _ := r.status(observer); status.Rolling != nil && status.Rolling.CuttingOver {
			break
		}
	}
	r.t.host.Clock.Sleep(time.Duration(sim.Pick(r.d, 0, r.d.Below(100), r.d.Below(600))) * time.Millisecond)
	r.t.world.Reach("(mirror) a fault during a cutover")
	r.strike(sim.Pick(r.d, runs, sim.Pick(r.d, r.target.own...)))
	_ = result.Get() // the attempt may fail
	return nil
}

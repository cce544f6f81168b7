package trial

import (
	"slices"
	"time"

	"millrace/node/host"
	"millrace/sim"
)

// Real load comes in waves. During an idle period the actors pause, apart from group members, so shards quiesce and
// faults hit quiesced nodes. Then all clients resume at once.

// IdlePeriodPlan is an idle period.
type IdlePeriodPlan struct {
	After int // number of acknowledged records at which the period begins
	For   time.Duration
}

// idlePeriods tracks the idle periods of a run.
type idlePeriods struct {
	begun int          // number of idle periods started so far
	until host.Instant // end of the latest idle period
}

// backgroundSlowdown stretches the intervals of background work in a plan with idle periods, so that it runs about as
// often per record as in a plan without.
const backgroundSlowdown = 5

func addIdlePeriods(d *sim.Draws, p *Plan) {
	p.Lulls = make([]IdlePeriodPlan, d.Between(3, 9))
	for i := range p.Lulls {
		p.Lulls[i] = IdlePeriodPlan{
			After: int(d.Below(int64(p.Target))), For: time.Duration(d.Skewed(1500, 11500)) * time.Millisecond,
		}
	}
	slices.SortFunc(p.Lulls, func(a, b IdlePeriodPlan) int { return a.After - b.After })
	for _, b := range p.brokers() {
		b.RetentionInterval *= backgroundSlowdown
		b.ScrubInterval *= backgroundSlowdown
		b.CleanInterval *= backgroundSlowdown
	}
}

// waitOutIdlePeriod starts the next idle period if it is due, sleeps until the current one or the load ends, and
// reports whether it slept. A consumer group member sleeps for at most a tenth of its session timeout.
func (t *trial) waitOutIdlePeriod(a ActorPlan) bool {
	if len(t.plan.Lulls) == 0 || t.stop {
		return false
	}
	now := t.host.Clock.Now()
	remaining := t.plan.Lulls[t.idlePeriods.begun:]
	if len(remaining) > 0 && now >= t.idlePeriods.until && t.oracle.acked >= remaining[0].After {
		t.idlePeriods.until = now.Add(remaining[0].For)
		t.idlePeriods.begun++
		t.world.Reach("(load) a lull")
		t.world.Note("oracle: clients are idle until %v", t.idlePeriods.until)
	}
	rest := t.idlePeriods.until.Sub(now)
	if a.Kind == kindMember {
		rest = min(rest, a.Member.Session/10) // group members must keep sending heartbeats
	}
	if rest <= 0 {
		return false
	}
	for end := now.Add(rest); now < end && !t.stop; now = t.host.Clock.Now() {
		t.host.Clock.Sleep(min(end.Sub(now), time.Second))
	}
	return true
}

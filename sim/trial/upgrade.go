package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/level"
	"millrace/node"
	"millrace/sim"
)

// UpgradePlan describes a rolling upgrade. Before it, each broker start randomly runs the last release, simulated by a
// lower maximum feature level, or the current one. The upgrade restarts the old brokers and raises the cluster's
// feature level under load.
type UpgradePlan struct {
	// After is the number of acknowledged records at which the upgrade begins.
	After int
}

func addUpgrade(d *sim.Draws, p *Plan) {
	p.Upgrade = &UpgradePlan{After: int(d.Below(int64(p.Target * 3 / 4)))}
}

// mustFinishUpgrade reports whether checks after the load need the newest feature level. In other plans, an upgrade
// that has not finished when the load ends stays unfinished.
func (p *Plan) mustFinishUpgrade() bool {
	return p.Tiering != nil || p.Mirror != nil || p.Tables != nil
}

// upgrade is the workload of a rolling upgrade.
type upgrade struct {
	noHooks
	t      *trial
	begun  bool                // the upgrade has begun, so every start runs the current release
	levels map[int]level.Level // by broker id: the highest feature level that its latest start supports
}

func newUpgrade(t *trial) workload {
	if t.plan.Upgrade == nil {
		return nil
	}
	return &upgrade{t: t, levels: make(map[int]level.Level)}
}

// configure chooses the release of a start, as the highest feature level that it supports.
func (w *upgrade) configure(b *broker, c *node.Config) {
	t := w.t
	// The first broker runs the old release until a start has succeeded, so that the cluster forms at the old level.
	formed := slices.ContainsFunc(t.brokers, func(b *broker) bool { return b.started })
	if !w.begun &&
		((b.id == 1 && !formed) || t.world.Draws(fmt.Sprintf("program/%d/%d", b.id, b.node.Boots())).Chance(0.5)) {
		c.Level = level.Oldest
	}
	w.levels[b.id] = c.Level
	if c.Level < level.Newest {
		t.world.Struck("start of an older program")
	}
}

func (w *upgrade) start() { w.t.spawn("rolling upgrade", w.run) }

// atNewestLevel reports whether the cluster is known to be at the newest feature level.
func (t *trial) atNewestLevel() bool { return t.plan.Upgrade == nil || t.world.Fired()[upgraded] > 0 }

const upgraded = "upgrade finished"

// run is the operator's task. It restarts the brokers that run the older release, and then raises the feature level.
func (w *upgrade) run() {
	t := w.t
	for t.oracle.acked < t.plan.Upgrade.After && !t.stop {
		t.host.Clock.Sleep(5 * time.Millisecond)
	}
	w.begun = true
	w.restartOldBrokers()
	c := t.newClient("upgrader", ActorPlan{})
	defer c.Close()
	for !t.stop || t.plan.mustFinishUpgrade() {
		err := c.UpdateFeature(level.Feature, int16(level.Newest))
		t.world.Note("upgrader: finish: %v", err)
		if err == nil {
			t.world.Struck(upgraded)
			return
		}
		t.host.Clock.Sleep(100 * time.Millisecond)
		w.restartOldBrokers() // one that was waiting for its replacement may have joined since
	}
}

func (w *upgrade) restartOldBrokers() {
	for _, b := range w.t.brokers {
		if w.levels[b.id] < level.Newest && b.node.Running() && b.lost == "" {
			b.node.Crash(sim.Kill)
			w.t.host.Clock.Sleep(50 * time.Millisecond)
		}
	}
}

package trial

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/sim"
)

// TieringPlan gives the brokers an object store, and makes all topics tiered that are not compacted; see tiering.go.
type TieringPlan struct {
	// Interval is remote.log.manager.task.interval.ms, and LocalBytes local.retention.bytes.
	Interval   time.Duration
	LocalBytes int64
	// BlockBytes and Extents are node.Config's RemoteBlockBytes and RemoteExtents.
	BlockBytes, Extents int
	// CacheBytes is remote.cache.bytes.
	CacheBytes int64
	// Faults is the probability that a request to the store gets a bucketFault. Outages is the maximum number of
	// periods in which the store does not respond. With Down it does not respond during the whole load.
	Faults  float64 `json:",omitempty"`
	Outages int     `json:",omitempty"`
	Down    bool    `json:",omitempty"`
	// NoConditions makes the store ignore the if-absent condition of a write. ListLag is the delay before listings show
	// a new object.
	NoConditions bool          `json:",omitempty"`
	ListLag      time.Duration `json:",omitempty"`
	// Unordered makes the store list in another order than that of the names, in short pages.
	Unordered bool `json:",omitempty"`
	// Full makes the buckets of the ending "careless operator" exceed their quota for a while.
	Full bool `json:",omitempty"`
	// Grace is remote.delete.grace.ms.
	Grace time.Duration `json:",omitempty"`
	// Backups is the maximum number of backups that are attempted during the load.
	Backups int `json:",omitempty"`
	// Ending is what follows all other checks: "off", "delete", "restore", "backup and restore", "careless operator",
	// "snapshots", or nothing. Crashes is the number of broker crashes in each of its steps that injects them.
	Ending  string `json:",omitempty"`
	Crashes int    `json:",omitempty"`
}

const (
	endingOff       = "off"
	endingDelete    = "delete"
	endingRestore   = "restore"
	endingBackup    = "backup and restore"
	endingCareless  = "careless operator"
	endingSnapshots = "snapshots"
)

func addTiering(d *sim.Draws, p *Plan) {
	p.Tiering = &TieringPlan{
		Interval: time.Duration(d.Skewed(30, 300)) * time.Millisecond, LocalBytes: sim.Pick(d, 0, 1, d.Skewed(100, 2000)),
		BlockBytes: int(d.Skewed(300, 16<<10)), Extents: int(sim.Pick(d, 1024, d.Between(4, 12))),
		Faults: sim.Pick(d, 0, 0.02, 0.05, 0.15), Outages: sim.Pick(d, 0, 0, 1, 2), Down: d.Chance(0.05),
		NoConditions: d.Chance(0.3), ListLag: sim.Pick(d, 0, 0, time.Second), Backups: int(d.Below(4)),
		Ending:     sim.Pick(d, endingOff, endingDelete, endingRestore, endingRestore, endingBackup, endingCareless, endingCareless, endingSnapshots),
		Crashes:    int(d.Below(3)),
		CacheBytes: sim.Pick[int64](d, 16<<10, 128<<10, 1<<20, 1<<20),
		Grace:      sim.Pick(d, 0, 2*time.Second),
	}
	store := sim.NewDraws(p.Seed, "plan/object store")
	p.Tiering.Unordered = store.Chance(0.4)
	p.Tiering.Full = p.Tiering.Ending == endingCareless && store.Chance(0.5)
}

func validateTiering(p *Plan) error {
	endings := []string{"", endingOff, endingDelete, endingRestore, endingBackup, endingCareless, endingSnapshots}
	if x := p.Tiering; x != nil && (x.Interval < 10*time.Millisecond || !slices.Contains(endings, x.Ending)) {
		return errors.New("tiering needs an interval of at least 10 ms, and a known ending")
	}
	return nil
}

func lessTiering(p *Plan) []*Plan {
	if p.Tiering == nil {
		return nil
	}
	return variants(p, []func(*Plan){
		func(c *Plan) { c.Tiering = nil },
		func(c *Plan) { c.Tiering.Ending = "" },
		func(c *Plan) { c.Tiering.Faults = 0 },
		func(c *Plan) { c.Tiering.Unordered = false },
		func(c *Plan) { c.Tiering.Full = false },
		func(c *Plan) { c.Tiering.Backups = 0 },
		func(c *Plan) { c.Tiering.Crashes = 0 },
		func(c *Plan) { c.Tiering.Outages, c.Tiering.Down = 0, false },
		func(c *Plan) { c.Tiering.NoConditions, c.Tiering.ListLag = false, 0 },
	})
}

func describeTiering(p *Plan) []string {
	if x := p.Tiering; x != nil {
		return []string{fmt.Sprintf("topics are tiered; %.0f %% of the object store's requests go wrong; ending: %s", 100*x.Faults, cmp.Or(x.Ending, "none"))}
	}
	return nil
}

package trial

import (
	"errors"
	"fmt"
	"time"

	"millrace/sim"
)

// TablesPlan copies topics to Iceberg tables; see tables.go.
type TablesPlan struct {
	// Interval is table.commit.interval.ms, and Retention table.snapshot.retention.ms.
	Interval, Retention time.Duration
	// Delay is the time from the start of the load until the tables are enabled.
	Delay time.Duration `json:",omitempty"`
	// Writes is the number of transactions or batches in the workload's own topic, about one for each interval.
	Writes int
	// External selects a simulated external catalog instead of the built-in one.
	External bool `json:",omitempty"`
	// SharedURL gives the bucket an S3 URL, with which a restarted broker waits for longer than most loads before it
	// commits. Otherwise it has the URL of the default directory.
	SharedURL bool `json:",omitempty"`
	// Faults is the probability that a request to the bucket or the external catalog gets a fault. With Down, neither
	// responds during the load.
	Faults float64 `json:",omitempty"`
	Down   bool    `json:",omitempty"`
	// Changes is the probability, in each interval, that an operator or another engine changes a table.
	Changes float64 `json:",omitempty"`
	// UpsertKeys, unless it is 0, adds an upsert table with so many keys. CompactUpserts compacts its topic.
	UpsertKeys     int64 `json:",omitempty"`
	CompactUpserts bool  `json:",omitempty"`
	// Placeholders adds updates with Debezium's placeholder to it.
	Placeholders bool `json:",omitempty"`
	// Warnings adds a full snapshot and an event that lacks a column.
	Warnings bool `json:",omitempty"`
	// Recreate deletes the workload's topic after the load, and creates it again, twice.
	Recreate bool `json:",omitempty"`
	// Plain sets table.columns=latest, and adds values without a schema id.
	Plain bool `json:",omitempty"`
	// Backfill adds a topic whose records are older than its retention, and deletes it after the load.
	Backfill bool `json:",omitempty"`
	// CompactBackfill also compacts that topic.
	CompactBackfill bool `json:",omitempty"`
}

func addTables(d *sim.Draws, p *Plan) {
	p.Tables = &TablesPlan{
		Interval:  time.Duration(d.Skewed(100, 500)) * time.Millisecond,
		Retention: sim.Pick(d, 0, time.Second, time.Hour),
		Delay:     sim.Pick(d, 0, 0, 2*time.Second),
		Writes:    int(d.Between(8, 24)),
		External:  d.Chance(0.5),
		Faults:    sim.Pick(d, 0, 0.01, 0.03),
		Down:      d.Chance(0.05),
		Changes:   sim.Pick(d, 0, 0.1, 0.3),
		Recreate:  d.Chance(0.3),
		SharedURL: d.Chance(0.15),
		Backfill:  d.Chance(0.5),
		Plain:     d.Chance(0.5),
	}
	p.Tables.UpsertKeys = sim.Pick[int64](d, 0, 4, 20, 60)
	p.Tables.CompactUpserts = p.Tables.UpsertKeys > 0 && d.Chance(0.3)
	p.Tables.Placeholders = p.Tables.UpsertKeys > 0 && d.Chance(0.7)
	p.Tables.Warnings = p.Tables.UpsertKeys > 0
	p.Tables.CompactBackfill = p.Tables.Backfill && d.Chance(0.5)
	compacts := p.Tables.CompactUpserts || p.Tables.CompactBackfill
	for _, b := range p.brokers() {
		if compacts && b.CleanInterval == 0 {
			b.CleanInterval = 300 * time.Millisecond
		}
	}
}

func (p *TablesPlan) url() string {
	if p.SharedURL {
		return "s3://lake"
	}
	return "file:///tables"
}

func validateTables(p *Plan) error {
	if x := p.Tables; x != nil && (x.Interval < 100*time.Millisecond || x.Retention < 0) {
		return errors.New("tables need an interval of at least 100 ms, and a retention that is not negative")
	}
	return nil
}

func fewerTables(p *Plan) []*Plan {
	if p.Tables == nil {
		return nil
	}
	return variants(p, []func(*Plan){
		func(c *Plan) { c.Tables = nil },
		func(c *Plan) { c.Tables.Recreate = false },
		func(c *Plan) { c.Tables.Backfill, c.Tables.CompactBackfill = false, false },
		func(c *Plan) { c.Tables.CompactBackfill = false },
		func(c *Plan) { c.Tables.Changes = 0 },
		func(c *Plan) { c.Tables.UpsertKeys, c.Tables.CompactUpserts = 0, false },
		func(c *Plan) { c.Tables.Placeholders = false },
		func(c *Plan) { c.Tables.Warnings = false },
		func(c *Plan) { c.Tables.Faults, c.Tables.Down = 0, false },
		func(c *Plan) { c.Tables.Writes /= 2 },
	})
}

func describeTables(p *Plan) []string {
	if p.Tables == nil {
		return nil
	}
	catalog := "the built-in"
	if p.Tables.External {
		catalog = "an external"
	}
	return []string{fmt.Sprintf("topics have Iceberg tables in %s catalog; %.0f %% of the requests to their bucket get a fault", catalog, 100*p.Tables.Faults)}
}

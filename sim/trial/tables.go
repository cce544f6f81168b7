package trial

import (
	"fmt"
	"math"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/backend/parquetfile"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/icebergtest"
	"millrace/internal/table/tablebackend"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/config"
	_ "millrace/node/tablefeature" // registers the feature
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// icebergTables is the workload of a TablesPlan. It enables tables for a topic with schemas (tables_events.go) and for
// topics of other workloads. It reads their versions during the run (tables_observe.go), and compares all of them with
// the logs at the end (tables_end.go).
type icebergTables struct {
	noHooks
	t       *trial
	plan    *TablesPlan
	d       *sim.Draws
	site    *site
	storage *tableStorage
	events  eventWriter
	// plain is plan.Plain.
	plain bool
	// backfill is nil unless the plan has one.
	backfill *backfill
	// upserts is one of tables, or nil (tables_upserts.go).
	upserts *icebergTable
	// bodies is nil unless its updates have placeholders (tables_placeholders.go).
	bodies *sourceBodies
	// tables[0] is that of eventsTopic.
	tables []*icebergTable
	// finished is set after the last comparison. Other workloads' endings may then discard cluster metadata.
	finished bool
}

// icebergTable is what the workload knows about one table.
type icebergTable struct {
	id    iceberg.Identifier
	topic *topicState
	// topicIDs are those of all topics that have had the name.
	topicIDs []wire.UUID
	// dense is set if every offset of the topic is a committed record.
	dense bool
	// current is the last version that was observed, and reachable has the URLs that it refers to.
	current   iceberg.Table
	reachable map[string]bool
	// heads are the snapshots that were observed as the head of main.
	heads []*tableSnapshot
	// gapsBeforeRebuild were recorded before a rebuild that a user has undone. A rollback restores their count, but not
	// the property that lists them.
	gapsBeforeRebuild []tableGap
}

const reachedTableRows = "(iceberg) rows compared with the log"

func newIcebergTables(t *trial) workload {
	if t.plan.Tables == nil {
		return nil
	}
	w := &icebergTables{t: t, plan: t.plan.Tables, d: t.world.Draws("tables"), site: &site{t: t, name: "tables"}}
	w.storage = newTableStorage(w)
	w.events = eventWriter{site: w.site, d: t.world.Draws("tables/events")}
	return w
}

// configure is also called for the brokers of other clusters, which share the bucket and the external catalog.
func (w *icebergTables) configure(b *broker, c *node.Config) {
	bucket := tableBucket{w.storage.store.clientFor(b), w.storage}
	backend := &tablebackend.Backend{Bucket: bucket, URL: w.plan.url(), Files: parquetfile.Files{}}
	if w.plan.External {
		backend.Catalog = icebergtest.Client{Catalog: w.storage.catalog, Fault: bucket.catalogFault}
	}
	c.Tables = backend
	configureEventDecoder(c)
	configureChangeDecoder(c)
	if w.t.plan.Tiering == nil { // by default a restarted broker would expire no older snapshot for a day
		c.Properties[config.RemoteGrace] = "5000"
	}
	fewCoordinators(nil, b, c)
}

func (w *icebergTables) createTopics(c *client.Client) bool {
	t := w.t
	events, err := t.createTopic(c, TopicPlan{Name: eventsTopic, Partitions: eventPartitions, Replicas: t.topics[0].plan.Replicas})
	if err != nil {
		t.violate(checks.D18, "create topic %s: %w", eventsTopic, err)
		return false
	}
	add := func(topic *topicState, dense bool) {
		id := iceberg.Identifier{Namespace: "millrace", Name: topic.plan.Name}
		w.tables = append(w.tables, &icebergTable{id: id, topic: topic, topicIDs: []wire.UUID{topic.id}, dense: dense})
	}
	w.events.planned, w.plain = eventSchemas[:len(eventSchemas)-1], w.plan.Plain
	if w.plain {
		w.events.planned = eventSchemas
	}
	add(events, false)
	add(t.topics[0], true)
	if others := slices.DeleteFunc(t.ownTopics(), func(s ownTopic) bool { return !s.tracked && !s.compacted }); len(others) > 0 {
		add(sim.Pick(w.d, others...).topicState, false)
	}
	if w.plan.Backfill {
		topic, err := t.createTopic(c, w.backfillTopicPlan())
		if err != nil {
			t.violate(checks.D18, "create topic %s: %w", backfillTopic, err)
			return false
		}
		add(topic, true)
		w.backfill = &backfill{icebergTables: w, table: w.tables[len(w.tables)-1]}
	}
	return w.plan.UpsertKeys == 0 || w.createUpserts(c)
}

func (w *icebergTables) start() {
	t, store := w.t, w.storage.store
	store.faulty = true
	if w.plan.Down {
		store.downUntil = math.MaxInt64
	}
	writing := true
	t.spawn("event writer", func() {
		w.events.run(w.plan)
		writing = false
	})
	if w.backfill != nil {
		t.spawn("backfill writer", w.backfill.run)
	}
	if w.upserts != nil {
		t.spawn("upsert writer", w.writeUpserts)
	}
	t.spawn("table operator", func() {
		c := w.site.client("operator")
		defer c.Close()
		t.waitDuringLoad(w.plan.Delay, nil)
		for _, table := range w.tables {
			for w.enable(c, table) != nil {
				t.host.Clock.Sleep(w.plan.Interval)
			}
		}
		for ; writing || !t.stop; t.host.Clock.Sleep(w.plan.Interval) {
			if w.d.Chance(w.plan.Changes) {
				w.change(c, sim.Pick(w.d, w.tables...))
			}
		}
		store.faulty = false
	})
}

func (w *icebergTables) enable(c *client.Client, table *icebergTable) error {
	defer c.Turn()
	columns := "raw" // the values of other workloads can begin like a schema id
	if table.id.Name == eventsTopic || table == w.upserts {
		columns = "auto"
		if w.plain && table != w.upserts {
			columns = "latest"
		}
	}
	for _, config := range [][2]string{
		{"table.commit.interval.ms", fmt.Sprint(w.plan.Interval.Milliseconds())},
		{"table.snapshot.retention.ms", fmt.Sprint(w.plan.Retention.Milliseconds())},
		{"table.columns", columns},
		{"table.enable", "true"},
	} {
		if err := c.AlterTopic(table.id.Name, config[0], &config[1]); err != nil {
			w.t.world.Note("table %s: set %s: %v", table.id.Name, config[0], err)
			return err
		}
	}
	return nil
}

// change does something to a table that must neither lose nor repeat a row.
func (w *icebergTables) change(c *client.Client, table *icebergTable) {
	defer c.Turn()
	switch choice := w.d.Below(10); {
	case table.id.Name == backfillTopic:
	case choice == 0:
		w.t.countIf(rebuildTable(c, table) == nil, "table rebuilt")
	case choice == 1 && table != w.upserts:
		err := c.AlterTopic(table.id.Name, "table.partitioning", new(sim.Pick(w.d, iceberg.Day, iceberg.Hour)))
		w.t.countIf(err == nil, "table partitioning changed")
	case choice <= 3 && table != w.upserts && !w.t.exempt(checks.ExemptExternalPartitionColumns, w.plan.External):
		columns := sim.Pick(w.d, "", "kafka_partition", "n", "kafka_type_name,kafka_partition")
		w.t.countIf(c.AlterTopic(table.id.Name, config.TablePartitionColumns, &columns) == nil, "table partitioned by columns")
	case w.plan.External:
		for _, action := range sim.Pick(w.d, userActions...) {
			w.observe()
			if err := w.actAsUser(table, action); err != nil {
				w.t.violate(checks.I3, "table %s: a file is unreadable in a user's %s: %w", table.id.Name, action, err)
			}
		}
	}
}

// userActions are sequences that no commit of a broker interrupts. After the last one the position may be unknown.
var userActions = [][]string{{"rollback"}, {"rewrite"}, {"expiry"}, {"tag"}, {"rewrite", "expiry"}, {"rollback", "rewrite", "expiry"}}

func (w *icebergTables) actAsUser(table *icebergTable, action string) error {
	m := table.current.Metadata
	if m == nil {
		return nil
	}
	w.t.world.Struck("table: " + action + " by a user")
	user := icebergtest.User{Reader: w.storage.reader(), Catalog: w.storage.catalog, Table: table.id}
	n := int(w.d.Between(1, 3))
	switch action {
	case "rollback":
		isRebuild := func(s iceberg.Snapshot) bool { return s.Summary["operation"] == "delete" }
		if rebuild := slices.IndexFunc(m.Ancestors(m.CurrentSnapshotID), isRebuild); 0 <= rebuild && rebuild < n {
			w.t.world.Struck("table: rollback to before a rebuild")
			table.rememberGaps()
		}
		return user.Rollback(n)
	case "rewrite":
		return user.Rewrite(n * n)
	case "tag":
		return user.Tag(fmt.Sprint("user-", n))
	}
	return user.Expire(1)
}

func rebuildTable(c *client.Client, table *icebergTable) error {
	_, err := adminapi.CallTableRebuild.Invoke(adminTransport(c, c.Any()), &adminapi.TableRebuildRequest{Topic: table.id.Name})
	return err
}

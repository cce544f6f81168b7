package trial

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/iceberg"
	"millrace/net/wire"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// readBack waits until every table has caught up, and compares it with the log.
func (w *icebergTables) readBack(when string) bool {
	c := w.site.client("reader")
	defer c.Close()
	if when == afterRestart {
		w.events.produce(c, 1)
		defer w.finish(c)
	}
	if !all(w.tables, func(table *icebergTable) bool { return w.awaitTable(c, table) }) {
		return false
	}
	if !w.checkWarnings(c) {
		return false
	}
	if when != afterRestart {
		return all(w.tables, func(table *icebergTable) bool {
			return w.await(c, table, "verifying it", func() error { return w.verify(c, table) })
		})
	}
	if w.backfill != nil && !w.backfill.finish(c) {
		return false
	}
	// The third log is longer than the second and has the same leader epochs, so only its id reveals the change.
	return !w.plan.Recreate || (w.recreate(c, w.tables[0], 1) && w.recreate(c, w.tables[0], 4))
}

// finish ends the observation. A longer interval saves CPU time in the endings of other workloads, which can take minutes.
func (w *icebergTables) finish(c *client.Client) {
	w.finished = true
	for _, table := range w.tables {
		w.t.world.Note("table %s: slow down: %v", table.id.Name, c.AlterTopic(table.id.Name, "table.commit.interval.ms", new("3000")))
	}
}

// await retries a step of a table until it succeeds. A violation fails the run at once.
func (w *icebergTables) await(c *client.Client, table *icebergTable, what string, attempt func() error) bool {
	violated := false
	return w.t.eventually(checks.I4, fmt.Sprintf("table %s: no progress in %s", table.id.Name, what), func() error {
		c.Turn()
		err := attempt()
		if _, violated = errors.AsType[*client.Violation](err); violated {
			w.t.violate(checks.I1, "table %s: %w", table.id.Name, err)
			return nil
		}
		return err
	}) && !violated
}

func tableStatus(c *client.Client, table *icebergTable) (adminapi.TableStatus, error) {
	report, err := adminapi.CallTableStatus.Invoke(adminTransport(c, c.Any()), &adminapi.TableRequest{Topic: table.id.Name})
	if err != nil {
		return adminapi.TableStatus{}, err
	}
	if len(report.Tables) != 1 {
		return adminapi.TableStatus{}, fmt.Errorf("got the status of %d tables, want 1", len(report.Tables))
	}
	return report.Tables[0], nil
}

func (w *icebergTables) awaitTable(c *client.Client, table *icebergTable) bool {
	return w.await(c, table, "catching up", func() error {
		status, err := tableStatus(c, table)
		if err != nil {
			return err
		}
		w.observe()
		paused := status.State == adminapi.TablePaused && !status.Rebuilding
		if w.t.exempt(checks.ExemptTableWithoutOffsets, paused && positionLost(table.current.Metadata)) {
			w.t.countIf(rebuildTable(c, table) == nil, "table rebuilt after a pause")
		}
		if paused && w.pausesForRollback(table) {
			w.t.countIf(rebuildTable(c, table) == nil, "table rebuilt after a rollback")
		}
		if table.latestHead().lacksColumns {
			return fmt.Errorf("it is %s after a rollback to before a rebuild, want a pause", status.State)
		}
		if status.State != adminapi.TableActive || status.Rebuilding || status.Lag > 0 {
			return fmt.Errorf("it is %s with a lag of %d (rebuilding: %t): %s", status.State, status.Lag, status.Rebuilding, status.Reason)
		}
		// The log is read after the snapshots, so it has all of their records.
		heads := append([]*tableSnapshot{{}}, table.heads...)
		heads = slices.DeleteFunc(heads, func(s *tableSnapshot) bool { return s.lacksColumns })
		for _, l := range table.topic.logs[:table.topic.partitions] {
			if err := w.comparePartition(c, l, heads); err != nil {
				return err
			}
		}
		if err := differs("the rows in its status", status.Rows, int64(len(heads[len(heads)-1].rows))); err != nil {
			return err
		}
		if table == w.upserts && w.bodies != nil && status.MetadataLocation == table.current.MetadataLocation {
			if err := checkErrorCount(status, table.latestHead()); err != nil {
				return err
			}
		}
		return w.checkLoad(c, table)
	})
}

// pausesForRollback reports whether a table is at a user's rollback from which it may be unable to continue.
func (w *icebergTables) pausesForRollback(table *icebergTable) bool {
	var last tablePosition
	m, head := table.current.Metadata, table.latestHead()
	if m == nil || json.Unmarshal([]byte(m.Properties[offsetsProperty]), &last) != nil {
		return false
	}
	losesTombstones := table == w.upserts && w.plan.CompactUpserts
	return last.Snapshot != head.position.Snapshot && (head.lacksColumns || losesTombstones)
}

// positionLost reports whether a user has removed both proofs of a table's offsets, so that it may pause.
func positionLost(m *iceberg.Metadata) bool {
	var last tablePosition
	if m == nil || json.Unmarshal([]byte(m.Properties[offsetsProperty]), &last) != nil || last.Snapshot == 0 {
		return false
	}
	return all(m.Ancestors(m.CurrentSnapshotID), func(s iceberg.Snapshot) bool {
		return s.Summary[offsetsProperty] == "" && s.ParentID != last.Snapshot
	})
}

// checkLoad checks that the built-in catalog serves the version that was compared.
func (w *icebergTables) checkLoad(c *client.Client, table *icebergTable) error {
	if w.plan.External {
		return nil
	}
	loaded, err := adminapi.CallTableLoad.Invoke(adminTransport(c, c.Any()), &adminapi.TableRequest{Topic: table.id.Name})
	if err != nil {
		return err
	}
	w.observe()
	return differs("the metadata file", loaded.Location, table.current.MetadataLocation)
}

// verify checks that the brokers' own comparison finds no difference in a correct table.
func (w *icebergTables) verify(c *client.Client, table *icebergTable) error {
	q := &adminapi.TableVerifyRequest{Token: w.t.token(), Topic: table.id.Name}
	plan, err := runJob(c, adminapi.CallTableVerifyPlan, q, func(r *adminapi.TableVerifyResponse) bool { return r.Running })
	if err != nil {
		return err
	}
	if err := c.Refresh(q.Topic); err != nil {
		return err
	}
	for _, r := range plan.Ranges {
		q.Token, q.Identity, q.Ranges = w.t.token(), plan.Identity, []adminapi.TableRange{r}
		for len(q.Ranges) > 0 {
			page, err := adminapi.CallTableVerifyPage.Invoke(adminTransport(c, c.Leader(q.Topic, r.Partition)), q)
			if err != nil {
				return err
			}
			if !page.Running {
				plan.Add(page.TableComparison)
				q.Token, q.Ranges = w.t.token(), page.Ranges
			}
		}
	}
	complete := q.Topic == eventsTopic || table == w.upserts
	if plan.Differences() > 0 || (complete && plan.Matched != plan.Rows) {
		return violation("verify reports %+v, want only matches", plan.TableComparison)
	}
	return nil
}

// comparePartition checks that each snapshot has the committed records below its offset (I1), and that the last has all.
func (w *icebergTables) comparePartition(c *client.Client, l *partitionLog, heads []*tableSnapshot) error {
	log, err := readContents(c, l.name())
	if err != nil {
		return err
	}
	x, head := newExpectedRows(w.t, l, &log), heads[len(heads)-1]
	check, reached := x.check, reachedTableRows
	if l.topic.plan.Name == upsertsTopic {
		check, reached = x.checkUpserts, reachedUpsertRows
	}
	for _, s := range heads {
		if err := check(s); err != nil {
			return cmp.Or(checks.Of(err), checks.I1).Wrap(violation("snapshot %d, partition %d: %v", s.SequenceNumber, l.index, err))
		}
	}
	if next := head.position.next(x.partition); max(next, log.start) != log.stable {
		return fmt.Errorf("partition %d is at offset %d, want %d", l.index, next, log.stable)
	}
	if len(x.required) > 0 {
		w.t.world.Reach(reached)
	}
	if x.carried > 0 {
		w.t.world.Reach(reachedCarriedValue)
	}
	if len(head.gaps) > 0 {
		w.t.world.Reach("(iceberg) gap recorded")
	}
	return nil
}

// expectedRows is what a partition's log says about its rows.
type expectedRows struct {
	t         *trial
	topic     *topicState
	partition int64
	log       *contents
	// compacted permits rows whose records are gone.
	compacted bool
	// rows has the committed records by offset. Those in required must be in the table.
	rows     map[int64]*tableRow
	required []client.Fetched
	// carried counts the compared rows that have a value in place of a placeholder.
	carried int
}

func newExpectedRows(t *trial, l *partitionLog, log *contents) *expectedRows {
	x := &expectedRows{
		t: t, topic: l.topic, partition: int64(l.index), log: log, compacted: l.topic.plan.compacts(),
		rows: map[int64]*tableRow{}, required: log.committed,
	}
	if x.compacted {
		x.required = latestByKey(log.committed)
	}
	for _, r := range log.committed {
		x.rows[r.Offset] = new(expectedRow(l.name(), r))
	}
	return x
}

func (x *expectedRows) check(s *tableSnapshot) error {
	end := min(s.position.next(x.partition), x.log.stable)
	for _, got := range s.between(x.partition, 0, end) {
		removable := x.compacted || got.offset < x.log.start
		switch want := x.rows[got.offset]; {
		case x.t.exempt(checks.ExemptRowWithoutRecord, want == nil && removable):
		case want == nil:
			return fmt.Errorf("offset %d has the row %v, but no committed record", got.offset, got)
		case *got != *want:
			return fmt.Errorf("offset %d has the row %v, want %v", got.offset, got, want)
		}
	}
	for _, r := range x.required {
		if r.Offset < end && len(s.between(x.partition, r.Offset, r.Offset+1)) == 0 {
			return fmt.Errorf("the committed record at offset %d has no row", r.Offset)
		}
	}
	// The leader that wrote the rows may have compacted further than the one that was read, but not unnoticed.
	for _, r := range x.log.committed {
		lacksRow := r.Offset < end && len(s.between(x.partition, r.Offset, r.Offset+1)) == 0
		if lacksRow && !s.inGap(x.partition, r.Offset) {
			return checks.I7.Errorf("the superseded record at offset %d has neither a row nor a recorded gap", r.Offset)
		}
	}
	return nil
}

// recreate checks that a table outlasts its topic, and takes records of a new topic of that name only after a rebuild (I6).
func (w *icebergTables) recreate(c *client.Client, table *icebergTable, batches int) bool {
	if len(table.heads) == 0 {
		return true
	}
	before := table.heads[len(table.heads)-1]
	if !w.await(c, table, "recreating its topic", func() error { return w.replaceTopic(c, table) }) {
		return false
	}
	w.events.produce(c, batches)
	if !w.await(c, table, "enabling it", func() error { return w.enable(c, table) }) {
		return false
	}
	if !w.await(c, table, "pausing for another topic", func() error {
		status, err := tableStatus(c, table)
		w.observe()
		if got := table.heads[len(table.heads)-1].rows; !slices.EqualFunc(got, before.rows, func(a, b *tableRow) bool { return *a == *b }) {
			return checks.I6.Wrap(violation("another topic of the same name has changed it: got %d rows, want %d", len(got), len(before.rows)))
		}
		return cmp.Or(err, differs("the state", status.State, adminapi.TablePaused))
	}) {
		return false
	}
	paused := table.current.Metadata.LastSequenceNumber
	if !w.await(c, table, "requesting a rebuild", func() error { return rebuildTable(c, table) }) {
		return false
	}
	w.t.world.Reach("(iceberg) topic recreated")
	table.heads = slices.DeleteFunc(table.heads, func(s *tableSnapshot) bool { return s.SequenceNumber <= paused })
	return w.awaitTable(c, table)
}

// replaceTopic takes one step towards a new topic with the table's name, and returns nil once it exists.
func (w *icebergTables) replaceTopic(c *client.Client, table *icebergTable) error {
	id, err := c.TopicID(c.Any(), table.id.Name)
	switch {
	case err != nil:
		return err
	case slices.Contains(table.topicIDs, id):
		q := &wire.DeleteTopicsRequest{TimeoutMs: 4000, Topics: []wire.DeleteTopicsRequestDeleteTopicState{{TopicId: id}}}
		_, err = c.Do(c.Any(), q)
	case id.IsZero():
		c.SetReplicas(table.topic.plan.Replicas)
		err = c.CreateTopic(table.id.Name, eventPartitions)
	default:
		if err = c.Refresh(table.id.Name); err == nil {
			table.topicIDs = append(table.topicIDs, id)
		}
		return err
	}
	return cmp.Or(err, errors.New("the new topic does not exist yet"))
}

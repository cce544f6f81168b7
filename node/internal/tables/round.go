package tables

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/internal/base/level"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/tables/commit"
)

const (
	// idleIntervals is the number of commit intervals between two loads of an idle table in the built-in catalog.
	idleIntervals = 10
	// Workers and maintenance each get a quarter of the commit interval, within these limits.
	minWork, maxWork = time.Second, 15 * time.Second
	// minMaintenanceSteps gives each job of Table.Maintain a turn, however slow the bucket is.
	minMaintenanceSteps = 5
)

// round is one attempt to bring a table up to date.
type round struct {
	*committer
	topic    *catalog.Topic
	settings config.Table
	state    *commit.State
	// openedHead is the snapshot with which the round began.
	openedHead int64
	// deletion is nil unless the topic was deleted before the round began.
	deletion *catalog.DeletedTopic
	surveyed []partitionSurvey
	// files are those of an upsert table, before the round's commit.
	files map[int32]commit.PartitionFiles
	// chosen is nil for an upsert table.
	chosen *commit.Partitioning
	// committed means that the round has added a snapshot, and more that the next can continue at once.
	committed, more bool
	// incomplete is why a partition was left out. The others are committed regardless.
	incomplete error
	// sourceError is that of checkSource. It stops no commit, and the check is repeated in the next round.
	sourceError error
}

func (r *round) run() error {
	if err := r.forgetCompletion(); err != nil {
		return err
	}
	owner, err := r.owner.confirm(r.settings.CommitInterval)
	if err != nil {
		return err
	}
	if owner != r.ownerID {
		r.ownerID = owner
		r.table = commit.New(r.env, r.identifier(r.name), commit.Source{Owner: owner, TopicID: r.topicID.String()})
	} else if r.idle() {
		return nil
	}
	r.skipUntil = 0
	if err := r.open(); err != nil {
		return err
	}
	r.openedHead = r.state.Metadata.CurrentSnapshotID
	unheld := resumesUnheld(r.broker.Store.Catalog(), r.topic, r.state)
	// A rebuild or a rollback takes the offsets back, and the conversion may fail for long.
	if !unheld || r.state.RolledBack {
		r.incomplete = r.recordOffsets()
	}
	if r.incomplete != nil && r.settings.Upsert {
		return r.incomplete // compaction may not be waiting for its tombstones
	}
	surveyed := &tableSurvey{topic: r.topic, position: r.state.Position, withExpired: unheld}
	r.survey(surveyTimeout, surveyed)
	r.surveyed = surveyed.partitions
	if err := r.checkDivergence(surveyed.partitions); err != nil {
		return err
	}
	if err := r.checkAliases(); err != nil {
		return err
	}
	if err := r.prepareUpserts(); err != nil {
		return err
	}
	if unheld {
		if err := r.resume(); err != nil {
			return err
		}
	}
	if err := r.choosePartitioning(); err != nil {
		return err
	}
	if err := r.append(r.convert(surveyed.partitions)); err != nil {
		return err
	}
	if r.committed {
		r.incomplete = cmp.Or(r.incomplete, r.recordOffsets())
	}
	if finished := r.maintain(); finished && r.backend.Catalog == nil {
		r.skipUntil = r.now().Add(idleIntervals * r.settings.CommitInterval)
	} else if finished && r.progress.status.Snapshots == 0 { // its rounds are more frequent than the interval
		r.skipUntil = r.now().Add(r.settings.CommitInterval)
	}
	return cmp.Or(r.incomplete, r.sourceError)
}

// idle reports whether loading the table can be skipped. Users can change a table in an external catalog at any time.
func (r *round) idle() bool {
	changed := r.backend.Catalog == nil && pointerOf(r.broker.Store.Catalog(), r.name).Location != r.progress.status.MetadataLocation
	if changed || r.checkedWarnings == nil || r.now() >= r.skipUntil || !r.progress.position.Accepts(r.mode()) {
		return false
	}
	surveyed := &tableSurvey{topic: r.topic, position: *r.progress.position}
	r.survey(surveyTimeout, surveyed)
	return !slices.ContainsFunc(surveyed.partitions, func(p partitionSurvey) bool { return p.Offset != p.StableEnd })
}

func (r *round) partitioning() string {
	if r.settings.Upsert {
		return iceberg.Identity
	}
	if r.settings.Hourly {
		return iceberg.Hour
	}
	return iceberg.Day
}

func (r *round) workTime() time.Duration {
	return min(max(r.settings.CommitInterval/4, minWork), maxWork)
}

// open loads the table, after rebuilding or creating it if necessary.
func (r *round) open() error {
	if err := r.rebuildIfRequested(); err != nil {
		return err
	}
	err := r.load()
	if errors.Is(err, iceberg.ErrNotFound) {
		if err := r.create(false); err != nil {
			return err
		}
		err = r.load()
	}
	if err != nil {
		return err
	}
	if _, err := tabledata.NewConverter(layoutOf(r.state.Metadata), tabledata.Options{}); err != nil {
		return pausef(tableAltered, "%v", err)
	}
	return nil
}

func (r *round) create(oldRules bool) error {
	if err := r.admitTable(); err != nil {
		return err
	}
	properties := map[string]string{}
	if !oldRules {
		properties[rulesProperty] = fmt.Sprint(int(level.Nine))
	}
	if err := r.table.Create(tabledata.BaseSchema(), r.partitioning(), properties); err != nil && !errors.Is(err, iceberg.ErrExists) {
		return fmt.Errorf("create the table: %w", err)
	}
	return nil
}

func (r *round) load() (err error) {
	if r.state, err = r.table.Load(); err != nil {
		return err
	}
	last := r.progress.position
	sameTable := last != nil && r.progress.identity == identityOf(r.state)
	if !sameTable || !slices.Equal(last.Offsets, r.state.Position.Offsets) {
		r.checkedWarnings = nil
	}
	// The warnings come first, so that a client which has waited for the offsets sees them.
	if r.sourceError == nil {
		r.sourceError = r.checkSource()
	}
	r.progress.position, r.progress.identity = new(r.state.Position), identityOf(r.state)
	r.oldRules = hasOldRules(r.state.Metadata)
	describeTable(&r.progress.status, r.state)
	r.progress.status.NotChecked = r.uncheckedWarnings()
	r.publish()
	return nil
}

// convert calls the leaders that have new records.
func (r *round) convert(partitions []partitionSurvey) []convertResponse {
	cursors := map[int32][]cursor{}
	for _, p := range partitions {
		if p.Error != "" && r.incomplete == nil {
			r.incomplete = fmt.Errorf("partition %d: %s", p.Partition, p.Error)
		}
		if p.Offset < p.StableEnd {
			cursors[p.Leader] = append(cursors[p.Leader], cursor{p.Partition, r.state.Position.Of(p.Partition)})
		}
	}
	leaders := slices.Sorted(maps.Keys(cursors))
	responses, failures := make([]convertResponse, len(leaders)), make([]error, len(leaders))
	stopped := r.tasks.Tasks().Each("tables.convert", len(leaders), parallelCalls, func(i int) error {
		responses[i] = r.convertOn(leaders[i], &convertRequest{
			Topic: r.topicID, Cursors: cursors[leaders[i]], Name: r.name,
			URL: r.backend.URL, Owner: r.ownerID, Prefix: r.state.DataPrefix(),
			Layout: r.layout(), Raw: r.settings.Raw, Plain: r.settings.Plain,
			Partitioning: r.partitioning(), Spec: r.tupleSpec(), Upsert: r.upsertRequest(cursors[leaders[i]]), Duration: r.workTime(),
			CompactionGaps: !r.settings.Upsert,
		})
		failures[i] = responses[i].Err()
		return nil
	})
	r.incomplete = cmp.Or(cmp.Or(failures...), r.incomplete, stopped)
	return responses
}

// append commits what the workers have written, and the columns that they need to continue.
func (r *round) append(responses []convertResponse) error {
	change := commit.Change{Partitioning: r.partitioning(), Chosen: r.chosen}
	var needs []tabledata.Need
	var more bool
	for _, response := range responses {
		r.table.Discard(r.state, response.Abandoned)
		change.Batches = append(change.Batches, response.Batches...)
		change.Add(response.RowCounts)
		change.KeyFormats = append(change.KeyFormats, response.KeyFormats...)
		needs = append(needs, response.Needs...)
		more = more || response.More
	}
	if len(needs) > 0 {
		r.incomplete = cmp.Or(r.evolve(&change, needs), r.incomplete)
	}
	if len(change.Batches)+len(change.KeyFormats) == 0 && change.Schema == nil {
		return nil
	}
	r.setMode(&change)
	if err := r.table.Append(r.state, change); err != nil {
		return fmt.Errorf("commit to the table: %w", err)
	}
	r.committed, r.more = true, more || change.Schema != nil || len(change.KeyFormats) > 0
	r.progress.commits++
	r.logGaps(change.Batches)
	before := layoutOf(r.state.Metadata)
	if err := r.load(); err != nil {
		return err
	}
	if change.Schema != nil {
		r.logSplitColumns(before)
	}
	// A table must not count as complete until the next round, if this commit has made it stale.
	return r.checkRowsFollowSource(r.topic, r.state.Position)
}

func (r *round) logSplitColumns(before tabledata.Layout) {
	// The round has checked the property, and the next one reports it if it is corrupt.
	old, _ := before.SplitColumns()
	now, _ := layoutOf(r.state.Metadata).SplitColumns()
	for _, c := range now {
		if !slices.Contains(old, c) {
			r.broker.Host.Log.Warn("a field has changed its type, and its table has a new column", "topic", r.name, "column", c.Name, "beside", c.Beside)
		}
	}
}

func (r *round) evolve(change *commit.Change, needs []tabledata.Need) error {
	options, err := r.rowOptions(r.name, false)
	if err != nil {
		return err
	}
	subjects, err := subjectsOf(r.state.Metadata)
	if err != nil {
		return pausef(tableAltered, "%v", err)
	}
	layout, evolved := r.layout(), false
	for i, need := range needs {
		if slices.Contains(needs[:i], need) {
			continue
		}
		r.compute("tables.evolve", len(layout.Columns), func() {
			var schema tabledata.Registered
			if schema, err = options.SchemaFor(need); err == nil {
				var changed bool
				layout, changed, err = layout.Evolve(schema, need)
				if changed {
					evolved = true
					subjects.add(schema)
				} else if schema.Private {
					err = nil // it may name a field
				}
			}
		})
	}
	// A schema that conflicts with one before it gives error rows in the next round.
	if !evolved {
		return errors.Join(&needs[len(needs)-1], err)
	}
	change.Schema, change.Properties = &layout.Schema, layout.Properties()
	change.Properties[subjectsProperty] = subjects.String()
	return nil
}

func (r *round) logGaps(batches []commit.Batch) {
	var missing int64
	for _, b := range batches {
		for _, covered := range b.Ranges {
			for _, gap := range covered.Gaps {
				missing += gap.Offsets()
			}
		}
	}
	if missing > 0 {
		r.broker.Host.Log.Warn("records were deleted before they reached their table", "topic", r.name, "offsets", missing)
	}
}

// confirmRetention reports whether the retentions with which the round began are still those of the table.
func (r *round) confirmRetention() bool {
	policy, err := r.broker.Store.Policies.Confirm()
	if err != nil {
		return false
	}
	t, allowed := policy.Topic(r.topic.ID)
	if !allowed || !config.TableEnabled(t.Configs) {
		return false
	}
	current := config.TableOf(t.Configs)
	return current.SnapshotRetention == r.settings.SnapshotRetention && current.RowRetention == r.settings.RowRetention
}

// maintain reports whether nothing is left to do. Its failures do not stop commits.
func (r *round) maintain() (finished bool) {
	jobs := commit.Maintenance{Merge: r.settings.Merge, MergeMemory: r.slotBytes, Retention: r.settings.SnapshotRetention, Grace: r.grace()}
	if r.settings.RowRetention >= 0 {
		jobs.RowRetention = &r.settings.RowRetention
	}
	jobs.Confirm = r.confirmRetention
	if _, allowed := r.broker.Store.Policies.Local().Topic(r.topic.ID); !allowed {
		jobs.Retention, jobs.RowRetention = -1, nil
	}
	until := r.now().Add(r.workTime())
	for step := 0; !r.stopped() && (step < minMaintenanceSteps || r.now() < until); step++ {
		if r.state.RolledBack && r.state.Metadata.CurrentSnapshotID != r.openedHead {
			break // a merge would hide the rollback from the next round
		}
		r.slots.Acquire()
		work, err := r.table.Maintain(r.state, jobs)
		r.slots.Release()
		r.progress.maintenance = cmp.Or(r.table.Damage(), err)
		if work.ExpiredEarly && r.shortenedRetention != jobs.Retention {
			r.shortenedRetention = jobs.Retention
			r.broker.Host.Log.Warn("a table has too many snapshots; the oldest expire early", "topic", r.name, "retention", jobs.Retention)
		}
		if !work.More {
			return err == nil
		}
		if err := r.load(); err != nil {
			r.progress.maintenance = err
			break
		}
	}
	return false
}

package backup

import (
	"cmp"
	"errors"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/node/internal/tiering"
	"millrace/partition"
)

const tieredConfig = "remote.storage.enable"

// apply makes the changes of a restore.
func (r *restoration) apply(owners []buckets.Owner) error {
	for _, t := range r.m.Topics {
		t.target = t.ID
	}
	// A single topic gets a new id, since the original may still exist here, and owns the objects under the old one.
	if r.hidden != nil {
		r.m.Topics[0].target = r.hidden.ID
	} else if r.q.Topic != "" {
		r.m.Topics[0].target = r.broker.Topics.NewID()
	}
	if err := r.retry(r.reserveSchemaIDs); err != nil {
		return err
	}
	if err := r.retry(r.record); err != nil {
		return err
	}
	for i, owner := range owners {
		if err := r.retry(func() error { return r.buckets.All[i].TakeOver(owner) }); err != nil {
			return err
		}
	}
	if r.q.Topic == "" {
		for some := range slices.Chunk(r.settings, 1000) {
			if err := r.retry(func() error { return r.broker.Change(catalog.RestoreRecords{Records: some}) }); err != nil {
				return err
			}
		}
	}
	if err := r.tasks.Each("backup.topic", len(r.m.Topics), parallel, func(i int) error {
		return r.retry(func() error { return r.create(r.m.Topics[i], &r.report.Topics[i]) })
	}); err != nil {
		return err
	}
	if err := r.eachPartition(r.m.Topics, r.load); err != nil {
		return err
	}
	err := r.retry(r.end)
	r.broker.AwaitApplied(r.broker.Store.Catalog().Index, r.broker.Host.Clock.Now().Add(core.ApplyTimeout))
	if err == nil {
		r.skipAssignedIDs()
	}
	return err
}

// document returns the key of the restoreState in the cluster metadata.
func (r *restoration) document() string {
	if r.q.Topic == "" {
		return buckets.RestoreDocument
	}
	return catalog.TopicRestore + r.m.Topics[0].target.String()
}

// record stores the state, unless another restore or a client has come first while this one was planned.
func (r *restoration) record() error {
	image, err := r.broker.Latest()
	if err != nil {
		return err
	}
	state, other := r.state(), restoreState{}
	version := image.Document(r.document(), &other)
	if !state.continues(other) {
		return buckets.Refusef("another restore has begun: `%s`", other.Options)
	}
	if version == 0 && r.earlier != nil {
		return errRestoreEnded
	}
	if version == 0 && r.q.Topic == "" {
		if err := checkEmpty(image); err != nil {
			return buckets.Refusal(err.Error())
		}
	}
	return r.broker.Change(catalog.NewDocument(r.document(), version, state))
}

const errRestoreEnded = buckets.Refusal("another command has finished or discarded it meanwhile: see `millrace topic list`")

// create creates a hidden topic, unless an earlier attempt has.
func (r *restoration) create(t *storedTopic, report *TopicReport) error {
	b, image := r.broker, r.broker.Store.Catalog()
	if have, ok := image.StoredTopic(t.target); ok {
		if n := int32(len(have.Partitions)); n < t.Partitions {
			r.warn("%s has gained partitions since the restore began, which are left out", t.Name)
			t.Partitions, report.Partitions = n, report.Partitions[:n]
		}
		return nil
	}
	c := catalog.CreateTopic{ID: t.target, Name: t.Name, Partitions: t.Partitions, Configs: r.configsOf(image, t)}
	c.Replication = min(t.Replication, int16(max(image.Brokers.Len(), len(b.Config.Peers))))
	c.Grows = t.Grows || c.Replication < t.Replication
	err := b.Change(catalog.BeginImport{Topic: c, Import: catalog.Import{Kind: catalog.Restored}})
	if !errors.Is(err, wire.ErrTopicAlreadyExists) {
		return err
	}
	if r.q.Topic != "" {
		_ = b.Change(r.deleteDocument(b.Store.Catalog())) // it has no effect without its topic
	}
	return buckets.Refusef("the name %s was taken meanwhile: %v", t.Name, err)
}

// configsOf returns the configs that make a topic behave here as it did, whatever this cluster's defaults are.
func (r *restoration) configsOf(image *catalog.Image, t *storedTopic) catalog.Configs {
	var all catalog.Configs // of several with one name, the first counts
	if slices.ContainsFunc(t.plans, func(p *plan) bool { return p.Adopted > 0 }) {
		all = append(all, catalog.Config{Name: tieredConfig, Value: "true"})
	}
	for _, c := range t.Configs {
		if r.buckets.Tier == nil && c.Name == tieredConfig && c.Value == "true" {
			r.warn("this cluster has no %s, so the restored topics are not tiered", config.RemoteURL)
			continue
		}
		all = append(all, c)
	}
	here := tiering.RetentionOf(r.broker.Layers(image).Topic(t.Configs))
	for _, c := range t.Retention {
		if !slices.Contains(here, c) {
			all = append(all, c)
		}
	}
	slices.SortStableFunc(all, func(a, b catalog.Config) int { return cmp.Compare(a.Name, b.Name) })
	return slices.CompactFunc(all, func(a, b catalog.Config) bool { return a.Name == b.Name })
}

func (r *restoration) load(t *storedTopic, index int32) error {
	stored := t.stored(index)
	job := &partitionJob{ID: partition.ID{Topic: t.target, Index: index}, Load: t.plans[index], Stored: storedPartition{End: stored.End}}
	if r.q.Topic == "" { // a single topic comes without the positions of groups
		job.Stored.Queues = stored.Queues
	}
	if t.Name == core.OffsetsTopic {
		job.Limits = r.limits
	}
	return r.retry(func() error {
		if r.broker.Store.Catalog().Importing(t.target) == nil {
			return errRestoreEnded
		}
		result, err := r.await(job, r.partitionCall().ToLeader)
		if err == nil {
			report, loaded := &t.reports[index], result.Report
			report.Start, report.End, report.Bytes, report.Open = loaded.Start, loaded.End, loaded.Bytes, loaded.Open
		}
		return err
	})
}

func (r *restoration) deleteDocument(image *catalog.Image) catalog.SetDocument {
	return catalog.SetDocument{Key: r.document(), Version: image.Document(r.document(), new(restoreState))}
}

// end makes the topics visible.
func (r *restoration) end() error {
	image, err := r.broker.Latest()
	if err != nil {
		return err
	}
	end := catalog.EndRestore{EndImports: r.imports.End(nil)}
	end.Document = r.deleteDocument(image)
	for i, t := range r.m.Topics {
		if _, stored := image.StoredTopic(t.target); !stored {
			return errRestoreEnded
		}
		end.Topics = append(end.Topics, t.target)
		report := &r.report.Topics[i]
		report.RetentionPaused = r.retentionWouldDelete(t)
		if report.RetentionPaused {
			end.PauseRetention = append(end.PauseRetention, t.target)
		}
	}
	if end.Document.Version == 0 { // an attempt whose response was lost has ended it
		return nil
	}
	if !r.q.ReadOnly {
		if err := r.inherit(); err != nil {
			return err
		}
	}
	if t := r.m.topic(catalog.SchemasTopic); t != nil {
		end.SchemasLost = true
		if err := r.broker.Change(catalog.RepairSchemas(t.target, 0, r.assignedIDs)); err != nil { // the repair begins above it
			return err
		}
	}
	if r.q.Topic == "" {
		if err := r.recordTime(image); err != nil {
			return err
		}
	}
	return r.broker.Change(end)
}

// recordTime gives the restored offsets a new retention period. It precedes the end of the restore, so that no
// coordinator loads the offsets without it.
func (r *restoration) recordTime(image *catalog.Image) error {
	version := image.Document(core.RestoreTimeDocument, new(int64))
	now := r.broker.Host.Clock.Wall().UnixMilli()
	return r.broker.Change(catalog.NewDocument(core.RestoreTimeDocument, version, now))
}

// inherit makes the restored backup this cluster's last one, so that the next backup reuses its copies. The other backups
// in the bucket stay until an operator deletes them.
func (r *restoration) inherit() error {
	return r.bucket.UpdateBackups(func(_ *catalog.Image, state *buckets.Backups) error {
		state.Begun = max(state.Begun, r.inventory.highest)
		reusable := r.m.Number > 0 && r.source == r.bucket && !r.entry.deleted
		if !reusable || len(r.losses) > 0 || len(state.Kept) > 0 {
			return nil
		}
		state.Complete, state.Time = r.m.Number, r.m.Time
		state.Kept = []buckets.KeptBackup{{Number: r.m.Number, Time: r.m.Time, Size: r.entry.size}}
		return nil
	})
}

package mirror

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

// promote makes the selected topics writable, and records that this cluster owns them.
func (f *failover) promote() error {
	b, image, here := f.broker, f.broker.Store.Catalog(), f.gather(f.link.Name)
	c, link := f.imports.End(nil), *f.link
	link.FailedOver = slices.Clone(link.FailedOver)
	var limits []committed
	var topics []*catalog.Topic
	for t := range image.StoredTopics { // a deleted topic may be restored
		if !link.copies(image, t.ID) || !f.pattern.MatchString(t.Name) {
			continue
		}
		topics = append(topics, t)
		c.Topics = append(c.Topics, t.ID)
		link.FailedOver = append(link.FailedOver, t.Name)
		status := f.lacking(t, here)
		if t.Name == catalog.SchemasTopic && (status.Lag != 0 || status.State == adminapi.MirrorPaused || !f.result.Confirmed) {
			c.SchemasLost = true
		}
		for _, p := range status.Partitions {
			// It may still be copying again what a truncation has removed.
			if image.Importing(t.ID).MayTruncate && p.Leader >= 0 && p.SourceEnd != p.End {
				limits = append(limits, committed{Topic: t.ID, Partition: p.Partition, Offset: p.End})
			}
		}
	}
	slices.Sort(link.FailedOver)
	link.Attempt = nil
	link.Fences = slices.DeleteFunc(slices.Clone(link.Fences), f.pattern.MatchString) // these fences stay
	if link.Ended = f.request.Topics == ""; link.Ended {
		c.Mirror = link.Name
	}
	c.Document = link.command()
	commands := slices.Concat([]catalog.Command{c}, f.takeOver(image, topics), f.ownTopics(image, topics, here))
	inUse, err := f.limitOffsets(limits)
	if err != nil {
		return err
	}
	for _, id := range inUse { // a failover after a disaster cannot wait for them
		f.missingf("group %q has members here, and keeps an offset beyond the records: reset it, or it skips new ones", id)
	}
	f.reportUndecided(image)
	schemas := f.planSchemas(image, c.SchemasLost)
	commands = append(commands, f.draftReport(image, here, schemas)...)
	if err := f.change(commands...); err != nil {
		return err
	}
	b.Host.Log.Info("a mirror has failed over", "mirror", link.Name, "topics", len(c.Topics))
	f.awaitApplied()
	topics = f.selected(image)
	f.awaitWritable(topics, here)
	f.correctEnds(topics, here)
	if f.result.Confirmed && !f.result.Fenced {
		if ends, err := f.sample(image); err == nil {
			f.ends = ends
		}
	}
	f.ownSchemas(schemas)
	f.describePromoted(topics, here)
	f.saveReport(f.stored(), f.reportKey())
	return nil
}

// describePromoted completes the result.
func (f *failover) describePromoted(topics []*catalog.Topic, here gathered) {
	for _, t := range topics {
		status := f.lacking(t, here)
		status.State = adminapi.MirrorFailedOver
		f.result.Topics = append(f.result.Topics, status)
	}
	if f.result.GroupsAt.IsZero() {
		f.result.GroupsAt, f.result.GroupsInUse = here.synced.GroupsAt, slices.Clone(here.synced.InUse)
	}
	f.describeRest(topics, here)
}

func (f *failover) ownTopics(image *catalog.Image, topics []*catalog.Topic, here gathered) (commands []catalog.Command) {
	for _, t := range topics {
		x, c := image.Importing(t.ID), cutoverOf(image, t.ID)
		c.MirrorCutover = adminapi.MirrorCutover{Source: x.Source}
		c.Planned = f.request.Planned
		for _, p := range here.topic(t).Partitions {
			if p.Leader < 0 {
				p.End, p.LastStable = -1, -1
			}
			c.Ends, c.Stable = append(c.Ends, p.End), append(c.Stable, p.LastStable)
		}
		c.Fetched = c.Ends
		if c.ReplacedBefore == untilFailover {
			c.ReplacedBefore = image.Index + 1
		}
		owner := catalog.Ownership{Cluster: image.ClusterID, Since: f.wall(), Failovers: x.Owner.Failovers + 1}
		commands = append(commands, catalog.SetOwner{Topic: t.ID, Owner: owner}, c.command())
	}
	return commands
}

// correctEnds accounts for the batches that were copied while the failover took effect. They have epochs below the new base.
func (f *failover) correctEnds(topics []*catalog.Topic, here gathered) {
	logs, image := f.inspect(topics, ""), f.broker.Store.Catalog()
	var change catalog.Atomic
	for _, t := range topics {
		c := cutoverOf(image, t.ID)
		for index := range int32(len(c.Ends)) {
			id := partition.ID{Topic: t.ID, Index: index}
			_, placed, ok := image.Partition(catalog.PartitionID{Topic: t.ID, Index: index})
			log := logs[id]
			if !ok || log == nil || log.Import.Active {
				continue
			}
			c.Ends[index] = log.End
			if i := slices.IndexFunc(log.Epochs, func(e partition.EpochStart) bool { return e.Epoch >= placed.Base }); i >= 0 {
				c.Ends[index] = log.Epochs[i].Start
			}
			if p := here.partitions[id]; p != nil && p.LastStable == p.End && log.End == c.Ends[index] { // nothing was aborted
				p.End, p.LastStable = log.End, log.End
			}
		}
		if !slices.Equal(c.Ends, c.Fetched) {
			c.Fetched = c.Ends
			change.Commands = append(change.Commands, c.command())
		}
	}
	if len(change.Commands) > 0 && f.broker.Change(change) != nil {
		f.notef("the exact ends were not recorded: `millrace mirror fetch-late` may fetch records that are here already")
	}
}

// takeOver returns the commands after which this cluster owns the ACLs and settings that move with some topics.
func (f *failover) takeOver(image *catalog.Image, topics []*catalog.Topic) []catalog.Command {
	record, acls := f.link.takeover(image), copiedACLs(image, f.link.Name)
	for _, t := range topics {
		record.Topics = append(record.Topics, takenTopic{t.Name, t.ID, image.Importing(t.ID).Source})
	}
	partial := f.request.Topics != "" || f.request.Groups != ""
	if partial {
		acls = movingACLs(acls, slices.Sorted(slices.Values(namesOf(topics))), source.SortedIDs(f.groups))
	}
	var c catalog.SetACLs
	for _, e := range acls {
		c.Remove, c.Add = append(c.Remove, aclOf(f.link.Name, e).ID), append(c.Add, aclOf("", e))
		record.ACLs = append(record.ACLs, datedACL{e, f.wall()})
	}
	copied, _ := copiedSettings(image, f.link.Name)
	moves := f.queueGroups(image)
	for _, key := range slices.Sorted(maps.Keys(copied)) {
		id, _, _ := parseGroupSettingKey(key)
		if moved, isQueue := moves[id]; isQueue && !moved && partial {
			continue // its configs follow the source until it moves too
		}
		record.Settings[key] = cmp.Or(record.Settings[key], f.wall())
	}
	return []catalog.Command{c, record.command()}
}

// schemaTakeover is what a failover means for the Schema Registry.
type schemaTakeover struct {
	// Taken means that this cluster assigns the ids from now on. With Skips, it leaves out those that the source may
	// have assigned, after a loss or in a registry that it has begun unseen, or can still assign without a fence.
	Taken, Skips, Lost bool
}

// planSchemas needs the metadata before the failover.
func (f *failover) planSchemas(before *catalog.Image, lost bool) schemaTakeover {
	selects, _ := f.link.Selector()
	_, exists := before.Topic(catalog.SchemasTopic)
	mirrored := f.mirrored(before, catalog.SchemasTopic) != nil
	unseen := !exists && selects(catalog.SchemasTopic) && (f.at == nil || f.at.Topic(catalog.SchemasTopic).Err == nil)
	takenOver := f.pattern.MatchString(catalog.SchemasTopic) && (mirrored || unseen)
	if mirrored && !takenOver {
		f.notef("the Schema Registry here is read-only until %s fails over", catalog.SchemasTopic)
	}
	return schemaTakeover{Taken: takenOver, Skips: lost || unseen || !f.result.Fenced, Lost: lost}
}

// ownSchemas records from which id on this cluster assigns them.
func (f *failover) ownSchemas(plan schemaTakeover) {
	const timeout = 5 * time.Second
	if !plan.Taken {
		return
	}
	skips := plan.Skips
	find := f.registry.HighestID
	if skips {
		find = f.registry.SkipIDs
	}
	highest, err := find(timeout)
	for err == nil && highest < f.link.RemovedSchemaID { // records in lost topics carry these ids
		skips = true
		highest, err = f.registry.SkipIDs(timeout)
	}
	f.result.RepairRegistry = plan.Lost && err != nil
	if err == nil && skips {
		f.notef("the source may have schemas that were not copied, so new schema ids begin above %d", highest)
	}
	if err == nil {
		record := takeoverFrom(f.broker.Store.Catalog(), f.link.Source.ClusterID)
		record.SourceIDs, record.SchemasSince = highest, f.wall()
		err = f.broker.Change(record.command())
	}
	if err != nil {
		f.notef("the source's range of schema ids was not recorded: %v", err)
	}
}

// describeRest reports what the lag of the topics does not show.
func (f *failover) describeRest(topics []*catalog.Topic, here gathered) {
	names := namesOf(topics)
	if f.link.options().RetentionMs != 0 {
		f.notef("the topics keep the mirror's retention.ms and retention.bytes")
	}
	for _, t := range topics {
		if gap := f.link.skippedText(here.topic(t)); gap != "" {
			f.missingf("%s", gap)
		}
		if slices.Contains(f.Deleted, t.Name) {
			f.missingf("topic %s was deleted at the source, and may lack its last records", t.Name)
		} else if _, read := f.ends[partition.ID{Topic: t.ID}]; !read && f.result.Confirmed {
			f.missingf("topic %s was created a moment ago, and may lack records", t.Name)
		}
	}
	if !f.request.Planned && !f.dryRun {
		for _, name := range slices.Sorted(maps.Keys(here.synced.Topics)) {
			if f.pattern.MatchString(name) {
				f.missingf("topic %s: %s", name, here.synced.Topics[name])
			}
		}
		f.result.Missing = append(f.result.Missing, here.synced.Problems...)
		for _, note := range here.synced.Notes {
			f.notef("%s", note)
		}
	}
	f.describeQueues(here)
	image := f.broker.Store.Catalog()
	copied := f.link.copiedWriteDenials(image)
	for _, e := range copied {
		if f.request.Topics == "" || covers(e, names) {
			f.result.Notes = append(f.result.Notes, writeDenialText(e))
		}
	}
	for _, a := range image.ACLs.All {
		if !a.Allow && covers(a.Entry, names) && !slices.Contains(copied, a.Entry) {
			f.notef("a deny ACL applies here: %v", a.Entry)
		}
	}
}

// lacking returns the status of a topic, with the source's ends as they were read last.
func (f *failover) lacking(t *catalog.Topic, here gathered) TopicStatus {
	partitions := here.topic(t).Partitions
	for i := range partitions {
		if end, ok := f.ends[partition.ID{Topic: t.ID, Index: int32(i)}]; ok && partitions[i].Leader >= 0 {
			if partitions[i].ReasonCode != codeTruncated { // the end of other records is no measure of the lag
				partitions[i].SourceEnd = end
			}
			if !partitions[i].Matched && !f.request.Planned {
				partitions[i].Paused = true
			}
			if partitions[i].Paused && partitions[i].Reason == "" {
				partitions[i].Reason = "it has not been compared with the source"
			}
		}
	}
	return summarize(t.Name, partitions)
}

// awaitWritable waits a little for the partitions that had a leader to take writes.
func (f *failover) awaitWritable(topics []*catalog.Topic, before gathered) {
	for deadline := f.now().Add(5 * time.Second); f.now() < deadline && f.tasks.Tasks().Sleep(10*time.Millisecond); {
		now := f.gather(f.link.Name)
		if !slices.ContainsFunc(topics, func(t *catalog.Topic) bool {
			return slices.ContainsFunc(now.topic(t).Partitions, func(p PartitionStatus) bool {
				return !p.Writable && before.partitions[partition.ID{Topic: t.ID, Index: p.Partition}] != nil
			})
		}) {
			return
		}
	}
}

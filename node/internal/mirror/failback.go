package mirror

import (
	"fmt"
	"maps"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

// failback plans how existing topics become mirrors.
type failback struct{ *preview }

// plan adds the topics to the link, previews what they will lose, and returns the commands that hand the rest to the source.
func (f *failback) plan(q *adminapi.MirrorDefineRequest) ([]catalog.Command, error) {
	selects := f.selector()
	if err := refuseCycle(f.client, f.image.ClusterID, selects); err != nil {
		return nil, err
	}
	names := f.wanted(f.at)
	if err := f.readHistory(names); err != nil {
		return nil, err
	}
	var topics []*catalog.Topic
	for _, name := range names {
		if t, exists := f.image.Topic(name); exists && f.image.Importing(t.ID) == nil {
			topics, f.link.Failback = append(topics, t), append(f.link.Failback, t.ID)
		}
	}
	for _, t := range topics {
		if !q.Force && f.isNewer(t) {
			return nil, fmt.Errorf("wrong direction: %s has failed over to this cluster, which has the newer history: "+
				"create the mirror on the other cluster, or add --force to discard what was written here", t.Name)
		}
	}
	f.compareTopics(topics)
	if err := f.protectTopics(q.FollowRetention); err != nil {
		return nil, err
	}
	if err := f.addRecords(topics, q.Force); err != nil {
		return nil, err
	}
	f.addOffsets(f.localOffsets(namesOf(topics)), true)
	commands, err := f.returnOwnership(selects)
	if err != nil {
		return nil, err
	}
	return append(commands, f.recordReplaced(topics)...), f.approve(q.Accept, q.DryRun)
}

// protectTopics lets the topics follow the source's retention that have nothing to lose by it, and names the others.
func (f *failback) protectTopics(follow bool) error {
	for some := range slices.Chunk(f.topics, 500) {
		var names []string
		for _, t := range some {
			names = append(names, t.Name)
		}
		configs, err := f.client.Configs(names)
		if err != nil {
			return err
		}
		for _, t := range some {
			there := configs[t.Name]
			here := f.broker.TopicConfig(f.image, t.Topic)
			for _, c := range longerRetention(here, f.adapt(slices.Clone(there.Values))) {
				f.result.Changes = append(f.result.Changes, fmt.Sprintf("topic %s keeps more: %s becomes %s", t.Name, c.Name, c.Value))
			}
			kept := shorterConfigs(here, there.Values, f.link.options().RetentionMs != 0)
			needsProtection := len(kept) > 0 || there.Err != nil || t.mayHaveOlderRecords()
			if follow || !needsProtection {
				f.link.Follows = append(f.link.Follows, t.ID)
				continue
			}
			for _, c := range kept {
				f.notef("topic %s keeps its own %s instead of the source's %s", t.Name, c.Name, c.Value)
			}
			if t.mayHaveOlderRecords() && f.link.options().RetentionMs == 0 {
				f.notef("topic %s keeps the records that the source has deleted, as long as its own retention does", t.Name)
			}
		}
	}
	return nil
}

// localOffsets returns the groups' offsets in some sorted topics that are not mirrored yet.
func (f *failback) localOffsets(topics []string) (all []ownedOffset) {
	t, _ := f.offsetsTopic(false)
	for index := 0; t != nil && index < len(t.Partitions); index++ {
		a, err := f.queryLog(logQuery{ID: partition.ID{Topic: t.ID, Index: int32(index)}, Kind: queryOffsets, Topics: topics})
		if err != nil {
			f.notef("not every group whose offsets are replaced is listed: %v", err)
		}
		for _, o := range a.Offsets {
			all = append(all, ownedOffset{o.Group, group.OwnedOffset{Topic: o.Topic, Partition: o.Partition, Offset: o.Offset}})
		}
	}
	return all
}

// returnOwnership returns the commands after which the source owns the ACLs, settings and topics that it has taken over.
func (f *failback) returnOwnership(selects func(string) bool) ([]catalog.Command, error) {
	f.link.FailbackAt = f.image.Index
	acls, err := f.returnACLs()
	if err != nil {
		return nil, err
	}
	commands := []catalog.Command{acls, f.returnSettings(f.image), f.forgetTakeover(acls.Add)}
	after, _ := catalog.Apply(f.image, f.image.Index+1, catalog.Atomic{Commands: commands})
	if err := f.addSettings(after); err != nil {
		return nil, err
	}
	for _, id := range f.history.Deleted {
		if t, ok := f.image.TopicByID(id); ok && selects(t.Name) && f.image.Importing(id) == nil {
			f.notef("topic %s was deleted at the source after its failover: it is fenced here until you delete it", t.Name)
			commands = append(commands, f.fenceCommand(f.image, t, &adminapi.MirrorFenceRequest{Cluster: f.at.ID}))
		}
	}
	return commands, nil
}

// isNewer reports whether a topic has failed over to this cluster later than to the source.
func (f *failback) isNewer(t *catalog.Topic) bool {
	there := f.at.Topic(t.Name)
	record, recorded := f.history.Topics[t.Name]
	d := direction{
		here:          f.image.ImportOf(t.ID),
		there:         record.Owner,
		neverMirrored: f.millrace && !recorded,
		takenThere:    record.Cutover.Source == t.ID,
		takenHere:     cutoverOf(f.image, t.ID).Source == there.ID,
		higherEpochs:  len(there.Partitions) == 0 || t.Partitions[0].Base > there.Partitions[0].Epoch,
	}
	return d.newerHere()
}

// direction is what both clusters know about the failovers of a topic.
type direction struct {
	here  catalog.Import
	there catalog.Ownership
	// neverMirrored means that the source keeps records of failovers, and has none for the topic.
	neverMirrored bool
	// takenThere means that the source's last failover was from the topic here, and takenHere the reverse.
	takenThere, takenHere bool
	// higherEpochs means that the epoch base here is above the source's leader epoch.
	higherEpochs bool
}

// newerHere reports whether the last failover was to this cluster.
func (d direction) newerHere() bool {
	recorded := d.here.Owner.Since > 0 && d.there.Since > 0
	switch {
	case d.here.Mirror == "" || d.here.Owner.Fenced:
		return false
	case d.neverMirrored || d.there.Fenced:
		return true
	case recorded && d.takenThere && !d.takenHere:
		return false
	case recorded && d.here.Owner.Failovers != d.there.Failovers:
		return d.here.Owner.Failovers > d.there.Failovers
	}
	// Without records on both sides, the epochs remain: each failover raises them above those of its source.
	return d.higherEpochs
}

// returnACLs makes copies of the ACLs that the source has taken over, so that its revocations apply here. If it has no record
// of them, those that it still has are taken.
func (f *failback) returnACLs() (c catalog.SetACLs, _ error) {
	if f.link.SkipACLs {
		return c, nil
	}
	entries, ok, err := f.sourceACLs()
	if source.IsDenied(err) {
		f.notef("the ACLs here stay as they are: %v", err)
		return c, nil
	} else if err != nil || !ok {
		return c, err
	}
	there, taken := access.Of(entries...), access.Of(f.selectACLs(f.history.ACLs)...)
	for id, a := range f.image.ACLs.All {
		returns := taken.Has(a.Entry)
		if len(f.history.ACLs) == 0 {
			returns = there.Has(a.Entry)
		}
		if returns {
			c.Remove = append(c.Remove, id)
			c.Add = append(c.Add, aclOf(f.link.Name, a.Entry))
		}
		switch {
		case there.Has(a.Entry):
		case returns:
			f.result.Changes = append(f.result.Changes, fmt.Sprintf("ACL %v is removed: the source has revoked it since the failover", a.Entry))
		case f.link.Topics == "":
			f.notef("ACL %v exists only here, and stays", a.Entry)
		}
	}
	return c, nil
}

// forgetTakeover removes what returns to the source from the record of an earlier failover to this cluster.
func (f *failback) forgetTakeover(returned []catalog.ACL) catalog.Command {
	t, gone := f.link.takeover(f.image), map[access.Entry]bool{}
	for _, a := range returned {
		gone[a.Entry] = true
	}
	t.Topics = slices.DeleteFunc(t.Topics, func(t takenTopic) bool { return slices.Contains(f.link.Failback, t.ID) })
	t.ACLs = slices.DeleteFunc(t.ACLs, func(a datedACL) bool { return gone[a.Entry] })
	maps.DeleteFunc(t.Settings, func(key string, _ int64) bool {
		id, _, ofGroup := parseGroupSettingKey(key)
		return ofGroup && f.shares.mirrored[id] != nil
	})
	return t.command()
}

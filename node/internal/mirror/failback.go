package mirror

import (
	"fmt"
	"slices"

	"millrace/internal/adminapi"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

// failback plans how existing topics become mirrors.
type failback struct {
	*syncer
	image *catalog.Image
	at    *source.Cluster
	cuts  []adminapi.MirrorCut
}

// plan adds the topics to the link, finds what they will lose, and returns the commands that hand the rest to the source.
func (f *failback) plan(force bool) ([]catalog.Command, error) {
	selects, _ := f.link.Selector()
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
	logs := f.inspect(topics, "")
	for _, t := range topics {
		if !force && f.isNewer(t) {
			return nil, fmt.Errorf("wrong direction: %s has failed over to this cluster, which has the newer history: "+
				"create the mirror on the other cluster, or add --force to discard what was written here", t.Name)
		}
		f.cuts = append(f.cuts, f.cutsOf(t, logs)...)
	}
	if !f.recordsOwners() {
		return nil, nil
	}
	f.link.FailbackAt = f.image.Index
	acls, err := f.returnACLs()
	commands := []catalog.Command{acls, f.returnSettings(f.image), f.forgetTakeover(acls.Add)}
	for _, id := range f.history.Deleted {
		if t, ok := f.image.TopicByID(id); ok && selects(t.Name) && f.image.Importing(id) == nil {
			f.notef("topic %s was deleted at the source after its failover: it is fenced here until you delete it", t.Name)
			commands = append(commands, f.fenceCommand(f.image, t, &adminapi.MirrorFenceRequest{Cluster: f.at.ID}))
		}
	}
	return commands, err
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

func (f *failback) cutsOf(t *catalog.Topic, logs map[partition.ID]*inspected) (cuts []adminapi.MirrorCut) {
	for index := range int32(len(t.Partitions)) {
		cut := adminapi.MirrorCut{Topic: t.Name, Partition: index, Start: -1, End: -1}
		from, err := locate(f.at, t, &catalog.Import{}, index)
		if log := logs[partition.ID{Topic: t.ID, Index: index}]; log != nil && err == nil {
			var d divergence
			d, err = findDivergence(f.client, from, t.ID, &log.outline, true)
			if err == nil {
				cut.Start, cut.End = max(d.common, log.Start), log.End
			}
		}
		if err != nil {
			f.notef("%s:%d: %v", t.Name, index, err)
		}
		if cut.Start < cut.End || cut.End < 0 {
			cuts = append(cuts, cut)
		}
	}
	return cuts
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
			f.notef("ACL %v was revoked at the source since the failover", a.Entry)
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
	return t.command()
}

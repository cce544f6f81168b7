package backup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/buckets"
	"millrace/node/internal/tiering"
	"millrace/partition/remote"
)

// tieredTopic is a topic that has objects in the bucket of tiered storage.
type tieredTopic struct {
	id catalog.ID
	// description is valid unless unreadable is set.
	description tiering.Topic
	unreadable  error
	// listed is the number of partitions according to the published lists. The description may be older.
	listed int32
	// undisputed means that it has a list which no copy of the cluster can have published.
	undisputed bool
}

func (r *restoration) readTiered(tier remote.Reader) ([]tieredTopic, error) {
	claims, err := buckets.ReadHistory(tier)
	if err != nil {
		return nil, err
	}
	r.superseded, r.disputed = claims.Superseded(r.m.Claim), claims.Disputed()
	for _, c := range claims.Abandoned() {
		if c.Number > r.m.Claim.Number {
			r.leaveOut("what cluster %s has uploaded, from which an earlier owner has taken the bucket back", c.Cluster)
		}
	}
	listed, undisputed := map[catalog.ID]int32{}, map[catalog.ID]bool{}
	lists := map[string]int64{}
	if err := remote.Each(tier, buckets.Lists, func(o host.Object) error {
		id := buckets.PartitionOf(o.Name)
		isList := func(c buckets.Claim) bool { return buckets.FirstGeneration(o.Name) == buckets.ListObject(id, c) }
		if strings.HasPrefix(o.Name, buckets.ListPrefix(id)) && !slices.ContainsFunc(r.superseded, isList) && id.Index < maxPartitions {
			lists[o.Name] = o.Size
			listed[id.Topic] = max(listed[id.Topic], id.Index+1)
			undisputed[id.Topic] = undisputed[id.Topic] || !slices.ContainsFunc(r.disputed, isList)
		}
		return nil
	}); err != nil {
		return nil, err
	}
	ids, err := r.findTopics(tier, lists)
	if err != nil {
		return nil, err
	}
	all := make([]tieredTopic, len(ids))
	err = r.tasks.Each("backup.topic", len(ids), parallel, func(i int) (err error) {
		t := &all[i]
		t.id, t.listed, t.undisputed = ids[i], listed[ids[i]], undisputed[ids[i]]
		if t.description, err = tiering.ReadTopic(tier, t.id); remote.Unreadable(err) {
			t.unreadable, err = err, nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return all, r.checkListsListed(all, lists)
}

// maxPartitions keeps the name of a stray object from exhausting the memory.
const maxPartitions = 1 << 20

// addTiered adds the tiered topics and partitions that are newer than the backup, and marks those that may have newer
// uploads. Configs stay as the backup has them, since a later change may be the mistake that the restore undoes.
//
// With deleted it also adds the topic of the request if that was deleted before the backup.
func (r *restoration) addTiered(deleted bool) error {
	if !r.q.AddsNewer() || r.buckets.Tier == nil {
		return nil
	}
	found, err := r.readTiered(r.buckets.Tier.Client)
	if err != nil {
		return err
	}
	if deleted { // of several with one name, the latest keeps it
		slices.SortStableFunc(found, func(a, b tieredTopic) int { return cmp.Compare(b.description.Backup, a.description.Backup) })
	}
	byID, names, schemas := map[catalog.ID]*storedTopic{}, map[string]bool{}, false
	for _, t := range r.m.Topics {
		byID[t.ID], names[t.Name] = t, true
		if enabled, _ := t.Configs.Get(tieredConfig); enabled == "true" {
			t.live = new(t.Topic)
		}
	}
	for _, f := range found {
		live, t := &f.description, byID[f.id]
		current := f.unreadable == nil && !slices.Contains(r.superseded, live.Claim)
		switch {
		case t != nil && !current:
			live = new(t.Topic)
		case t != nil:
		case f.unreadable != nil:
			r.noteUndescribed(&f)
			continue
		case !current && f.listed == 0:
			continue
		case !r.wantsUnsaved(live, deleted):
			continue
		case r.q.Topic == "" && slices.Contains(r.disputed, live.Claim) && !f.undisputed:
			r.lose("the topic %s is left out: it was tiered before `remote claim`, perhaps by a copy of the cluster (--topic restores it)", live.Name)
			continue
		default:
			t = r.addTopic(live, names)
		}
		t.live, t.Partitions = live, max(t.Partitions, live.Partitions, f.listed)
		schemas = schemas || live.Schemas
	}
	if schemas && !names[catalog.SchemasTopic] {
		r.m.Topics = append(r.m.Topics, emptySchemasTopic())
	}
	return nil
}

// wantsUnsaved reports whether to restore a tiered topic that the backup lacks.
func (r *restoration) wantsUnsaved(live *tiering.Topic, deleted bool) bool {
	requested := r.q.Topic == live.Name || r.q.Topic == secondName(live)
	if live.Backup < r.m.Number { // it existed before the backup, which does not have it: it was deleted
		return requested && deleted
	}
	return requested || !live.Purged
}

// secondName is what a topic is called if its name is taken.
func secondName(t *tiering.Topic) string { return fmt.Sprintf("%.200s-%x", t.Name, t.ID[:4]) }

// addTopic adds a topic that the backup lacks, under a name that is not among names.
func (r *restoration) addTopic(live *tiering.Topic, names map[string]bool) *storedTopic {
	t := &storedTopic{Topic: *live}
	if names[t.Name] || r.q.Topic == secondName(live) {
		t.Name = secondName(live)
		r.warn("the topic %s was deleted and created again; the other topic of that name is called %s", live.Name, t.Name)
	}
	if live.Claim.Number == 0 && len(r.superseded) > 0 && (r.q.Topic == "" || r.q.Topic == t.Name) {
		r.lose("several clusters have used the bucket below feature level 7, and it is unknown whose records the topic %s "+
			"has; --backup leaves it out", t.Name)
	}
	names[t.Name] = true
	r.m.Topics = append(r.m.Topics, t)
	return t
}

// noteUndescribed handles the objects of a topic whose name and configs are unknown. They are a loss unless nothing but
// their names suggests that the cluster had such a topic after its backup.
func (r *restoration) noteUndescribed(t *tieredTopic) {
	if r.q.Topic != "" {
		return
	}
	note := r.warn
	if r.m.Number == 0 || t.listed > 0 || !errors.Is(t.unreadable, host.ErrNotExist) {
		note = r.lose
	}
	note("the objects below %s are left out, because their topic is unknown: %v", remote.TopicDir(remote.Topics, t.id), t.unreadable)
}

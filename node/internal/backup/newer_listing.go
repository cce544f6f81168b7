package backup

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"strings"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/buckets"
	"millrace/node/internal/tiering"
	"millrace/partition"
	"millrace/partition/remote"
)

// findTopics returns, sorted, the topics that have tiered objects. It compares their listing with the published lists,
// whose sizes it takes by name.
func (r *restoration) findTopics(tier remote.Reader, lists map[string]int64) (ids []catalog.ID, _ error) {
	found := map[catalog.ID]bool{}
	add := func(name string) {
		id := buckets.PartitionOf(name).Topic
		if !found[id] && strings.HasPrefix(name, remote.TopicDir(remote.Topics, id)) {
			found[id] = true
			ids = append(ids, id)
		}
	}
	if err := remote.Each(tier, remote.Topics, func(o host.Object) error {
		add(o.Name)
		return nil
	}); err != nil {
		return nil, err
	}
	hasTopic := func(list string) bool { return found[buckets.PartitionOf(list).Topic] }
	unmatched := slices.DeleteFunc(slices.Sorted(maps.Keys(lists)), hasTopic)
	var descriptions []string
	for _, list := range unmatched {
		descriptions = append(descriptions, buckets.TopicObject(buckets.PartitionOf(list).Topic))
	}
	existing, err := r.checkUnlisted(remote.Topics, slices.Compact(descriptions))
	if err != nil {
		return nil, err
	}
	for _, name := range existing {
		add(name)
	}
	slices.SortFunc(ids, func(a, b catalog.ID) int { return bytes.Compare(a[:], b[:]) })
	return ids, r.noteVanished(tier, slices.DeleteFunc(unmatched, hasTopic), lists)
}

// noteVanished warns if lists name extents of a topic without any object. That is no proof of a loss: an interrupted
// purge can leave lists too.
func (r *restoration) noteVanished(tier remote.Reader, lists []string, sizes map[string]int64) error {
	hasExtents := make([]bool, len(lists))
	err := r.tasks.Each("backup.topic", len(lists), parallel, func(i int) error {
		var list tiering.PublishedList
		err := tier.GetJSON(lists[i], sizes[lists[i]], &list)
		hasExtents[i] = len(list.Extents) > 0
		if remote.Unreadable(err) {
			return nil
		}
		return err
	})
	if i := slices.Index(hasExtents, true); i >= 0 {
		r.warn("%s names tiered records, but the bucket has no object of its topic", lists[i])
	}
	return err
}

// checkListsListed compares the listing of the lists with the partitions that the topics' descriptions name.
func (r *restoration) checkListsListed(topics []tieredTopic, lists map[string]int64) error {
	var unseen []string
	for _, t := range topics {
		claim := t.description.Claim
		if t.unreadable != nil || claim.Number == 0 || slices.Contains(r.superseded, claim) {
			continue
		}
		for index := range min(t.description.Partitions, int32(maxPartitions-len(unseen))) {
			name := buckets.ListObject(partition.ID{Topic: t.id, Index: index}, claim)
			if _, listed := lists[name]; !listed {
				unseen = append(unseen, name)
			}
		}
	}
	_, err := r.checkUnlisted(buckets.Lists, unseen)
	return err
}

// checkUnlisted counts an incomplete listing as a loss, since it may also omit what no record names.
func (r *restoration) checkUnlisted(prefix string, names []string) (existing []string, err error) {
	existing, err = r.buckets.Tier.CheckUnlisted(prefix, names)
	if errors.Is(err, buckets.ErrIncompleteListing) {
		r.lose("tiered topics or records may be left out: %v", err)
		return existing, nil
	}
	return existing, err
}

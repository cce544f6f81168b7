package catalog

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/base/legacytext"
	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
)

// These documents are the evidence by which brokers tell an obsolete copy of a partition from an orphaned one.
const (
	// lossPrefix, followed by TOPIC-ID/INDEX, exists from level 10 on for a partition that has continued from a log
	// which may lack records. Its value is the result of Image.LastLoss.
	lossPrefix = "recovery/loss/"
	// gapsPrefix, followed by TOPIC-ID/INDEX, lists the offsets that a partition has given up below its end.
	gapsPrefix = "recovery/gaps/"
	// purgedPrefix, followed by a topic's ID, exists from level 10 on for a topic that was purged after a recovery.
	purgedPrefix = "recovery/purged/"
	// purgedCount is the number of those documents.
	purgedCount = "recovery/purged"
)

// maxPurged limits the purges on record. Beyond it, the older half is forgotten. That deletes nothing: a broker that
// has missed those purges sets its copies aside.
const maxPurged = 20_000

func partitionKey(prefix string, id PartitionID) string {
	return prefix + id.Topic.String() + "/" + strconv.Itoa(int(id.Index))
}

// putDocument stores a value, whatever the document's version.
func (i *Image) putDocument(key string, v any) {
	i.Documents = i.Documents.Set(ordered.String(key), &Document{i.Index, NewDocument(key, 0, v).Value})
}

// documentsWith iterates over the documents whose keys have a prefix.
func (i *Image) documentsWith(prefix string) func(func(ordered.String, *Document) bool) {
	all := i.Documents
	return func(yield func(ordered.String, *Document) bool) {
		all.From(ordered.String(prefix), func(key ordered.String, d *Document) bool {
			return strings.HasPrefix(string(key), prefix) && yield(key, d)
		})
	}
}

// LastLoss returns the number of the last reassignment by which a partition may have lost records, or 0. Replicas that
// were created before it may have those records.
func (i *Image) LastLoss(id PartitionID) (number uint64) {
	i.Document(partitionKey(lossPrefix, id), &number)
	for lossy, at := range i.legacyLosses {
		if lossy == id {
			number = max(number, at)
		}
	}
	return number
}

// HasLosses reports whether LastLoss may be other than 0 for any partition.
func (i *Image) HasLosses() bool {
	for range i.documentsWith(lossPrefix) {
		return true
	}
	for range i.legacyLosses {
		return true
	}
	return false
}

// legacyLosses yields the losses below level 10, in ascending order. Only the reasons of recent reassignments show them.
func (i *Image) legacyLosses(yield func(PartitionID, uint64) bool) {
	if i.Level() >= level.Ten {
		return
	}
	for _, r := range i.Reasons.All {
		if !legacytext.MoveMayLoseRecords(r.Text) && !legacytext.IsReclaim(r.Text) {
			continue
		}
		for _, m := range r.Moved {
			if !yield(m.ID, r.Number) {
				return
			}
		}
	}
}

// convertLegacyLosses records the legacyLosses of a cluster that is about to reach level 10.
func (i *Image) convertLegacyLosses() {
	for id, number := range i.legacyLosses {
		if _, _, exists := i.Partition(id); exists {
			i.putDocument(partitionKey(lossPrefix, id), number)
		}
	}
}

func (i *Image) recordLoss(id PartitionID, number uint64) {
	if i.Level() >= level.Ten {
		i.putDocument(partitionKey(lossPrefix, id), number)
	}
}

// Gap is the offsets from Start up to, not including, End.
type Gap struct{ Start, End int64 }

// Gaps returns the offsets below a partition's end that it has given up after an accepted loss.
func (i *Image) Gaps(id PartitionID) (gaps []Gap) {
	i.Document(partitionKey(gapsPrefix, id), &gaps)
	return gaps
}

// RecordGaps returns the command that adds to a partition's Gaps.
func (i *Image) RecordGaps(id PartitionID, added []Gap) SetDocument {
	var gaps []Gap
	key := partitionKey(gapsPrefix, id)
	version := i.Document(key, &gaps)
	for _, g := range added {
		if !slices.Contains(gaps, g) {
			gaps = append(gaps, g)
		}
	}
	return NewDocument(key, version, gaps)
}

// PurgedSinceRecovery reports whether the purge of a topic is on record. In a recovered catalog, the absence of a topic
// does not show that it was purged.
func (i *Image) PurgedSinceRecovery(topic ID) bool {
	return i.HasDocument(purgedPrefix + topic.String())
}

// recordPurge replaces the documents about a topic's partitions by the record of its purge.
func (i *Image) recordPurge(topic ID) {
	if i.Level() < level.Ten {
		return
	}
	for _, prefix := range []string{lossPrefix, gapsPrefix, deferredPrefix} {
		for key := range i.documentsWith(prefix + topic.String() + "/") {
			i.Documents = i.Documents.Delete(key)
		}
	}
	if !i.WasRecovered() {
		return
	}
	count := 0
	i.Document(purgedCount, &count)
	if count >= maxPurged {
		count = i.forgetOlderPurges()
	}
	i.putDocument(purgedPrefix+topic.String(), true)
	i.putDocument(purgedCount, count+1)
}

// forgetOlderPurges deletes the older half of the purges on record, and returns how many remain.
func (i *Image) forgetOlderPurges() int {
	type purge struct {
		key   ordered.String
		index uint64
	}
	var all []purge
	for key, d := range i.documentsWith(purgedPrefix) {
		all = append(all, purge{key, d.Version})
	}
	slices.SortStableFunc(all, func(a, b purge) int { return cmp.Compare(a.index, b.index) })
	for _, p := range all[:len(all)/2] {
		i.Documents = i.Documents.Delete(p.key)
	}
	return len(all) - len(all)/2
}

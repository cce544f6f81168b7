package mirror

import (
	"fmt"
	"slices"

	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

// compareStarts reports the records that the source still has below the log starts here. Without a retention of the
// mirror's own, they were deleted before a failback, and count as missing only if a group has yet to read them.
func (f *failover) compareStarts(here gathered) {
	image, unread := f.broker.Store.Catalog(), map[partition.ID]bool{}
	for _, g := range f.groups {
		for _, o := range g.Offsets {
			if t, ok := image.Topic(o.Topic); ok {
				id := partition.ID{Topic: t.ID, Index: o.Partition}
				if p := here.partitions[id]; p != nil && o.Offset < p.Start {
					unread[id] = true
				}
			}
		}
	}
	concerns := func(t *catalog.Topic, p PartitionStatus) bool {
		return p.Start > 0 && (f.request.Groups == "" || unread[partition.ID{Topic: t.ID, Index: p.Partition}])
	}
	topics := slices.DeleteFunc(f.living(image), func(t *catalog.Topic) bool {
		return !slices.ContainsFunc(here.topic(t).Partitions, func(p PartitionStatus) bool { return concerns(t, p) })
	})
	starts, err := f.listOffsets(image, topics, source.Earliest)
	if err != nil {
		f.missingf("it is unknown whether the source has older records: %v", err)
		return
	}
	for _, t := range topics {
		for _, p := range here.topic(t).Partitions {
			id, report := partition.ID{Topic: t.ID, Index: p.Partition}, f.notef
			if unread[id] || f.link.options().RetentionMs > 0 {
				report = f.missingf
			}
			if concerns(t, p) && starts[id] < p.Start {
				report("%s:%d: offsets %d to %d were deleted here, and are only at the source", t.Name, p.Partition, starts[id], p.Start-1)
			}
		}
	}
}

// skippedText describes the first gap in a topic that the mirror's own retention should have kept whole, or returns "".
func (l *Link) skippedText(t TopicStatus) string {
	for _, p := range t.Partitions {
		if p.Skipped > 0 && l.options().RetentionMs != 0 {
			return fmt.Sprintf("%s:%d: the source has deleted %d offsets before they were copied", t.Topic, p.Partition, p.Skipped)
		}
	}
	return ""
}

package mirror

import (
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
	"millrace/node/internal/share"
	"millrace/partition"
)

// queueLagTimeout limits the delay of a failover for the lag of its share groups.
const queueLagTimeout = time.Second

// keptOffsets returns, by group, the offsets at which groups continue here in place of those at the source.
func keptOffsets(differing []adminapi.MirrorOffset) map[string][]adminapi.MirrorOffset {
	kept := map[string][]adminapi.MirrorOffset{}
	for _, o := range differing {
		if o.Kept {
			kept[o.Group] = append(kept[o.Group], o)
		}
	}
	return kept
}

// backlog counts the offsets from where a group continues to the source's ends.
func (f *failover) backlog(image *catalog.Image, g source.Group, kept []adminapi.MirrorOffset) (sum int64) {
	counted := map[position]bool{}
	add := func(topic string, index int32, offset int64) {
		t, exists := image.Topic(topic)
		if at := (position{g.ID, topic, index}); exists && !counted[at] {
			counted[at] = true
			sum += max(f.ends[partition.ID{Topic: t.ID, Index: index}]-offset, 0)
		}
	}
	for _, o := range kept {
		add(o.Topic, o.Partition, o.Here)
	}
	for _, o := range g.Offsets {
		if !o.Unstable {
			add(o.Topic, o.Partition, o.Offset)
		}
	}
	return sum
}

// limitQueueBacklogs lowers the backlog of each share group to its unfinished records here and those still to be
// copied. That is less than the source's figure if the group has moved, and has finished jobs here since.
func (f *failover) limitQueueBacklogs(image *catalog.Image, here gathered) {
	deadline := f.now().Add(queueLagTimeout)
	for i, g := range f.groups {
		if !g.Share || i >= len(f.result.Groups) {
			continue
		}
		keys, backlog, known := f.queuesOf(image, g, here)
		if !known {
			continue
		}
		positions := f.Service.groups.Leaders().Positions(keys, deadline)
		if slices.ContainsFunc(positions, func(p share.Position) bool { return p.Error != wire.ErrNone || p.Lag < 0 }) {
			continue
		}
		for _, p := range positions {
			backlog += p.Lag
		}
		f.result.Groups[i].Backlog = min(f.result.Groups[i].Backlog, backlog)
	}
}

// queuesOf returns a share group's queues here, and the offsets that they lack. known is false if one has no leader.
func (f *failover) queuesOf(
	image *catalog.Image, g source.Group, here gathered,
) (keys []share.Key, uncopied int64, known bool) {
	for _, o := range g.Offsets {
		t, exists := image.Topic(o.Topic)
		if !exists {
			continue
		}
		id := partition.ID{Topic: t.ID, Index: o.Partition}
		status := here.partitions[id]
		if status == nil {
			return nil, 0, false
		}
		keys = append(keys, share.Key{Group: g.ID, Topic: t.ID, Partition: o.Partition})
		uncopied += max(f.ends[id]-status.End, 0)
	}
	return keys, uncopied, true
}

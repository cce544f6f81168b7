package mirror

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/internal/core"
	"millrace/partition"
)

// repeatedJobs counts the offsets that a share group has finished at the source, and gets again here.
type repeatedJobs struct{ certain, possible int64 }

// repeatsOf judges a queue of which only the start offset was copied. end is the partition's end here. finished is how many
// offsets above the start the source has reported as finished, or negative if that is unknown.
func repeatsOf(start, end, finished int64) repeatedJobs {
	above := max(end-start, 0)
	if finished < 0 {
		return repeatedJobs{possible: above}
	}
	return repeatedJobs{certain: min(finished, above)}
}

func (r repeatedJobs) text(group string) string {
	const cause = "share group %q has only its start offsets here: "
	switch {
	case r.possible > 0:
		return fmt.Sprintf(cause+"up to %d finished jobs may run again", group, r.certain+r.possible)
	case r.certain > 0:
		return fmt.Sprintf(cause+"%d finished jobs will run again", group, r.certain)
	}
	return ""
}

// describeQueues reports the finished jobs that run again and the losses, and takes the jobs that were carried
// out of the groups' backlogs.
func (f *failover) describeQueues(here gathered) {
	image := f.broker.Store.Catalog()
	repeats := map[string]repeatedJobs{}
	add := func(id string, p partition.ID, start, finished int64) {
		end, known := f.ends[p] // without a leader here, the source's end is an upper limit
		if status := here.partitions[p]; status != nil {
			end, known = status.End, true
		}
		if !known {
			name := core.PartitionName(image, catalog.PartitionID{Topic: p.Topic, Index: p.Index})
			f.missingf("share group %q: every finished job from offset %d of %s may run again: without a leader, "+
				"they cannot be counted", id, start, name)
			return
		}
		r := repeatsOf(start, end, finished)
		repeats[id] = repeatedJobs{repeats[id].certain + r.certain, repeats[id].possible + r.possible}
	}
	unread, _ := shareStarts(image, f.link.Name)
	for i, g := range f.groups {
		for _, o := range g.Offsets {
			t, exists := image.Topic(o.Topic)
			if !g.Share || !exists {
				continue
			}
			p := partition.ID{Topic: t.ID, Index: o.Partition}
			key := shareKey(g.ID, group.SourceOffset{TopicID: t.ID, Partition: o.Partition})
			delete(unread, key)
			sourceEnd, read := f.ends[p]
			finished, carried := f.carried[key]
			switch {
			case carried && i < len(f.result.Groups):
				f.result.Groups[i].Backlog = max(f.result.Groups[i].Backlog-finished, 0)
			case read && o.Lag >= 0:
				add(g.ID, p, o.Offset, max(sourceEnd-o.Offset-o.Lag, 0))
			default:
				add(g.ID, p, o.Offset, -1)
			}
		}
	}
	f.limitQueueBacklogs(image, here)
	if !f.request.Planned && !f.dryRun { // the source may not have been read: the last round has copied these start offsets
		f.eachSelectedQueue(image, unread, func(id string, p partition.ID, start int64) { add(id, p, start, -1) })
	}
	for _, id := range slices.Sorted(maps.Keys(repeats)) {
		if text := repeats[id].text(id); text != "" {
			f.missingf("%s", text)
		}
	}
	for _, text := range f.losses {
		f.missingf("%s", text)
	}
}

// eachSelectedQueue visits the entries of a document of start offsets that the failover concerns.
func (f *failover) eachSelectedQueue(image *catalog.Image, starts map[string]int64, visit func(group string, p partition.ID, start int64)) {
	topics := map[string]catalog.ID{}
	for t := range topicsOf(image, f.link.Name) {
		if f.pattern.MatchString(t.Name) && !slices.Contains(f.link.FailedOver, t.Name) {
			topics[t.ID.String()] = t.ID
		}
	}
	for _, key := range slices.Sorted(maps.Keys(starts)) {
		topic, index, id, ok := parseShareKey(key)
		if topicID, selected := topics[topic]; ok && selected {
			visit(id, partition.ID{Topic: topicID, Index: index}, starts[key])
		}
	}
}

// parseShareKey is the inverse of shareKey.
func parseShareKey(key string) (topic string, index int32, group string, ok bool) {
	parts := strings.SplitN(key, " ", 3)
	if len(parts) < 3 {
		return "", 0, "", false
	}
	number, err := strconv.ParseInt(parts[1], 10, 32)
	if err != nil {
		return "", 0, "", false
	}
	group, err = strconv.Unquote(parts[2])
	return parts[0], int32(number), group, err == nil
}

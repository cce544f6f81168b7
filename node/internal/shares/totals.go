package shares

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/internal/share"
)

// waitState is what the leader task publishes of a queue that has waiting or blocked records.
type waitState struct {
	key                share.Key
	delayed, behindKey int64
	keyBytes           int64
	blocked            string
	// atKeyLimit is set if that is what blocked describes.
	atKeyLimit bool
}

func (l *leader) waitState(q *ledQueue) waitState {
	w := waitState{key: q.key, delayed: q.state.Delayed(l.now), behindKey: q.state.BehindKey(l.now), blocked: l.warnIfBlocked(q)}
	w.keyBytes = q.state.KeyBytes()
	if w.blocked != "" {
		hold, _ := q.state.KeyHold(q.at.Log.View().LogStart, l.now)
		w.atKeyLimit = hold == share.HoldLimit || hold == share.HoldMemory
	}
	return w
}

// Totals sums up the queues of a share group in the partitions of a topic that this broker leads.
type Totals struct {
	Group, Topic                    string
	Lag, Locked, Delayed, BehindKey int64
	// Blocked names one of the BlockedPartitions, with the reason. KeyLimit names one in which an ordered group is at its limit of
	// waiting records, and Blocked that one only if there is no other reason.
	BlockedPartitions int
	Blocked, KeyLimit string
	// Oldest and RetentionUsed are the highest of the partitions.
	Oldest        time.Duration
	RetentionUsed float64
	// DelayRetained is the size of the logs from each first unfinished record on whose timestamp stops retention by time.
	DelayRetained int64
	// Removed counts the unfinished records that were removed since this broker started, last at RemovedAt.
	Removed   int64
	RemovedAt time.Time
	// KeyBytes is the memory of the key indexes.
	KeyBytes int64
	// Expiring, GivenUp and Skipped are those of adminapi.Counts.
	Expiring, GivenUp, Skipped int64
	// RecentLetters counts the records given up for the dead letter topic, until none has been for lettersReported.
	RecentLetters int64
}

func (t *Totals) addWaits(w waitState) {
	t.Delayed += w.delayed
	t.BehindKey += w.behindKey
	t.KeyBytes += w.keyBytes
	if w.blocked == "" {
		return
	}
	t.BlockedPartitions++
	reason := fmt.Sprintf("%s-%d: %s", t.Topic, w.key.Partition, w.blocked)
	if !w.atKeyLimit {
		t.Blocked = reason
	} else if t.KeyLimit == "" {
		t.KeyLimit, t.Blocked = reason, cmp.Or(t.Blocked, reason)
	}
}

// Totals returns the totals of all share groups, sorted by group and topic. It includes groups without members, and
// reads the timestamp of each queue's first unfinished record. With delayed delivery it takes a step of an ageSearch.
func (s *Service) Totals() (list []Totals) {
	b := s.broker
	image := b.Store.Catalog()
	index := map[[2]string]int{}
	of := func(group, topic string) *Totals {
		i, seen := index[[2]string{group, topic}]
		if !seen {
			i, index[[2]string{group, topic}] = len(list), len(list)
			list = append(list, Totals{Group: group, Topic: topic})
		}
		return &list[i]
	}
	earlier, searches := *s.ageSearches.Peek(), map[share.Key]ageSearch{}
	for shard := range b.Store.Shards {
		for id, set := range shard.AllQueues() {
			t, known := image.TopicByID(id.Topic)
			at, code := b.Store.Lookup(id.Topic, id.Index)
			if !known || code != wire.ErrNone || at.Shard != shard {
				continue
			}
			for group, q := range set.All {
				sum := of(group, t.Name)
				sum.Lag += q.Lag(at.Log.View().End)
				sum.Locked += q.Locked()
				e := s.exposure(image, t, at.Log, q)
				sum.Oldest, sum.RetentionUsed = max(sum.Oldest, e.age), max(sum.RetentionUsed, e.used)
				sum.DelayRetained += e.retained
				if b.TopicConfig(image, t).DeliverAtTimestamp {
					key := share.Key{Group: group, Topic: id.Topic, Partition: id.Index}
					searches[key] = s.searchAge(earlier[key], at.Log, q)
					sum.Oldest = max(sum.Oldest, ageAt(b.Host.Clock.Wall().UnixMilli(), searches[key].timestamp))
				}
			}
		}
	}
	if len(earlier)+len(searches) > 0 {
		s.ageSearches.Store(&searches) // concurrent calls only repeat a step
	}
	for _, w := range *s.waiting.Load() {
		if t, known := image.TopicByID(w.key.Topic); known {
			of(w.key.Group, t.Name).addWaits(w)
		}
	}
	for _, r := range *s.removed.Load() {
		t, known := image.TopicByID(r.topic)
		if !known {
			continue
		}
		age := b.Host.Clock.Now().Sub(r.at)
		if _, led := index[[2]string{r.group, t.Name}]; led || age < RemovalReported {
			sum := of(r.group, t.Name)
			sum.Removed, sum.RemovedAt = r.records, b.Host.Clock.Wall().Add(-age)
		}
	}
	s.addFailures(of)
	slices.SortFunc(list, func(a, b Totals) int { return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic)) })
	return list
}

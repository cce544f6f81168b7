package shares

import (
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/queue"
)

// RemovalReported is how long the cluster's health mentions a removal of unfinished records.
const RemovalReported = time.Hour

// removal counts the records of a topic that the log start has passed before a share group finished them.
type removal struct {
	group   string
	topic   [16]byte
	records int64
	at      host.Instant
}

// queueTrimmed runs in a shard's task. It keeps the shownQueues latest removals.
func (s *Service) queueTrimmed(id partition.ID, group string, records int64) {
	s.removedLock.Do(func() {
		list := slices.Clone(*s.removed.Load())
		if i := slices.IndexFunc(list, func(r removal) bool { return r.group == group && r.topic == id.Topic }); i >= 0 {
			records += list[i].records
			list = slices.Delete(list, i, i+1)
		}
		list = append(list, removal{group, id.Topic, records, s.broker.Host.Clock.Now()})
		list = list[max(len(list)-shownQueues, 0):]
		s.removed.Store(&list)
	})
}

// exposure describes a queue's first unfinished record, which retention reaches before all others.
type exposure struct {
	age time.Duration
	// used is the share of the retention limits that it has used up.
	used float64
	// retained is the size of the log from it on, if its timestamp lies ahead and so stops retention by time.
	retained int64
}

func (s *Service) exposure(image *catalog.Image, t *catalog.Topic, log *partition.Log, q *queue.Queue) (e exposure) {
	b, view := s.broker, log.View()
	first := max(q.Start, view.LogStart)
	if first >= view.End {
		return e
	}
	var ahead bool
	if timestamp := s.timestampOf(log, view, first); timestamp >= 0 {
		now := b.Host.Clock.Wall().UnixMilli()
		e.age, ahead = ageAt(now, timestamp), timestamp > now
	}
	limits, bytes := b.ShardSettings(image, t).Retention, float64(bytesFrom(view, first))
	if limits.RetentionMs >= 0 {
		e.used = float64(e.age.Milliseconds()) / float64(max(limits.RetentionMs, 1))
		if ahead {
			e.retained = int64(bytes)
		}
	}
	if limits.RetentionBytes >= 0 {
		e.used = max(e.used, bytes/float64(max(limits.RetentionBytes, 1)))
	}
	if hold := b.RetentionHold(image, q.Group, t).Effective; hold > 0 {
		e.used = min(e.used, bytes/float64(hold))
		if b.TopicConfig(image, t).Compact { // compaction has no limit of its own, so only the hold keeps the record
			e.used = bytes / float64(hold)
		}
	}
	return e
}

// timestampOf returns the timestamp of the first record from an offset on. For one that is in the object store or
// cannot be read, it returns the latest of its extent or segment, which is the one that retention uses.
func (s *Service) timestampOf(log *partition.Log, view *partition.View, offset int64) int64 {
	if offset < view.LocalStart {
		return view.RemoteTime(offset)
	}
	rolled, active := view.SegmentsFrom(offset)
	found := active.MaxTimestamp
	if len(rolled) > 0 {
		found = rolled[0].MaxTimestamp
	}
	r, err := log.Read(offset, 1, true)
	if err != nil {
		return found
	}
	defer r.Release()
	_ = r.Batches(offset, func(h *batch.Header, load loader) error {
		found = h.MaxTimestamp
		b, err := load()
		if err != nil {
			return err
		}
		_, err = s.selectRecords(b, offset+1, func(at, timestamp int64) bool {
			if at == offset {
				found = timestamp
			}
			return false
		})
		return err
	})
	return found
}

// bytesFrom estimates the size of a log from an offset on, as if the records of a segment were of one size.
func bytesFrom(view *partition.View, offset int64) (sum int64) {
	add := func(first, end, bytes int64) {
		if end > max(offset, first) {
			sum += int64(float64(bytes) * float64(end-max(offset, first)) / float64(end-first))
			offset = end
		}
	}
	for _, e := range view.Remote.From(offset) {
		add(e.Start, e.End, e.Bytes)
	}
	rolled, active := view.SegmentsFrom(offset)
	for _, s := range rolled {
		add(s.Base, s.End, s.Bytes)
	}
	add(active.Base, active.End, active.Bytes)
	return sum
}

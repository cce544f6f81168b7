package tables

import (
	"maps"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/tables/commit"
	"millrace/partition"
	"millrace/partition/history"
)

const (
	surveyTimeout = 2 * time.Second
	parallelCalls = 64
)

// cursor is where a table continues in a partition.
type cursor struct {
	Partition int32
	commit.Offset
}

type topicCursors struct {
	Topic   catalog.ID
	Cursors []cursor
	// WithHistory asks for partitionSurvey.History.
	WithHistory bool `json:",omitempty"`
	// WithExpired asks for partitionSurvey.ExpiredEnd.
	WithExpired bool `json:",omitempty"`
}

// partitionSurvey is a leader's comparison of its log with a cursor.
type partitionSurvey struct {
	adminapi.TablePartition
	Leader int32
	// Diverged means that the log has lost records which the table has. Error has the evidence.
	Diverged bool            `json:",omitempty"`
	History  history.History `json:",omitzero"`
	// ExpiredEnd is the offset below which compaction may have removed tombstones.
	ExpiredEnd int64 `json:",omitempty"`
}

func (p partitionSurvey) lag() int64 { return max(p.StableEnd-max(p.Offset, p.LogStart), 0) }

func unsurveyed(at cursor, reason string) partitionSurvey {
	return partitionSurvey{Partition: at.Partition, Offset: at.Next, LogStart: -1, StableEnd: -1, Error: reason}
}

// tableSurvey is the input and the result of survey for one table.
type tableSurvey struct {
	topic       *catalog.Topic
	position    commit.Position
	withHistory bool
	withExpired bool
	partitions  []partitionSurvey
}

// survey fills in the partitions of tables, with one call to each leader. It needs neither the bucket nor the catalog.
func (s *Service) survey(timeout time.Duration, tables ...*tableSurvey) {
	requests, byID := map[int32][]topicCursors{}, map[catalog.ID]*tableSurvey{}
	for _, t := range tables {
		byID[t.topic.ID] = t
		t.partitions = make([]partitionSurvey, len(t.topic.Partitions))
		for i := range t.partitions {
			at := cursor{int32(i), t.position.Of(int32(i))}
			t.partitions[i] = unsurveyed(at, "it has no leader that responds")
			if leader, _, _, ok := s.broker.Store.PartitionLeader(t.topic, i); ok {
				requests[leader] = withCursor(requests[leader], t, at)
			}
		}
	}
	leaders := slices.Sorted(maps.Keys(requests))
	// The partitions of a leader that fails, or is not called, keep their error.
	_ = s.tasks.Tasks().Each("tables.partition-status", len(leaders), parallelCalls, func(i int) error {
		request := requests[leaders[i]]
		if response, err := callWhenFree(s, s.surveyCall, leaders[i], &request, timeout); err == nil {
			for j, partitions := range response {
				for _, p := range partitions {
					byID[request[j].Topic].partitions[p.Partition] = p
				}
			}
		}
		return nil
	})
}

func withCursor(list []topicCursors, t *tableSurvey, at cursor) []topicCursors {
	if len(list) == 0 || list[len(list)-1].Topic != t.topic.ID {
		list = append(list, topicCursors{Topic: t.topic.ID, WithHistory: t.withHistory, WithExpired: t.withExpired})
	}
	last := &list[len(list)-1]
	last.Cursors = append(last.Cursors, at)
	return list
}

func (s *Service) serveSurvey(q *[]topicCursors) [][]partitionSurvey {
	image, response := s.broker.Store.Catalog(), make([][]partitionSurvey, len(*q))
	for i, asked := range *q {
		t, known := image.StoredTopic(asked.Topic)
		if !known {
			continue
		}
		settings, hold := s.broker.TopicConfig(image, t), config.TableOf(t.Configs).HoldBytes
		if s.broker.Store.Retention.SpaceLow() {
			hold = 0
		}
		for _, at := range asked.Cursors {
			p := unsurveyed(at, "")
			if _, v, err := s.logAt(t.ID, at); err != nil {
				p.Error, p.Diverged = err.Error(), pauseReason(err) == logDiverged
			} else {
				p.Leader, p.LogStart, p.StableEnd = s.broker.Config.NodeID, v.LogStart, v.LastStable
				p.OpenTransaction, p.AtRisk = v.End > v.LastStable, atRisk(v, at.Next, &settings, hold, s.wall())
				p.AtRisk = p.AtRisk || (settings.Compact && nearCompaction(v, at.Next, hold))
				if asked.WithHistory {
					p.History = v.History()
				}
				if asked.WithExpired {
					p.ExpiredEnd = expiredEnd(v, s.broker.Store.AgreedWall().UnixMilli(), settings.DeleteRetentionMs)
				}
			}
			response[i] = append(response[i], p)
		}
	}
	return response
}

// logAt returns a log that this broker leads, with a view that continues what the table has.
func (s *Service) logAt(topic catalog.ID, at cursor) (*partition.Log, *partition.View, error) {
	led, code := s.broker.Store.LookupStored(topic, at.Partition)
	if code != wire.ErrNone {
		return nil, nil, code
	}
	v := led.Log.View()
	// The end of a deleted topic's log decides on its purge, so it must come from a confirmed leader.
	_, deleted := s.broker.Store.DeletedTopics().Get(topic)
	if !deleted && !v.Dropped && checkCursor(v, at) == nil {
		return led.Log, v, nil
	}
	// A deposed leader's log also ends early, as does that of a shard which the partition has left.
	confirmed, ok := led.Shard.ReadIndex().GetUntil(s.now().Add(surveyTimeout / 2))
	if !ok || confirmed.Error != wire.ErrNone {
		return nil, nil, wire.ErrNotLeaderOrFollower
	}
	if _, err := s.broker.Latest(); err != nil {
		return nil, nil, err
	}
	again, _ := s.broker.Store.LookupStored(topic, at.Partition)
	if v = led.Log.View(); v.Dropped || again != led {
		return nil, nil, wire.ErrNotLeaderOrFollower
	}
	return led.Log, v, checkCursor(v, at)
}

// checkCursor detects a log that was truncated, as by an unclean election, a mirror's failback or a return to a snapshot.
func checkCursor(v *partition.View, at cursor) error {
	if at.Next > v.End {
		return pausef(logDiverged, "the log was truncated: it ends at offset %d, and the table at %d", v.End, at.Next)
	}
	if history.Compare(at.History(), v.History()).Conflicts() {
		return pausef(logDiverged, "the log was truncated: offset %d has another record than when the table got it", at.Next-1)
	}
	if epoch := v.EpochOf(at.Next - 1); at.Epoch >= 0 && epoch >= 0 && epoch != at.Epoch {
		return pausef(logDiverged, "the log was truncated: offset %d has leader epoch %d, and had %d when the table got it", at.Next-1, epoch, at.Epoch)
	}
	return nil
}

// nearCompaction reports whether compaction has passed a table's offset, or the records from there on have used up half
// of the bytes that are held for the table. Without a hold, any closed segment can be compacted.
func nearCompaction(v *partition.View, offset, hold int64) bool {
	switch {
	case max(offset, v.LogStart) >= v.End:
		return false
	case offset > 0 && offset < v.Cleaned():
		return true
	case hold == 0:
		rolled, _ := v.SegmentsFrom(max(offset, v.LocalStart))
		return len(rolled) > 0
	}
	return v.BytesFrom(offset) >= hold/2
}

// atRisk reports whether the segment with an offset is gone, or has used up half of its retention and half of the bytes
// that are held for the table.
func atRisk(v *partition.View, offset int64, c *config.Topic, hold, wall int64) bool {
	switch {
	case offset >= v.End || !c.Delete || c.RetentionPaused:
		return false
	case offset > 0 && offset < v.LogStart:
		return true
	}
	offset = max(offset, v.LogStart)
	// Retention deletes a segment by its newest record, and by the bytes that follow it.
	newest, own, following, found := wall, int64(0), int64(0), false
	add := func(maxTimestamp, lastWall, bytes int64) {
		if found {
			following += bytes
		} else if bytes > 0 {
			newest, own, found = maxTimestamp, bytes, true
			if newest < 0 {
				newest = lastWall
			}
		}
	}
	for _, e := range v.Remote.From(offset) {
		if max(e.Start, offset) < v.LocalStart {
			add(e.MaxTimestamp, e.Wall, e.Bytes)
		}
	}
	rolled, active := v.SegmentsFrom(max(offset, v.LocalStart))
	for _, segment := range append(rolled, active) {
		add(segment.MaxTimestamp, segment.LastWall, segment.Bytes)
	}
	byTime := c.RetentionMs >= 0 && wall-newest > c.RetentionMs/2
	bySize := c.RetentionBytes >= 0 && following > c.RetentionBytes/2
	return (byTime || bySize) && own+following >= hold/2
}

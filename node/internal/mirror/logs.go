package mirror

import (
	"math"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/internal/core"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/history"
)

// serveLogs runs at the source of a mirror. It describes the partitions that this broker leads.
func (s *Service) serveLogs(c *core.Request, q *adminapi.MirrorLogsRequest) (*adminapi.MirrorLogs, error) {
	image := s.broker.Store.Catalog()
	var barrier core.ReadBarrier
	if q.Confirm {
		for _, one := range q.Logs {
			if at, code := s.findLog(c, image, one); code == wire.ErrNone {
				barrier.Add(at.Shard)
			}
		}
		c.AwaitBarrier(barrier, c.Now().Add(5*time.Second))
	}
	r := &adminapi.MirrorLogs{Logs: make([]adminapi.MirrorLog, len(q.Logs))}
	for i, one := range q.Logs {
		at, code := s.findLog(c, image, one)
		switch {
		case code != wire.ErrNone:
			r.Logs[i].Error = code
		case q.Confirm && !barrier.Passed(at.Shard):
			r.Logs[i].Error = wire.ErrNotLeaderOrFollower
		default:
			v := at.Log.View()
			r.Logs[i] = adminapi.MirrorLog{Start: v.LogStart, History: historyFrom(v.History(), one.From)}
		}
	}
	return r, nil
}

// findLog makes the checks of a fetch.
func (s *Service) findLog(c *core.Request, image *catalog.Image, q adminapi.MirrorLogQuery) (store.Partition, wire.ErrorCode) {
	if code := c.Authorize(core.OnTopic(access.Read, q.Topic)); code != wire.ErrNone {
		return store.Partition{}, code
	}
	at, code := s.broker.Cluster.LeaderPartition(image, q.Topic, q.Partition, q.LeaderEpoch)
	if code == wire.ErrNone && at.ID.Topic != q.TopicID {
		code = wire.ErrInconsistentTopicId
	}
	return at, code
}

// historyFrom leaves out who wrote the offsets before from, so that a mirror which asks after each fetch gets a short response.
func historyFrom(h history.History, from int64) history.History {
	switch {
	case from <= 0:
		return h
	case from >= h.End:
		return history.Unrecorded(h.End)
	}
	return history.Of(history.Extend(nil, h.Between(from, h.End)), h.End)
}

// logQuery is the request of callQuery, by which a preview reads a partition of this cluster.
type logQuery struct {
	ID   partition.ID
	Kind queryKind
	// Value is an offset or a timestamp.
	Value int64
	// Topics selects the offsets of queryOffsets.
	Topics []string
	// Keys are the batches of queryRetries.
	Keys []batchKey `json:",omitempty"`
}

type queryKind int8

const (
	queryHistory queryKind = iota
	// queryBatch asks for the batch at an offset, or the next one.
	queryBatch
	// queryCut asks where a truncation at an offset would end the log.
	queryCut
	// queryTime asks where the log would start without the records before a timestamp.
	queryTime
	// queryOffsets asks a group coordinator for its committed offsets.
	queryOffsets
	// queryRetries asks how many of the first keys are those of batches from an offset on.
	queryRetries
)

type logAnswer struct {
	core.Outcome
	History history.History
	Batch   []byte
	Offset  int64
	Offsets []group.StoredOffset
	Found   int `json:",omitempty"`
}

func (s *Service) queryLog(q logQuery) (logAnswer, error) {
	a, err := s.query.ToLeader(q.ID, &q)
	if err != nil {
		return a, err
	}
	return a, a.Err()
}

func (s *Service) serveQuery(q *logQuery) (a logAnswer) {
	image := s.broker.Store.Catalog()
	at, _, err := s.imports.Leading(image, q.ID)
	t, exists := image.TopicByID(q.ID.Topic)
	switch {
	case err != nil:
	case !exists:
		err = wire.ErrUnknownTopicId
	case q.Kind == queryHistory:
		a.History = at.Log.View().History()
	case q.Kind == queryBatch:
		a.Batch, _, err = at.Log.ReadBatch(q.Value)
	case q.Kind == queryCut:
		var plan partition.Truncation
		plan, err = planCut(at.Log, s.broker.TopicConfig(image, t).Compact, q.Value)
		a.Offset = plan.End
	case q.Kind == queryTime:
		a.Offset, err = startAtTime(at.Log, q.Value)
	case q.Kind == queryRetries:
		a.Found, err = s.countRetries(at.Log, q.Value, q.Keys)
	case q.Kind == queryOffsets:
		a.Offsets, err = s.storedOffsets(q.ID.Index, q.Topics)
	default:
		err = wire.ErrInvalidRequest
	}
	a.Outcome = core.OutcomeOf(err)
	return a
}

// storedOffsets returns a coordinator's offsets in some sorted topics.
func (s *Service) storedOffsets(index int32, topics []string) ([]group.StoredOffset, error) {
	c, err := s.atCoordinator(index)
	if err != nil {
		return nil, err
	}
	q := &group.ObserveRequest{Most: math.MaxInt32}
	seen := awaitGroup[*group.ObserveResponse](c, q, c.ask(q))
	return slices.DeleteFunc(seen.Offsets, func(o group.StoredOffset) bool {
		_, selected := slices.BinarySearch(topics, o.Topic)
		return !selected
	}), seen.Error.Err()
}

package mirror

import (
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/queue"
)

// rangesPerCall keeps a response, and the shard entry that applies it, far below their size limits.
const rangesPerCall = 10_000

// finishRequest is the request of callFinish. A group's name need not be valid UTF-8.
type finishRequest struct {
	ID     partition.ID
	Group  []byte
	Ranges []adminapi.OffsetRange
}

// subscription asks a group's coordinator which epoch its queue in a partition must have.
func (s *Service) subscription(group string, id partition.ID) (share.Subscription, wire.ErrorCode) {
	return s.groups.Subscription(share.Key{Group: group, Topic: id.Topic, Partition: id.Index}, s.now().Add(2*time.Second))
}

// confirmedLeader finds a partition, once this broker is confirmed to lead it.
func (s *Service) confirmedLeader(image *catalog.Image, id partition.ID) (store.Partition, error) {
	at, _, err := s.imports.Leading(image, id)
	if err != nil {
		return at, err
	}
	return at, core.AwaitEntry(s.tasks.Tasks(), at.Shard, at.Shard.ReadIndex())
}

// serveQueue runs at the source of a planned failover.
func (s *Service) serveQueue(c *core.Request, q *adminapi.MirrorQueueRequest) (*adminapi.MirrorQueue, error) {
	defer c.EndWait(c.BeginWait())
	group := string(q.Queue.Group)
	for _, need := range []core.Permission{core.OnGroup(access.Describe, group), core.OnTopic(access.Describe, q.Queue.Topic)} {
		if code := c.Authorize(need); code != wire.ErrNone {
			return nil, code
		}
	}
	image := s.broker.Store.Catalog()
	t, ok := image.Topic(q.Queue.Topic)
	if !ok {
		return nil, wire.ErrUnknownTopicOrPartition
	}
	at, err := s.confirmedLeader(image, partition.ID{Topic: t.ID, Index: q.Queue.Partition})
	if err != nil {
		return nil, err
	}
	sub, code := s.subscription(group, at.ID)
	if code != wire.ErrNone {
		return nil, code
	}
	state, code := at.Queue(group)
	if code != wire.ErrNone {
		return nil, code
	}
	return finishedRanges(state, sub.Epoch, q.From, rangesPerCall), nil
}

// finishedRanges returns up to limit finished ranges of a queue, which may be nil. A queue from before the coordinator's epoch
// is about to be reset, so nothing in it counts.
func finishedRanges(q *queue.Queue, epoch queue.Epoch, from int64, limit int) *adminapi.MirrorQueue {
	if q == nil || q.Epoch.Compare(epoch) < 0 {
		return &adminapi.MirrorQueue{Start: -1}
	}
	page := &adminapi.MirrorQueue{Start: q.Start}
	for r := range q.Scan(from) {
		n := len(page.Finished)
		switch {
		case !r.State.Finished():
		case n > 0 && page.Finished[n-1].End == r.First:
			page.Finished[n-1].End = r.End
		case n == limit:
			page.More = true
			return page
		default:
			page.Finished = append(page.Finished, adminapi.OffsetRange{First: max(r.First, from), End: r.End})
		}
	}
	return page
}

func (s *Service) serveFinish(q *finishRequest) core.Outcome { return core.OutcomeOf(s.finish(q)) }

// finish marks offsets of a led partition as acknowledged. The coordinator's last reset may not have arrived yet, so the same
// entry opens the queue with that reset's epoch, after which the reset changes nothing.
func (s *Service) finish(q *finishRequest) error {
	group := string(q.Group)
	at, err := s.confirmedLeader(s.broker.Store.Catalog(), q.ID)
	if err != nil {
		return err
	}
	sub, code := s.subscription(group, q.ID)
	if code != wire.ErrNone {
		return code
	}
	if sub.Start < 0 {
		return adminapi.Errorf(wire.ErrInvalidRequest, "its start offset was deleted here: set one, or exclude the group")
	}
	open := queue.Action{Kind: queue.Open, Group: group, Epoch: sub.Epoch, Start: sub.Start}
	resolve := queue.Action{Kind: queue.Resolve, Group: group, Epoch: sub.Epoch}
	for _, r := range q.Ranges {
		resolve.Spans = append(resolve.Spans, queue.Span{First: r.First, End: r.End, State: queue.Acknowledged})
	}
	if err := core.AwaitEntry(s.tasks.Tasks(), at.Shard, at.Shard.Queue(q.ID, open, resolve)); err != nil {
		return err
	}
	after, code := s.subscription(group, q.ID)
	if code == wire.ErrGroupIdNotFound { // the entry may have revived the queue of a group that was deleted meanwhile
		at.Shard.Queue(q.ID, queue.Action{Kind: queue.Close, Group: group, Epoch: sub.Epoch})
	}
	if code == wire.ErrNone && after.Epoch != sub.Epoch {
		return adminapi.Errorf(wire.ErrFencedStateEpoch, "its start offset was changed concurrently")
	}
	return code.Err()
}

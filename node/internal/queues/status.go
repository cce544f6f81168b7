package queues

import (
	"cmp"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/node/internal/shares"
	"millrace/partition"
	"millrace/partition/queue"
)

func (s *Service) describe(c *core.Request, group string) (list []Status) {
	letters, ahead := findLetterTopics(s.broker.Store.Catalog()).target(c, group), s.shares.NewLookahead()
	s.eachQueue(func(of string, t *catalog.Topic, id partition.ID) {
		if of != group || !visible(c, group, t.Name) {
			return
		}
		key := share.Key{Group: group, Topic: t.ID, Partition: id.Index}
		if led, code := s.shares.Describe(key); code == wire.ErrNone {
			ahead.AddDelayed(key, &led, false)
			list = append(list, s.status(key, t, letters, &led))
		}
	})
	return list
}

func (s *Service) explain(c *core.Request, q *adminapi.QueueExplainRequest, r *Report) wire.ErrorCode {
	t, code := authorize(c, q.QueueID, access.Describe)
	if code != wire.ErrNone {
		return code
	}
	key := share.Key{Group: string(q.Group), Topic: t.ID, Partition: q.Partition}
	led, code := s.shares.Explain(key, q.Offset)
	if code != wire.ErrNone {
		return code
	}
	ahead := s.shares.NewLookahead()
	if q.Offset != nil {
		ahead.CheckOffset(key, &led, *q.Offset)
	}
	ahead.AddDelayed(key, &led, q.Offset == nil)
	status := s.status(key, t, findLetterTopics(s.broker.Store.Catalog()).target(c, key.Group), &led)
	if status.Order != nil {
		s.nameKeys(c, key, &status, q.Offset != nil)
	}
	r.Statuses = []Status{status}
	return wire.ErrNone
}

// maxKeyBytes limits a key in a status.
const maxKeyBytes = 256

// nameKeys reads the keys that a status mentions from the log, if the principal may read the topic.
func (s *Service) nameKeys(c *core.Request, key share.Key, status *Status, oneOffset bool) {
	status.Order.KeysHidden = !c.Allowed(core.OnTopic(access.Read, status.Topic))
	at, code := s.broker.Cluster.Lookup(key.Topic, key.Partition)
	if status.Order.KeysHidden || code != wire.ErrNone {
		return
	}
	name := func(offset int64) adminapi.QueueKeyName {
		key := s.shares.KeyAt(at.Log, offset)
		return adminapi.QueueKeyName{Key: key[:min(len(key), maxKeyBytes)], KeyTruncated: len(key) > maxKeyBytes}
	}
	for i, k := range status.Order.Keys {
		status.Order.Keys[i].QueueKeyName = name(k.First)
	}
	for _, r := range status.Ranges {
		if oneOffset && r.BehindKey != nil {
			r.BehindKey.QueueKeyName = name(r.First)
		}
	}
}

func (s *Service) status(
	key share.Key, t *catalog.Topic, letters adminapi.LetterTarget, led *shares.QueueStatus,
) Status {
	group, index := key.Group, key.Partition
	out := Status{
		Topic: t.Name, Partition: index, Open: led.Open, Start: led.Start, Next: led.Next, Lag: led.Lag, LogStart: led.LogStart, End: led.End,
		Committed: led.Config.Committed, Full: led.Full, Paused: led.Paused, MaxLocks: led.Config.MaxLocks, DeliveryLimit: led.Config.DeliveryLimit,
		Delayed: led.Delayed, BehindKey: led.BehindKey, Letters: led.Archiving, Blocked: led.Blocked, MoreRanges: led.MoreRanges,
	}
	out.Hold, out.LetterTarget, out.BehindTransaction = s.holdOf(group, t), letters, led.BehindTransaction
	if led.Open && led.Config.ByTimestamp {
		out.Unchecked = max(led.End-led.Unread, 0)
	}
	if led.Open && led.Config.Ordered {
		out.Order = &adminapi.QueueOrder{KeysKnown: led.KeysKnown}
		for _, k := range led.Keys {
			out.Order.Keys = append(out.Order.Keys, adminapi.QueueKey{First: k.First, Waiting: k.Waiting})
		}
	}
	for _, r := range led.Ranges {
		out.Ranges = append(out.Ranges, newRange(r, &led.Config))
	}
	holders := map[string]int{}
	for _, r := range led.Locks {
		if _, seen := holders[r.Owner]; !seen {
			holders[r.Owner], out.Holders = len(out.Holders), append(out.Holders, Holder{Member: r.Owner, Client: r.ClientID, Host: r.Host})
		}
		out.Holders[holders[r.Owner]].Records += r.End - r.First
		out.Locked += r.End - r.First
	}
	if w, ok := s.letters.Waiting(partition.ID{Topic: t.ID, Index: index}, group); ok && out.Letters > 0 {
		out.LetterReason, out.LetterSince = w.Reason, w.Since
	}
	return out
}

func newRange(r shares.RangeStatus, c *share.Config) Range {
	out := Range{First: r.First, Last: r.End - 1, State: r.State.String(), Deliveries: r.Count, DueInMs: r.DueIn.Milliseconds(), ByTimestamp: r.ByTimestamp}
	out.ChosenMs = int64(r.Millis)
	if r.Cause != queue.NoCause {
		out.Cause = r.Cause.String()
	}
	if r.BehindKey {
		out.BehindKey = &adminapi.QueueKeyWait{Before: r.Before, Current: r.Current}
	}
	if r.State == queue.Locked {
		out.Holder = &Holder{Member: r.Owner, Client: r.ClientID, Host: r.Host, Records: r.End - r.First}
		out.LockLeftMs, out.Inherited = r.LockLeft.Milliseconds(), r.Inherited
		out.HeldMs = max(cmp.Or(out.ChosenMs, c.LockDuration.Milliseconds())-out.LockLeftMs, 0)
	}
	return out
}

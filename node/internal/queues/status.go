package queues

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/shares"
	"millrace/node/share"
	"millrace/partition"
	"millrace/partition/queue"
)

// maxRanges limits the ranges of a Status.
const maxRanges = 100

// Status is the state of a share group in one partition.
type Status struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Open is false if the group has never fetched from the partition. Start, Next and Lag are 0 then.
	Open bool `json:"open"`
	// Below Start all records are finished; from Next on none was delivered.
	Start int64 `json:"start"`
	Next  int64 `json:"next"`
	Lag   int64 `json:"lag"`
	// LogStart and End are the partition's. End is the last stable offset if Committed is set.
	LogStart  int64 `json:"logStart"`
	End       int64 `json:"end"`
	Committed bool  `json:"readCommitted,omitempty"`
	Counts
	// Full is set if the queue has too many ranges to deliver new records, Paused while its leadership is about to move.
	Full          bool  `json:"full,omitempty"`
	Paused        bool  `json:"paused,omitempty"`
	MaxLocks      int64 `json:"maxLocks"`
	DeliveryLimit int16 `json:"deliveryLimit"`
	// LetterTopic is the group's dead letter topic, if it has one and the principal may describe it.
	LetterTopic string   `json:"deadLetterTopic,omitempty"`
	Holders     []Holder `json:"holders,omitempty"`
	Ranges      []Range  `json:"ranges,omitempty"`
	MoreRanges  int      `json:"moreRanges,omitempty"`
}

// Holder is a member that has locked records. Client and Host are empty if it has no share session at the leader.
type Holder struct {
	Member  string `json:"member"`
	Client  string `json:"client,omitempty"`
	Host    string `json:"host,omitempty"`
	Records int64  `json:"records"`
}

// Range is the offsets from First to Last, which are in the same state.
type Range struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
	// State is available, locked, acknowledged, archiving or archived. Cause is empty, released, expired, rejected, exhausted, gap
	// or aborted.
	State      string `json:"state"`
	Cause      string `json:"cause,omitempty"`
	Deliveries int16  `json:"deliveries"`
	// Holder is set if the range is locked. HeldMs counts from the delivery, its last renewal, or the leader's election if Inherited.
	Holder     *Holder `json:"holder,omitempty"`
	HeldMs     int64   `json:"heldMs,omitempty"`
	LockLeftMs int64   `json:"lockLeftMs,omitempty"`
	Inherited  bool    `json:"inherited,omitempty"`
	// DueInMs is the time until an available range may be delivered, after its back-off or at its timestamp.
	DueInMs     int64 `json:"dueInMs,omitempty"`
	ByTimestamp bool  `json:"byTimestamp,omitempty"`
}

func (s *Service) describe(c *core.Request, group string) (list []Status) {
	s.eachQueue(func(of string, t *catalog.Topic, id partition.ID) {
		if of != group || !visible(c, group, t.Name) {
			return
		}
		if status, _, code := s.status(c, group, t, id.Index); code == wire.ErrNone {
			list = append(list, status)
		}
	})
	return list
}

func (s *Service) explain(c *core.Request, q *Query, r *Report) wire.ErrorCode {
	t, code := authorize(c, q, access.Describe)
	if code != wire.ErrNone {
		return code
	}
	status, led, code := s.status(c, string(q.Group), t, q.Partition)
	if code != wire.ErrNone {
		return code
	}
	for _, each := range led.Ranges {
		switch {
		case q.Offset != nil && (*q.Offset < each.First || *q.Offset >= each.End):
		case q.Offset == nil && (each.State.Finished() || each.First >= led.Next && each.DueIn == 0):
		case len(status.Ranges) == maxRanges:
			status.MoreRanges++
		default:
			status.Ranges = append(status.Ranges, newRange(each, &led.Config))
		}
	}
	r.Statuses = []Status{status}
	return wire.ErrNone
}

// status returns a Status without ranges, and what it was made from.
func (s *Service) status(c *core.Request, group string, t *catalog.Topic, index int32) (out Status, led shares.QueueStatus, code wire.ErrorCode) {
	if led, code = s.shares.Describe(share.Key{Group: group, Topic: t.ID, Partition: index}); code != wire.ErrNone {
		return out, led, code
	}
	out = Status{
		Topic: t.Name, Partition: index, Open: led.Open, Start: led.Start, Next: led.Next, Lag: led.Lag, LogStart: led.LogStart, End: led.End,
		Committed: led.Config.Committed, Full: led.Full, Paused: led.Paused, MaxLocks: led.Config.MaxLocks, DeliveryLimit: led.Config.DeliveryLimit,
	}
	image := s.broker.Store.Catalog()
	name := s.broker.Layers(image).Group(image.Configs(catalog.ResourceGroup, group)).String("errors.deadletterqueue.topic.name")
	if name != "" && c.Allowed(core.OnTopic(access.Describe, name)) {
		out.LetterTopic = name
	}
	holders := map[string]int{}
	for _, r := range led.Ranges {
		switch n := r.End - r.First; {
		case r.State == queue.Locked:
			if _, seen := holders[r.Owner]; !seen {
				holders[r.Owner], out.Holders = len(out.Holders), append(out.Holders, Holder{Member: r.Owner, Client: r.ClientID, Host: r.Host})
			}
			out.Holders[holders[r.Owner]].Records += n
			out.Locked += n
		case r.State == queue.Archiving:
			out.Letters += n
		case r.DueIn > 0:
			out.Delayed += n
		}
	}
	if w, ok := s.letters.Waiting(partition.ID{Topic: t.ID, Index: index}, group); ok && out.Letters > 0 {
		out.LetterReason, out.LetterSince = w.Reason, w.Since
	}
	return out, led, wire.ErrNone
}

func newRange(r shares.RangeStatus, c *share.Config) Range {
	out := Range{First: r.First, Last: r.End - 1, State: r.State.String(), Deliveries: r.Count, DueInMs: r.DueIn.Milliseconds(), ByTimestamp: r.ByTimestamp}
	if r.Cause != queue.NoCause {
		out.Cause = r.Cause.String()
	}
	if r.State == queue.Locked {
		out.Holder = &Holder{Member: r.Owner, Client: r.ClientID, Host: r.Host, Records: r.End - r.First}
		out.HeldMs, out.LockLeftMs, out.Inherited = max(c.LockDuration-r.LockLeft, 0).Milliseconds(), r.LockLeft.Milliseconds(), r.Inherited
	}
	return out
}

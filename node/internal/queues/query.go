package queues

import (
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/deadletters"
	"millrace/node/internal/shares"
	"millrace/partition"
)

// Service serves queries about the queues of the partitions that this broker leads.
type Service struct {
	broker  *core.Broker
	shares  *shares.Service
	letters *deadletters.Service
}

// New returns the service for a broker.
func New(b *core.Broker, s *shares.Service, d *deadletters.Service) *Service {
	return &Service{broker: b, shares: s, letters: d}
}

// Query selects the parts of a Report.
type Query struct {
	// Totals asks for the totals of all share groups.
	Totals bool `json:"totals,omitempty"`
	// Group is the share group of the other parts. It is not a string, because JSON would alter an ID that is not UTF-8.
	Group []byte `json:"group,omitempty"`
	// Describe asks for the status of all its queues, without ranges.
	Describe bool `json:"describe,omitempty"`
	// Topic and Partition are the queue of Explain and Replay.
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition,omitempty"`
	// Explain asks for its status with the first unfinished ranges, or with the range of Offset.
	Explain bool    `json:"explain,omitempty"`
	Offset  *int64  `json:"offset,omitempty"`
	Replay  *Replay `json:"replay,omitempty"`
}

// Report is one broker's response. Fields may be added; none changes its meaning.
type Report struct {
	// Error is the Kafka error code of Explain or Replay.
	Error int16 `json:"error,omitempty"`
	// Refusal says why a replay has changed nothing. Retry is set if the cause usually ends within moments.
	Refusal  string    `json:"refusal,omitempty"`
	Retry    bool      `json:"retry,omitempty"`
	Totals   []Totals  `json:"totals,omitempty"`
	Statuses []Status  `json:"statuses,omitempty"`
	Outcomes []Outcome `json:"outcomes,omitempty"`
}

// Counts are numbers of unfinished records.
type Counts struct {
	Locked  int64 `json:"locked"`
	Delayed int64 `json:"delayed"`
	// Letters counts the records whose dead letter is not written yet. LetterReason is why the last attempt failed, and LetterSince
	// when the attempts began to fail on this leader.
	Letters      int64     `json:"waitingLetters"`
	LetterReason string    `json:"letterReason,omitempty"`
	LetterSince  time.Time `json:"letterSince,omitzero"`
}

// Add adds other counts, and keeps the oldest failure.
func (c *Counts) Add(o Counts) {
	c.Locked, c.Delayed, c.Letters = c.Locked+o.Locked, c.Delayed+o.Delayed, c.Letters+o.Letters
	if o.LetterReason != "" && (c.LetterReason == "" || o.LetterSince.Before(c.LetterSince)) {
		c.LetterReason, c.LetterSince = o.LetterReason, o.LetterSince
	}
}

// Totals sums up the queues of a share group in the partitions of a topic that one broker leads.
type Totals struct {
	Group string `json:"group"`
	Topic string `json:"topic"`
	Lag   int64  `json:"lag"`
	Counts
}

// Serve responds to a query.
func (s *Service) Serve(c *core.Request, q *Query) *Report {
	r := &Report{}
	switch {
	case q.Replay != nil:
		r.Error = int16(s.replay(c, q, r))
	case q.Explain:
		r.Error = int16(s.explain(c, q, r))
	case q.Describe:
		r.Statuses = s.describe(c, string(q.Group))
	case q.Totals:
		r.Totals = s.totals(c)
	}
	return r
}

func visible(c *core.Request, group, topic string) bool {
	return c.Allowed(core.OnGroup(access.Describe, group)) && c.Allowed(core.OnTopic(access.Describe, topic))
}

// eachQueue visits the queues of the partitions that this broker leads.
func (s *Service) eachQueue(visit func(group string, t *catalog.Topic, id partition.ID)) {
	image := s.broker.Store.Catalog()
	for shard := range s.broker.Store.Shards {
		for id, set := range shard.AllQueues() {
			t, known := image.TopicByID(id.Topic)
			if at, code := s.broker.Store.Lookup(id.Topic, id.Index); !known || code != wire.ErrNone || at.Shard != shard {
				continue
			}
			for group := range set.All {
				visit(group, t, id)
			}
		}
	}
}

func (s *Service) totals(c *core.Request) (list []Totals) {
	letters := map[[2]string]Counts{}
	s.eachQueue(func(group string, t *catalog.Topic, id partition.ID) {
		if w, ok := s.letters.Waiting(id, group); ok {
			key := [2]string{group, t.Name}
			sum := letters[key]
			sum.Add(Counts{Letters: w.Letters, LetterReason: w.Reason, LetterSince: w.Since})
			letters[key] = sum
		}
	})
	for _, t := range s.shares.Totals() {
		if visible(c, t.Group, t.Topic) {
			counts := letters[[2]string{t.Group, t.Topic}]
			counts.Locked, counts.Delayed = t.Locked, t.Delayed
			list = append(list, Totals{Group: t.Group, Topic: t.Topic, Lag: t.Lag, Counts: counts})
		}
	}
	return list
}

// authorize checks an operation on the query's group and topic, and finds the topic.
func authorize(c *core.Request, q *Query, to access.Operation) (*catalog.Topic, wire.ErrorCode) {
	if code := c.Authorize(core.OnGroup(to, string(q.Group))); code != wire.ErrNone {
		return nil, code
	}
	if code := c.Authorize(core.OnTopic(to, q.Topic)); code != wire.ErrNone {
		return nil, code
	}
	t, ok := c.LatestCatalog().Topic(q.Topic)
	if !ok || q.Partition < 0 || int(q.Partition) >= len(t.Partitions) {
		return nil, wire.ErrUnknownTopicOrPartition
	}
	return t, wire.ErrNone
}

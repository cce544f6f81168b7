package queues

import (
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/deadletters"
	"millrace/node/internal/share"
	"millrace/node/internal/shares"
	"millrace/partition"
)

// Service serves queries about the queues of the partitions that this broker leads.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker  *core.Broker
	shares  *shares.Service
	letters *deadletters.Service
}

// New returns the service for a broker.
func New(b *core.Broker, s *shares.Service, d *deadletters.Service) *Service {
	service := &Service{broker: b, shares: s, letters: d}
	service.Feature = core.Feature{Name: "queues", AdminCalls: service.adminCalls(), OwnProblems: service.ownProblems}
	return service
}

// Short names for the types of package adminapi.
type (
	Report  = adminapi.QueueReport
	Totals  = adminapi.QueueTotals
	Status  = adminapi.QueueStatus
	Holder  = adminapi.QueueHolder
	Range   = adminapi.QueueRange
	Replay  = adminapi.QueueReplay
	Letter  = adminapi.QueueLetter
	Outcome = adminapi.QueueOutcome
	Counts  = adminapi.Counts
)

func (s *Service) adminCalls() []core.AdminCall {
	describe := core.Needs(access.Group, access.Describe).And(access.Topic, access.Describe)
	read := core.Needs(access.Group, access.Read).And(access.Topic, access.Read)
	return []core.AdminCall{
		core.AdminPerResource(adminapi.CallQueueTotals, describe, s.serveTotals),
		core.AdminPerResource(adminapi.CallQueueDescribe, describe, s.serveDescribe),
		core.AdminPerResource(adminapi.CallQueueExplain, describe, withReport(s.explain)),
		core.AdminPerResource(adminapi.CallQueueReplay, read, withReport(s.replay)),
		core.AdminPerResource(adminapi.CallQueueOpen, read, s.open),
		core.AdminPerResource(adminapi.CallQueueHolds, core.Needs(access.Topic, access.Describe), s.holds),
		core.AdminPerResource(adminapi.CallQueueDelays, core.Needs(access.Topic, access.Describe), s.delays),
	}
}

func (s *Service) serveTotals(c *core.Request, _ *struct{}) (*Report, error) {
	totals := slices.DeleteFunc(s.totals(), func(t Totals) bool { return !visible(c, t.Group, t.Topic) })
	if len(totals) == 0 {
		return &Report{}, nil
	}
	letters, delayed := findLetterTopics(s.broker.Store.Catalog()), s.unreadDelays(c)
	for i := range totals {
		t := &totals[i]
		t.LetterTarget = letters.target(c, t.Group)
		t.Delayed += delayed[[2]string{t.Group, t.Topic}]
	}
	return &Report{Totals: totals}, nil
}

// unreadDelays counts the delayed records that no fetch has reached, by group and topic.
func (s *Service) unreadDelays(c *core.Request) map[[2]string]int64 {
	image, ahead, counts := s.broker.Store.Catalog(), s.shares.NewLookahead(), map[[2]string]int64{}
	s.eachQueue(func(group string, t *catalog.Topic, id partition.ID) {
		if !s.broker.TopicConfig(image, t).DeliverAtTimestamp || !visible(c, group, t.Name) {
			return
		}
		key := share.Key{Group: group, Topic: t.ID, Partition: id.Index}
		if led, code := s.shares.Describe(key); code == wire.ErrNone {
			known := led.Delayed
			ahead.AddDelayed(key, &led, false)
			counts[[2]string{group, t.Name}] += led.Delayed - known
		}
	})
	return counts
}

func (s *Service) ownProblems(image *catalog.Image) (all []health.Problem) {
	for _, t := range s.totals() {
		all = append(all, health.OfQueue(s.broker.Config.NodeID, t)...)
		if full := s.broker.CopiesOverBudget(image, t.Group, t.Topic); full != nil && !t.CopiesDenied {
			all = append(all, health.OfOmittedCopies(t.Group, t.Topic, full.Prefix))
		}
	}
	return s.addCompacted(all)
}

func (s *Service) serveDescribe(c *core.Request, q *adminapi.QueueDescribeRequest) (*Report, error) {
	return &Report{Statuses: s.describe(c, string(q.Group))}, nil
}

// withReport returns the handler for a function that fills in a report.
func withReport[Q any](fill func(*core.Request, *Q, *Report) wire.ErrorCode) core.AdminHandler[Q, Report] {
	return func(c *core.Request, q *Q) (*Report, error) {
		r := new(Report)
		if code := fill(c, q, r); code != wire.ErrNone {
			r.Error = int16(code)
			return r, code
		}
		return r, nil
	}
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

func (s *Service) totals() (list []Totals) {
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
		counts := letters[[2]string{t.Group, t.Topic}]
		counts.Locked, counts.Delayed, counts.BehindKey = t.Locked, t.Delayed, t.BehindKey
		counts.Blocked, counts.KeyLimit, counts.RetentionUsed = t.Blocked, t.KeyLimit, t.RetentionUsed
		counts.Expiring, counts.GivenUp, counts.Skipped = t.Expiring, t.GivenUp, t.Skipped
		if s.broker.Host.Clock.Wall().Sub(t.RemovedAt) < shares.RemovalReported {
			counts.Removed = t.Removed
		}
		sum := Totals{Group: t.Group, Topic: t.Topic, Lag: t.Lag, Counts: counts}
		if topic, exists := s.broker.Store.Catalog().Topic(t.Topic); exists {
			sum.Hold = s.holdOf(t.Group, topic)
			sum.CopiesDenied = s.broker.CopiesDenied(s.broker.Store.Catalog(), t.Group, t.Topic)
		}
		list = append(list, sum)
	}
	return list
}

// authorize checks an operation on the query's group and topic, and finds the topic.
func authorize(c *core.Request, q adminapi.QueueID, to access.Operation) (*catalog.Topic, wire.ErrorCode) {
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

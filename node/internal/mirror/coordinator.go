package mirror

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
	"millrace/partition"
)

// coordinatorCall is the work on a request at its coordinator. offsetsRequest is nil for a followRequest.
type coordinatorCall struct {
	ask      func(group.Request) *host.Future[group.Response]
	groups   *groups.Service
	image    *catalog.Image
	deadline host.Instant
}

// awaitGroup waits for the coordinator's response to a request.
func awaitGroup[R group.Response](c *coordinatorCall, q group.Request, f *host.Future[group.Response]) R {
	a, ok := f.GetUntil(c.deadline)
	if !ok {
		a = group.ErrorResponse(q, wire.ErrCoordinatorNotAvailable)
	}
	return a.(R)
}

// atCoordinator begins a call, once this broker is confirmed to lead a partition of the offsets topic.
func (s *Service) atCoordinator(index int32) (*coordinatorCall, error) {
	all := s.groups.Current()
	c := &coordinatorCall{groups: s.groups, deadline: s.now().Add(4 * time.Second)}
	at, code := s.broker.Store.Lookup(all.Topic(), index)
	if code != wire.ErrNone || int(index) >= all.Len() {
		return c, wire.ErrNotCoordinator
	}
	c.ask = func(request group.Request) *host.Future[group.Response] { return all.Ask(index, request) }
	err := core.AwaitEntry(s.tasks.Tasks(), at.Shard, at.Shard.ReadIndex())
	if err == nil {
		c.image, err = s.broker.Latest() // a late request must not change offsets after a failover
	}
	return c, err
}

func (s *Service) serveOffsets(q *offsetsRequest) (r offsetsResponse) {
	c, err := s.atCoordinator(q.Index)
	var beyond []groupOffsets
	if err == nil {
		beyond, err = c.findBeyond(q.Limits)
	}
	if err == nil {
		r.InUse, err = c.commit(beyond)
	}
	r.Outcome = core.OutcomeOf(err)
	return r
}

// findBeyond returns the groups that are beyond a limit.
func (c *coordinatorCall) findBeyond(all []committed) (beyond []groupOffsets, _ error) {
	limits := map[partition.ID]committed{}
	for _, l := range all {
		limits[partition.ID{Topic: l.Topic, Index: l.Partition}] = l
	}
	q := &group.ObserveRequest{Most: math.MaxInt32}
	seen := awaitGroup[*group.ObserveResponse](c, q, c.ask(q))
	for _, o := range seen.Offsets {
		if t, ok := c.image.Topic(o.Topic); ok {
			if l, limited := limits[partition.ID{Topic: t.ID, Index: o.Partition}]; limited && o.Offset > l.Offset {
				beyond = append(beyond, groupOffsets{o.Group, []committed{l}})
			}
		}
	}
	return beyond, seen.Error.Err()
}

func (c *coordinatorCall) commit(groups []groupOffsets) (inUse []string, failure error) {
	var requests []*group.OffsetCommitRequest
	var responses []*host.Future[group.Response]
	for _, g := range groups {
		q, err := c.changes(g)
		failure = cmp.Or(failure, err)
		if err == nil && len(q.Topics) > 0 {
			requests = append(requests, q)
			responses = append(responses, c.ask(q))
		}
	}
	for i, q := range requests {
		code := wire.ErrNone
		for _, t := range awaitGroup[*group.OffsetCommitResponse](c, q, responses[i]).Topics {
			for _, p := range t.Partitions {
				code = cmp.Or(code, p.Error)
			}
		}
		switch code {
		case wire.ErrNone:
		case wire.ErrUnknownMemberId, wire.ErrIllegalGeneration, wire.ErrRebalanceInProgress:
			inUse = append(inUse, q.GroupID)
		default:
			failure = fmt.Errorf("group %q: %w", q.GroupID, code)
		}
	}
	return inUse, failure
}

// changes returns the commit of those offsets that should replace a group's own.
func (c *coordinatorCall) changes(g groupOffsets) (*group.OffsetCommitRequest, error) {
	fetch := &group.OffsetFetchRequest{GroupID: g.Group, All: true, MemberEpoch: -1}
	a, own := awaitGroup[*group.OffsetFetchResponse](c, fetch, c.ask(fetch)), map[partition.ID]group.FetchedPartition{}
	for _, fetched := range a.Topics {
		if t, ok := c.image.Topic(fetched.Topic); ok {
			for _, p := range fetched.Partitions {
				own[partition.ID{Topic: t.ID, Index: p.Partition}] = p
			}
		}
	}
	q := &group.OffsetCommitRequest{GroupID: g.Group, Generation: -1, Retention: -1, KeepOwner: true}
	for _, o := range g.Offsets {
		t, ok := c.image.TopicByID(o.Topic)
		if !ok || c.image.Importing(o.Topic) == nil {
			continue
		}
		was, has := own[partition.ID{Topic: o.Topic, Index: o.Partition}]
		if has && o.Offset == was.Offset && was.Metadata == "" {
			continue
		}
		if n := len(q.Topics); n == 0 || q.Topics[n-1].Topic != t.Name {
			q.Topics = append(q.Topics, group.CommitTopic{Topic: t.Name, TopicID: t.ID})
		}
		last := &q.Topics[len(q.Topics)-1]
		last.Partitions = append(last.Partitions,
			group.CommitPartition{Partition: o.Partition, Offset: o.Offset, LeaderEpoch: -1})
	}
	return q, a.Error.Err()
}

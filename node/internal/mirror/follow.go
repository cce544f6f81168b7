package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/group/sharegroup"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
	"millrace/partition"
)

// followRequest is the request of callFollow, for one partition of the offsets topic.
type followRequest struct {
	Index int32
	// Version must still be that of the mirror. A planned failover changes it, so that no older reading replaces its own.
	Mirror  string
	Version uint64
	Groups  []sourceOffsets
	DryRun  bool
	// Survey asks only for the names of the groups.
	Survey bool
	// SharesOnly leaves the offsets of consumer groups alone.
	SharesOnly bool `json:",omitempty"`
}

type sourceOffsets struct {
	Group   string
	Share   bool
	Offsets []group.SourceOffset
}

type followResponse struct {
	core.Outcome
	// Offsets are those in mirrored topics.
	Offsets []ownedOffset
	// Reset are the share groups that have got their start offsets, and InUse those that have members or locks.
	Reset, InUse []string
	// MirroredGroups have offsets in mirrored topics, and LocalGroups in those that are owned here.
	MirroredGroups, LocalGroups []string
	// Occupied groups have members, and those of Reading subscribe to a mirrored topic.
	Occupied, Reading []string `json:",omitempty"`
	// Subscribed has the topics of each group of Occupied that are mirrored or have failed over.
	Subscribed map[string][]string `json:",omitempty"`
}

type ownedOffset struct {
	Group string
	group.OwnedOffset
}

// parallelCalls keeps a round and a failover together below the limit of concurrent calls to one broker.
const parallelCalls = 3

// askCoordinators sends each coordinator its part of a request, and joins the responses, also after an error.
func (s *syncer) askCoordinators(q followRequest) (all followResponse, _ error) {
	t, err := s.offsetsTopic(len(q.Groups) > 0 && !q.DryRun)
	if t == nil {
		return all, err
	}
	parts := make([][]sourceOffsets, len(t.Partitions))
	responses := make([]followResponse, len(t.Partitions))
	for _, g := range q.Groups {
		i := group.PartitionOf(g.Group, int32(len(parts)))
		parts[i] = append(parts[i], g)
	}
	err = s.tasks.Tasks().Each("mirror.offsets", len(parts), parallelCalls, func(i int) error {
		part := followRequest{int32(i), s.link.Name, s.link.version, parts[i], q.DryRun, q.Survey, q.SharesOnly}
		r, err := s.follow.ToLeader(partition.ID{Topic: t.ID, Index: part.Index}, &part)
		r.Outcome = core.OutcomeOf(cmp.Or(err, r.Err())) // the other coordinators still get theirs
		responses[i] = r
		return nil
	})
	all.Subscribed = map[string][]string{}
	for _, r := range responses {
		maps.Copy(all.Subscribed, r.Subscribed)
		err = cmp.Or(err, r.Err())
		all.Offsets = append(all.Offsets, r.Offsets...)
		all.Reset = append(all.Reset, r.Reset...)
		all.InUse = append(all.InUse, r.InUse...)
		all.MirroredGroups = append(all.MirroredGroups, r.MirroredGroups...)
		all.LocalGroups = append(all.LocalGroups, r.LocalGroups...)
		all.Occupied = append(all.Occupied, r.Occupied...)
		all.Reading = append(all.Reading, r.Reading...)
	}
	slices.Sort(all.MirroredGroups)
	slices.Sort(all.LocalGroups)
	return all, err
}

func (s *Service) serveFollow(q *followRequest) (r followResponse) {
	turn := s.following[uint(q.Index)%uint(len(s.following))]
	turn.Acquire()
	defer turn.Release()
	c, err := s.atCoordinator(q.Index)
	if err == nil {
		err = c.follow(q, &r)
	}
	r.Outcome = core.OutcomeOf(err)
	return r
}

func (c *coordinatorCall) follow(q *followRequest, r *followResponse) error {
	l := new(Link) // it stays empty for `mirror check`
	if c.image.Document(linkPrefix+q.Mirror, l) != q.Version {
		return errors.New("the mirror was changed concurrently")
	}
	observe := &group.ObserveRequest{Most: math.MaxInt32, Readers: true}
	seen := awaitGroup[*group.ObserveResponse](c, observe, c.ask(observe))
	for _, o := range seen.Offsets {
		t, exists := c.image.Topic(o.Topic)
		switch {
		case !exists:
		case l.copies(c.image, t.ID):
			r.MirroredGroups = append(r.MirroredGroups, o.Group)
		case l.isLocal(c.image, t):
			r.LocalGroups = append(r.LocalGroups, o.Group)
		}
	}
	r.MirroredGroups = slices.Compact(r.MirroredGroups)
	r.LocalGroups = slices.Compact(r.LocalGroups)
	r.addMembers(c.image, l, seen.Readers)
	failure := seen.Error.Err()
	if failure != nil || q.Survey {
		return failure
	}
	// A group that the source has not listed gets a request too, whose response has the offsets that it has here.
	offsets := map[string][]group.SourceOffset{}
	for _, id := range r.MirroredGroups {
		offsets[id] = nil
	}
	for _, g := range q.Groups {
		if !g.Share {
			offsets[g.Group] = g.Offsets
		} else if !q.DryRun {
			failure = cmp.Or(c.resetShareGroup(g, r), failure)
		}
	}
	if q.SharesOnly {
		return failure
	}
	var requests []*group.MirrorRequest
	var responses []*host.Future[group.Response]
	for _, id := range slices.Sorted(maps.Keys(offsets)) {
		request := &group.MirrorRequest{GroupID: id, Offsets: offsets[id], DryRun: q.DryRun}
		requests = append(requests, request)
		responses = append(responses, c.ask(request))
	}
	for i, request := range requests {
		a := awaitGroup[*group.MirrorResponse](c, request, responses[i])
		if a.Error != wire.ErrNone {
			failure = fmt.Errorf("group %q: %w", request.GroupID, a.Error)
		}
		for _, o := range a.Offsets {
			if t, ok := c.image.Topic(o.Topic); ok && l.copies(c.image, t.ID) {
				r.Offsets = append(r.Offsets, ownedOffset{request.GroupID, o})
			}
		}
	}
	return failure
}

func (r *followResponse) addMembers(image *catalog.Image, l *Link, readers []group.Reader) {
	mirrored := func(topic string) bool {
		t, exists := image.Topic(topic)
		return exists && l.copies(image, t.ID)
	}
	r.Subscribed = map[string][]string{}
	for _, g := range readers {
		if g.Members == 0 {
			continue
		}
		r.Occupied = append(r.Occupied, g.Group)
		if slices.ContainsFunc(g.Subscribed, mirrored) {
			r.Reading = append(r.Reading, g.Group)
		}
		topics := slices.DeleteFunc(slices.Clone(g.Subscribed), func(topic string) bool { return !l.has(image, topic) })
		if len(topics) > 0 {
			r.Subscribed[g.Group] = topics
		}
	}
}

// resetShareGroup gives a share group its start offsets, which discards the state of its queues here.
func (c *coordinatorCall) resetShareGroup(g sourceOffsets, r *followResponse) error {
	alter := new(sharegroup.AlterOffsets)
	for _, o := range g.Offsets {
		if t, ok := c.image.TopicByID(o.TopicID); ok {
			topic := group.Topic{ID: t.ID, Name: t.Name, Partitions: int32(len(t.Partitions))}
			alter.Offsets = append(alter.Offsets, sharegroup.Offset{Topic: topic, Partition: o.Partition, Start: startOf(o)})
		}
	}
	code, _ := c.groups.CheckLocks(g.Group, groups.AllQueues, c.deadline)
	if code == wire.ErrNone {
		q := &group.KindRequest{GroupID: g.Group, Body: alter}
		code = awaitGroup[*group.KindResponse](c, q, c.ask(q)).Error
	}
	switch code {
	case wire.ErrNone:
		r.Reset = append(r.Reset, g.Group)
	case wire.ErrNonEmptyGroup:
		r.InUse = append(r.InUse, g.Group)
	default:
		return fmt.Errorf("share group %q: %w", g.Group, code)
	}
	return nil
}

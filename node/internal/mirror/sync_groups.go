package mirror

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

// committed is the limit for the offsets of all groups in a partition.
type committed struct {
	Topic     catalog.ID
	Partition int32
	Offset    int64
}

type groupOffsets struct {
	Group   string
	Offsets []committed
}

// offsetsRequest is the request of callOffsets, for one partition of the offsets topic.
type offsetsRequest struct {
	Index int32
	// Limits lower the offsets of all groups that are beyond them.
	Limits []committed
}

type offsetsResponse struct {
	core.Outcome
	InUse []string
}

// sourceGroups returns the groups of all brokers of the source, or those that could be read.
func (s *syncer) sourceGroups(at *source.Cluster, stable bool) ([]source.Group, error) {
	all, err := s.listGroups(at, stable)
	if err != nil { // a start must not stand in for a commit that could not be read
		return all, err
	}
	return s.withStarts(all), nil
}

func (s *syncer) listGroups(at *source.Cluster, stable bool) (all []source.Group, failure error) {
	for _, broker := range at.Brokers {
		some, err := s.client.Groups(broker, s.link.groupFilter(), stable)
		if err == nil {
			s.activity().observe(some, s.now())
		}
		all = append(all, some...)
		failure = cmp.Or(failure, err)
	}
	// No broker lists the groups of a coordinator that is down.
	if lacksCoordinator(at) {
		failure = cmp.Or(failure, errors.New("a group coordinator of the source is unavailable"))
	}
	if !stable || failure != nil {
		return all, failure
	}
	// Nor does any list those of a coordinator that has moved between two requests.
	now, err := s.client.Metadata(nil)
	if err != nil {
		return all, err
	}
	if !slices.Equal(now.Topic(core.OffsetsTopic).Partitions, at.Topic(core.OffsetsTopic).Partitions) {
		return all, errors.New("a group coordinator of the source has moved")
	}
	return all, nil
}

// awaitsMatch reports whether a partition that does not follow its source is expected to do so soon. p is nil if no leader
// has reported it.
func awaitsMatch(p *PartitionStatus) bool { return p == nil || !p.Paused }

// limitOffsets lowers the offsets of all groups to some limits. It returns the groups that stay beyond them, because they have members.
func (s *Service) limitOffsets(limits []committed) (inUse []string, err error) {
	t, err := s.offsetsTopic(false)
	if t == nil || len(limits) == 0 {
		return nil, err
	}
	responses := make([]offsetsResponse, len(t.Partitions))
	err = s.tasks.Tasks().Each("mirror.offsets", len(responses), 8, func(i int) (err error) {
		q := &offsetsRequest{Index: int32(i), Limits: limits}
		responses[i], err = s.offsets.ToLeader(partition.ID{Topic: t.ID, Index: q.Index}, q)
		if err != nil {
			responses[i].Outcome = core.OutcomeOf(err) // the other coordinators still get theirs
		}
		return nil
	})
	for _, r := range responses {
		inUse = append(inUse, r.InUse...)
		err = cmp.Or(err, r.Err())
	}
	slices.Sort(inUse)
	return slices.Compact(inUse), err
}

// offsetsTopic returns the topic of the group coordinators, or nil.
func (s *Service) offsetsTopic(create bool) (_ *catalog.Topic, err error) {
	b := s.broker
	if _, exists := b.Store.Catalog().Topic(core.OffsetsTopic); !exists && create {
		err = core.ResultError(b.Topics.Create(b.InternalRequest(), s.groups.NewOffsetsTopic(), s.now().Add(5*time.Second)))
	}
	if t, exists := b.Store.Catalog().Topic(core.OffsetsTopic); exists {
		return t, nil
	}
	return nil, err
}

package mirror

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

type offsetKey struct {
	group string
	id    partition.ID
}

// committed is an offset for a group. It replaces a lower one, and a higher one only as Lowers says: a group that already reads the
// mirror must keep its progress.
type committed struct {
	Topic     catalog.ID
	Partition int32
	Offset    int64
	Metadata  string
	Lowers    lowering
}

type lowering int8

const (
	lowersNone lowering = iota
	// lowersCopies replaces an offset without a leader epoch, which a mirror has probably written.
	lowersCopies
	// lowersAny is for an offset that has gone back at the source.
	lowersAny
)

type groupOffsets struct {
	Group   string
	Offsets []committed
}

// offsetsRequest is the request of callOffsets, for one partition of the offsets topic.
type offsetsRequest struct {
	Index  int32
	Groups []groupOffsets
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

// loweringFor says which higher offsets an offset of the source replaces. previous is the one that was copied last, if known.
func loweringFor(offset, previous int64, known bool) lowering {
	switch {
	case !known:
		return lowersCopies
	case offset < previous:
		return lowersAny
	}
	return lowersNone
}

// commitUnowned is copyOffsets below level 7, where no owner is recorded.
func (s *syncer) commitUnowned(groups []source.Group, here gathered) error {
	image, copied := s.broker.Store.Catalog(), map[offsetKey]int64{}
	var all []groupOffsets
	for _, g := range groups {
		var offsets []committed
		for _, o := range g.Offsets {
			t := s.mirrored(image, o.Topic)
			if t == nil || g.Share || o.Unstable || s.TopicCodes[o.Topic] == codeRecreated {
				continue
			}
			key := offsetKey{g.ID, partition.ID{Topic: t.ID, Index: o.Partition}}
			was, known := s.copied[key]
			p := here.partitions[key.id]
			if p == nil || !p.Matched {
				s.skipped = s.skipped || awaitsMatch(p)
				if known {
					copied[key] = was
				}
				continue
			}
			c := committed{Topic: t.ID, Partition: o.Partition, Offset: min(o.Offset, p.End), Metadata: o.Metadata}
			c.Lowers = loweringFor(o.Offset, was, known)
			copied[key] = o.Offset
			offsets = append(offsets, c)
		}
		if len(offsets) > 0 {
			all = append(all, groupOffsets{g.ID, offsets})
		}
	}
	inUse, err := s.commit(all, nil)
	if err == nil {
		s.copied, s.Groups, s.InUse = copied, len(all), inUse
	}
	return err
}

// awaitsMatch reports whether a partition that does not follow its source is expected to do so soon. p is nil if no leader
// has reported it.
func awaitsMatch(p *PartitionStatus) bool { return p == nil || !p.Paused }

// limitOffsets lowers the offsets of all groups to some limits. It returns the groups that stay beyond them, because they have members.
func (s *Service) limitOffsets(limits []committed) (inUse []string, err error) {
	inUse, err = s.commit(nil, limits)
	slices.Sort(inUse)
	return slices.Compact(inUse), err
}

// commit sends offsets and limits to the coordinators, and returns the groups that have members.
func (s *Service) commit(groups []groupOffsets, limits []committed) (inUse []string, err error) {
	t, err := s.offsetsTopic(len(groups) > 0)
	if t == nil {
		return nil, err
	}
	requests := make([]offsetsRequest, len(t.Partitions))
	responses := make([]offsetsResponse, len(t.Partitions))
	for _, g := range groups {
		q := &requests[group.PartitionOf(g.Group, int32(len(requests)))]
		q.Groups = append(q.Groups, g)
	}
	err = s.tasks.Tasks().Each("mirror.offsets", len(requests), 8, func(i int) (err error) {
		q := &requests[i]
		q.Index, q.Limits = int32(i), limits
		if len(q.Groups)+len(limits) == 0 {
			return nil
		}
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
	return inUse, err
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

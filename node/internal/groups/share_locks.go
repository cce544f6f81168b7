package groups

import (
	"cmp"
	"fmt"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group/sharegroup"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
)

// The lock of an HTTP worker can outlast its member, so a share group without members may still have running jobs.
// The leaders are asked before its queues are discarded. A lock that begins after the question comes with a member,
// which stays for longer than the question takes, and for which the coordinator refuses the change.

// AllQueues selects every queue of a group for CheckLocks.
func AllQueues(share.Key) bool { return true }

// Leaders returns the access to the leaders of the share groups' partitions.
func (s *Service) Leaders() share.Leaders { return s.leaders }

// httpQueues returns the selected queues in which HTTP workers may hold locks. This broker must coordinate the group.
func (s *Service) httpQueues(id string, selects func(share.Key) bool, by host.Instant) ([]share.Key, wire.ErrorCode) {
	r := s.askKind(id, &sharegroup.ListQueues{}, by)
	if r.Error != wire.ErrNone {
		return nil, r.Error
	}
	var keys []share.Key
	for _, q := range r.Body.([]sharegroup.TopicQueues) {
		for _, partition := range q.Partitions {
			key := share.Key{Group: id, Topic: q.Topic, Partition: partition}
			_, discarded := q.Ordered[partition]
			if q.HTTP && !discarded && selects(key) {
				keys = append(keys, key)
			}
		}
	}
	return keys, wire.ErrNone
}

// sumLocks adds up the locks in the queues of existing partitions. Its error is the first of a leader.
func (s *Service) sumLocks(keys []share.Key, release bool, deadline host.Instant) (sum share.Locks) {
	if len(keys) == 0 {
		return sum
	}
	for _, l := range s.leaders.HTTPLocks(keys, release, deadline) {
		switch l.Error {
		case wire.ErrNone:
			sum.Records += l.Records
		case wire.ErrUnknownTopicId, wire.ErrUnknownTopicOrPartition:
		default:
			sum.Error = cmp.Or(sum.Error, l.Error)
		}
	}
	return sum
}

// CheckLocks returns NON_EMPTY_GROUP with a message if HTTP workers hold locks in the selected queues of a group, or
// if a leader cannot tell. This broker must coordinate the group, which may be of any type.
func (s *Service) CheckLocks(id string, selects func(share.Key) bool, by host.Instant) (wire.ErrorCode, string) {
	keys, code := s.httpQueues(id, selects, by)
	if code != wire.ErrNone {
		return code, ""
	}
	switch sum := s.sumLocks(keys, false, by); {
	case sum.Records > 0:
		const text = "HTTP workers hold locks on %d of the group's records. Wait, or run `millrace queue unlock`."
		return wire.ErrNonEmptyGroup, fmt.Sprintf(text, sum.Records)
	case sum.Error != wire.ErrNone:
		return wire.ErrNonEmptyGroup, "HTTP workers may hold locks in a partition whose leader is unavailable."
	}
	return wire.ErrNone, ""
}

// checkLocks is CheckLocks for an authorized request.
func (s *Service) checkLocks(c *core.Request, id string, selects func(share.Key) bool) (wire.ErrorCode, string) {
	defer c.EndWait(c.BeginWait())
	return s.CheckLocks(id, selects, c.Now().Add(sharegroup.OrderTimeout))
}

// unlockQueues serves adminapi.CallQueueUnlock. It needs the permissions of a reset.
func (s *Service) unlockQueues(c *core.Request, q *adminapi.QueueUnlockRequest) (*adminapi.QueueUnlocked, error) {
	id := string(q.Group)
	if code := c.Authorize(core.OnGroup(access.Read, id)); code != wire.ErrNone {
		return nil, code
	}
	image := c.LatestCatalog()
	defer c.EndWait(c.BeginWait())
	deadline := c.Now().Add(sharegroup.OrderTimeout)
	exists := func(key share.Key) bool {
		_, ok := image.TopicByID(key.Topic)
		return ok
	}
	keys, code := s.httpQueues(id, exists, deadline)
	if code != wire.ErrNone {
		return nil, code
	}
	for _, key := range keys {
		t, _ := image.TopicByID(key.Topic)
		if code := c.Authorize(core.OnTopic(access.Read, t.Name)); code != wire.ErrNone {
			return nil, code
		}
	}
	// The line precedes the writes, whose outcome may remain unknown.
	c.AuditChange(core.OnGroup(access.Read, id), "locks of HTTP workers released")
	sum := s.sumLocks(keys, true, deadline)
	return &adminapi.QueueUnlocked{Released: sum.Records, Incomplete: sum.Error != wire.ErrNone}, nil
}

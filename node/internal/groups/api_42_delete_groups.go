package groups

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/group/sharegroup"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// deleteGroups deletes empty groups and their offsets. As in Kafka, a duplicate group appears once in the response.
//
// Versions: 2 adds tagged fields; 3 an error message, which only streams groups use.
func (s *Service) deleteGroups(c *core.Request, q *wire.DeleteGroupsRequest) wire.Message {
	a := wire.NewDeleteGroupsResponse()
	var requests []*group.DeleteRequest
	var answers []*host.Future[group.Response]
	checksEnd := Deadline(c)
	seen := make(map[string]bool, len(q.GroupsNames))
	for _, id := range q.GroupsNames {
		if !seen[id] {
			seen[id] = true
			r := &group.DeleteRequest{GroupIDs: []string{id}}
			requests, answers = append(requests, r), append(answers, s.askUnlessLocked(c, id, r, checksEnd))
		}
	}
	deadline := Deadline(c)
	var shares []string
	for i, r := range requests {
		answer, ok := core.AwaitOutcome(c, answers[i], deadline)
		if !ok {
			answer = group.ErrorResponse(r, wire.ErrCoordinatorNotAvailable)
		}
		for _, g := range answer.(*group.DeleteResponse).Groups {
			a.Results = append(a.Results, wire.DeleteGroupsResponseDeletableGroupResult{GroupId: g.GroupID, ErrorCode: g.Error})
			if g.Error == wire.ErrNone && g.Kind == sharegroup.Name {
				c.AuditChange(core.OnGroup(access.Delete, g.GroupID), "share group deleted")
				shares = append(shares, g.GroupID)
			}
		}
	}
	deadline = c.Now().Add(sharegroup.OrderTimeout)
	for _, id := range shares {
		s.deliverPending(c, id, deadline)
	}
	return a
}

// askUnlessLocked is ask for the deletion of a group, unless HTTP workers hold its locks.
func (s *Service) askUnlessLocked(
	c *core.Request, id string, r *group.DeleteRequest, deadline host.Instant,
) *host.Future[group.Response] {
	code := wire.ErrNone
	if c.Allowed(core.OnGroup(access.Delete, id)) { // otherwise ask denies it
		c.Blocked(func() { code, _ = s.CheckLocks(id, AllQueues, deadline) })
	}
	if code != wire.ErrNone {
		return host.Done(s.broker.Host.Tasks, group.ErrorResponse(r, code))
	}
	return s.ask(c, id, r)
}

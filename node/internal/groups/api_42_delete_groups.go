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
	seen := make(map[string]bool, len(q.GroupsNames))
	for _, id := range q.GroupsNames {
		if !seen[id] {
			seen[id] = true
			r := &group.DeleteRequest{GroupIDs: []string{id}}
			requests, answers = append(requests, r), append(answers, s.ask(c, id, r))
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

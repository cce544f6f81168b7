package groups

import (
	"cmp"
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// listGroups lists the groups that this broker coordinates, sorted by id. It confirms its leadership first and fails if it
// cannot, since a client could not detect an incomplete list.
//
// Versions: 3 adds tagged fields; 4 states and a filter for them; 5 types and a filter for them.
func (s *Service) listGroups(c *core.Request, q *wire.ListGroupsRequest) wire.Message {
	r := &group.ListRequest{States: q.StatesFilter, Types: q.TypesFilter}
	deadline := Deadline(c)
	all := c.Allowed(core.OnCluster(access.Describe))
	a := wire.NewListGroupsResponse()
	now := s.coordinators.Current()
	answers, code := core.AskLocalCoordinators[group.Request, group.Response](c, now, r, deadline)
	a.ErrorCode = code
	for i, f := range answers {
		if f == nil {
			continue // another broker lists them
		}
		listed := awaitGroup[*group.ListResponse](c, f, r, deadline)
		switch listed.Error {
		case wire.ErrNone:
		case wire.ErrNotCoordinator:
			a.ErrorCode = cmp.Or(a.ErrorCode, s.broker.LoadError(now.Topic(), i))
			continue
		default:
			a.ErrorCode = listed.Error
		}
		for _, g := range listed.Groups {
			if !all && !c.Allowed(core.OnGroup(access.Describe, g.GroupID)) {
				continue
			}
			a.Groups = append(a.Groups, wire.ListGroupsResponseListedGroup{
				GroupId: g.GroupID, ProtocolType: g.ProtocolType, GroupState: g.State, GroupType: g.Type,
			})
		}
	}
	if a.ErrorCode != wire.ErrNone {
		a.Groups = nil
	}
	slices.SortFunc(a.Groups, func(x, y wire.ListGroupsResponseListedGroup) int { return cmp.Compare(x.GroupId, y.GroupId) })
	return a
}

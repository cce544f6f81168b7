package groups

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// describeGroups describes groups and their members.
//
// Versions: 3 adds authorized operations; 4 instance ids; 5 tagged fields, one of which requests a GroupInfo; 6 returns
// GROUP_ID_NOT_FOUND for an unknown group, which earlier versions report as Dead.
func (s *Service) describeGroups(c *core.Request, q *wire.DescribeGroupsRequest) wire.Message {
	requests := make([]group.Request, len(q.Groups))
	for i, id := range q.Groups {
		requests[i] = &group.DescribeRequest{GroupIDs: []string{id}, GroupIDNotFound: c.Version >= 6}
	}
	a := wire.NewDescribeGroupsResponse()
	for _, described := range s.readGroups(c, q.Groups, requests, Deadline(c)) {
		d := described.(*group.DescribeResponse)
		g := describedGroup(&d.Groups[0])
		if q.IncludeAuthorizedOperations && g.ErrorCode == wire.ErrNone {
			g.AuthorizedOperations = c.AuthorizedOperations(core.GroupOperations, access.Group, g.GroupId)
		}
		if q.MillraceTell {
			g.MillraceTold = s.groupInfo(c, g.GroupId)
		}
		a.Groups = append(a.Groups, g)
	}
	return a
}

func describedGroup(d *group.Description) wire.DescribeGroupsResponseDescribedGroup {
	g := wire.NewDescribeGroupsResponseDescribedGroup()
	g.ErrorCode, g.ErrorMessage, g.GroupId = d.Error, core.NullString(d.ErrorMessage), d.GroupID
	g.GroupState, g.ProtocolType, g.ProtocolData = d.State, d.ProtocolType, d.ProtocolName
	g.AuthorizedOperations = core.NoOperations
	for _, m := range d.Members {
		g.Members = append(g.Members, wire.DescribeGroupsResponseDescribedGroupMember{
			MemberId: m.MemberID, GroupInstanceId: core.NullString(m.InstanceID), ClientId: m.ClientID, ClientHost: m.ClientHost,
			MemberMetadata: m.Metadata, MemberAssignment: m.Assignment,
		})
	}
	return g
}

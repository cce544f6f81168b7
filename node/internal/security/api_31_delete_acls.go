package security

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// deleteACLs deletes and returns the ACLs that match the filters. It deletes by id, so an ACL that is recreated meanwhile stays.
//
// Versions: 2 adds tagged fields; 3 the User resource.
func (s *Service) deleteACLs(c *core.Request, q *wire.DeleteAclsRequest) wire.Message {
	a := wire.NewDeleteAclsResponse()
	a.FilterResults = make([]wire.DeleteAclsResponseFilterResult, len(q.Filters))
	refuse := func(code wire.ErrorCode, why *string) wire.Message {
		for i := range a.FilterResults {
			a.FilterResults[i] = wire.DeleteAclsResponseFilterResult{ErrorCode: code, ErrorMessage: why}
		}
		return a
	}
	if denied, why := c.AuthorizeCluster(access.Alter); denied != wire.ErrNone {
		return refuse(denied, why)
	}
	if s.broker.Rules == nil {
		return refuse(wire.ErrSecurityDisabled, core.NullString(noAuthorizer))
	}
	image, failed := c.LinearizableCatalog(c.ChangeDeadline(0))
	if failed.Error != wire.ErrNone {
		return refuse(failed.Error, core.NullString(failed.Message))
	}
	command := catalog.SetACLs{Remove: matchACLs(image, q.Filters, a.FilterResults)}
	if len(command.Remove) == 0 {
		return a
	}
	if result := changeACLs(c, command); result.Error != wire.ErrNone {
		return refuse(result.Error, core.NullString(result.Message))
	}
	return a
}

// matchACLs fills in the result of each filter, and returns the ACLs that any of them matches. It reads the ACLs once,
// because a tool may send a filter for each.
func matchACLs(
	image *catalog.Image, filters []wire.DeleteAclsRequestFilter, results []wire.DeleteAclsResponseFilterResult,
) (matched []catalog.ID) {
	var index filterIndex
	for i := range filters {
		f := &filters[i]
		filter, why := aclFilter(f.ResourceTypeFilter, f.PatternTypeFilter, f.Operation, f.PermissionType)
		if why != "" {
			results[i].ErrorCode, results[i].ErrorMessage = wire.ErrInvalidRequest, &why
			continue
		}
		filter.Name, filter.Principal, filter.Host = f.ResourceNameFilter, f.PrincipalFilter, f.HostFilter
		index.add(filter, i)
	}
	var positions []int
	for id, e := range image.ACLs.All {
		if positions = index.matching(positions[:0], &e.Entry); len(positions) > 0 {
			matched = append(matched, id)
		}
		for _, i := range positions {
			results[i].MatchingAcls = append(results[i].MatchingAcls, wire.DeleteAclsResponseMatchingAcl{
				ResourceType: int8(e.Resource), ResourceName: e.Name, PatternType: int8(e.Pattern),
				Principal: e.Principal, Host: e.Host, Operation: int8(e.Operation), PermissionType: permission(e.Allow),
			})
		}
	}
	return matched
}

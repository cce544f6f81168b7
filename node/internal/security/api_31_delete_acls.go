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
	var command catalog.SetACLs
	removed := map[catalog.ID]bool{}
	for i := range q.Filters {
		f, r := &q.Filters[i], &a.FilterResults[i]
		filter, why := aclFilter(f.ResourceTypeFilter, f.PatternTypeFilter, f.Operation, f.PermissionType)
		if why != "" {
			r.ErrorCode, r.ErrorMessage = wire.ErrInvalidRequest, &why
			continue
		}
		filter.Name, filter.Principal, filter.Host = f.ResourceNameFilter, f.PrincipalFilter, f.HostFilter
		for id, e := range image.ACLs.All {
			if !filter.Matches(&e.Entry) {
				continue
			}
			if !removed[id] {
				removed[id], command.Remove = true, append(command.Remove, id)
			}
			r.MatchingAcls = append(r.MatchingAcls, wire.DeleteAclsResponseMatchingAcl{
				ResourceType: int8(e.Resource), ResourceName: e.Name, PatternType: int8(e.Pattern),
				Principal: e.Principal, Host: e.Host, Operation: int8(e.Operation), PermissionType: permission(e.Allow),
			})
		}
	}
	if len(command.Remove) == 0 {
		return a
	}
	if result := changeACLs(c, command); result.Error != wire.ErrNone {
		return refuse(result.Error, core.NullString(result.Message))
	}
	return a
}

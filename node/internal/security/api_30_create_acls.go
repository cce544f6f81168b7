package security

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// createACLs creates all valid ACLs in one change. An existing ACL is not an error. It responds when every reachable broker
// enforces them.
//
// Versions: 2 adds tagged fields; 3 the User resource.
func (s *Service) createACLs(c *core.Request, q *wire.CreateAclsRequest) wire.Message {
	a := wire.NewCreateAclsResponse()
	a.Results = make([]wire.CreateAclsResponseAclCreationResult, len(q.Creations))
	var command catalog.SetACLs
	var made []int // request indexes
	denied, why := c.AuthorizeCluster(access.Alter)
	for i := range q.Creations {
		e, r := &q.Creations[i], &a.Results[i]
		entry := access.Entry{Resource: access.Resource(e.ResourceType), Pattern: access.Pattern(e.ResourcePatternType), Name: e.ResourceName,
			Principal: e.Principal, Host: e.Host, Operation: access.Operation(e.Operation), Allow: e.PermissionType == allows}
		switch err := entry.Check(); {
		case denied != wire.ErrNone:
			r.ErrorCode, r.ErrorMessage = denied, why
		case s.broker.Rules == nil:
			r.ErrorCode, r.ErrorMessage = wire.ErrSecurityDisabled, core.NullString(noAuthorizer)
		case err != nil:
			r.ErrorCode, r.ErrorMessage = wire.ErrInvalidRequest, core.NullString(err.Error())
		case e.PermissionType != allows && e.PermissionType != denies:
			r.ErrorCode, r.ErrorMessage = wire.ErrInvalidRequest, core.NullString(fmt.Sprintf("Invalid permissionType %d", e.PermissionType))
		default:
			command.Add, made = append(command.Add, catalog.ACL{ID: s.broker.Topics.NewID(), Entry: entry}), append(made, i)
		}
	}
	if len(made) == 0 {
		return a
	}
	result := changeACLs(c, command)
	for _, i := range made {
		a.Results[i].ErrorCode, a.Results[i].ErrorMessage = result.Error, &result.Message
	}
	return a
}

// changeACLs changes ACLs and waits until the reachable brokers have applied the change.
func changeACLs(c *core.Request, command catalog.SetACLs) catalog.Result {
	result := c.ChangeCatalog(command, c.ChangeDeadline(0), core.OnCluster(access.Alter))
	if result.Error == wire.ErrNone {
		c.Blocked(func() { c.Broker.AwaitApplied(result.Index, c.Now().Add(core.ApplyTimeout)) })
	}
	return result
}

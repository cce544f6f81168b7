package node

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
)

// createACLs makes access entries: all that are sound, in one change. One that is there already is no error. The answer
// comes when every broker that can be heard goes by them, see settle.
//
// Versions: 2 has tagged fields; 3 knows users.
func createACLs(b *Broker, c *call, q *wire.CreateAclsRequest) wire.Message {
	a := wire.NewCreateAclsResponse()
	a.Results = make([]wire.CreateAclsResponseAclCreationResult, len(q.Creations))
	var command catalog.SetACLs
	var made []int // places in the request
	denied, why := c.deniedCluster(access.Alter)
	for i := range q.Creations {
		e, r := &q.Creations[i], &a.Results[i]
		entry := access.Entry{Resource: access.Resource(e.ResourceType), Pattern: access.Pattern(e.ResourcePatternType), Name: e.ResourceName,
			Principal: e.Principal, Host: e.Host, Operation: access.Operation(e.Operation), Allow: e.PermissionType == allows}
		switch err := entry.Check(); {
		case denied != wire.ErrNone:
			r.ErrorCode, r.ErrorMessage = denied, why
		case b.rules == nil:
			r.ErrorCode, r.ErrorMessage = wire.ErrSecurityDisabled, text(noAuthorizer)
		case err != nil:
			r.ErrorCode, r.ErrorMessage = wire.ErrInvalidRequest, text(err.Error())
		case e.PermissionType != allows && e.PermissionType != denies:
			r.ErrorCode, r.ErrorMessage = wire.ErrInvalidRequest, text(fmt.Sprintf("Invalid permissionType %d", e.PermissionType))
		default:
			command.Add, made = append(command.Add, catalog.ACL{ID: b.topics.newID(), Entry: entry}), append(made, i)
		}
	}
	if len(made) == 0 {
		return a
	}
	result := c.changeAccess(command)
	for _, i := range made {
		a.Results[i].ErrorCode, a.Results[i].ErrorMessage = result.Error, &result.Message
	}
	return a
}

// changeAccess changes access entries and waits until the brokers go by them.
func (c *call) changeAccess(command catalog.SetACLs) catalog.Result {
	result := c.change(command, c.changeDeadline(0), onCluster(access.Alter))
	if result.Error == wire.ErrNone {
		c.blocked(func() { settle(c.broker, result.Index, c.now().Add(settleTime)) })
	}
	return result
}

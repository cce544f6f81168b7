package source

import (
	"millrace/net/wire"
	"millrace/node/access"
)

const (
	everyone     = "User:*"
	deny         = 2
	alterCluster = "ALTER on the cluster to fence it"
)

// Fence returns the ACL that DenyWrites creates for a topic.
func Fence(topic string) access.Entry {
	return access.Entry{
		Resource: access.Topic, Pattern: access.Literal, Name: topic,
		Principal: everyone, Host: access.Anything, Operation: access.Write,
	}
}

// DenyWrites creates an ACL for each topic that denies writes to everyone.
func (c *Client) DenyWrites(topics []string) error {
	q := new(wire.CreateAclsRequest)
	for _, name := range topics {
		q.Creations = append(q.Creations, wire.CreateAclsRequestAclCreation{
			ResourceType: int8(access.Topic), ResourceName: name, ResourcePatternType: int8(access.Literal),
			Principal: everyone, Host: access.Anything, Operation: int8(access.Write), PermissionType: deny,
		})
	}
	a, err := ask[*wire.CreateAclsResponse](c, c.known[0], q)
	for i := 0; err == nil && i < len(a.Results); i++ {
		err = Check(a.Results[i].ErrorCode, alterCluster)
	}
	return err
}

// AllowWrites deletes the ACLs of DenyWrites.
func (c *Client) AllowWrites(topics []string) error {
	q := new(wire.DeleteAclsRequest)
	for _, name := range topics {
		q.Filters = append(q.Filters, wire.DeleteAclsRequestFilter{
			ResourceTypeFilter: int8(access.Topic), ResourceNameFilter: &name, PatternTypeFilter: int8(access.Literal),
			PrincipalFilter: new(everyone), HostFilter: new(access.Anything), Operation: int8(access.Write), PermissionType: deny,
		})
	}
	a, err := ask[*wire.DeleteAclsResponse](c, c.known[0], q)
	for i := 0; err == nil && i < len(a.FilterResults); i++ {
		err = Check(a.FilterResults[i].ErrorCode, alterCluster)
	}
	return err
}

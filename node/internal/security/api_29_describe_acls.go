package security

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
)

// The numbers of Kafka's AclPermissionType.
const (
	anyPermission int8 = 1
	denies        int8 = 2
	allows        int8 = 3
)

// Kafka's messages for a broker without an authorizer.
const (
	noAuthorizerHere = "No Authorizer is configured on the broker"
	noAuthorizer     = "No Authorizer is configured."
)

// describeACLs lists the matching ACLs, grouped by resource pattern.
//
// Versions: 2 adds tagged fields; 3 the User resource.
func (s *Service) describeACLs(c *core.Request, q *wire.DescribeAclsRequest) wire.Message {
	a := wire.NewDescribeAclsResponse()
	if a.ErrorCode, a.ErrorMessage = c.AuthorizeCluster(access.Describe); a.ErrorCode != wire.ErrNone {
		return a
	}
	if s.broker.Rules == nil {
		a.ErrorCode, a.ErrorMessage = wire.ErrSecurityDisabled, core.NullString(noAuthorizerHere)
		return a
	}
	f, why := aclFilter(q.ResourceTypeFilter, q.PatternTypeFilter, q.Operation, q.PermissionType)
	if why != "" {
		a.ErrorCode, a.ErrorMessage = wire.ErrInvalidRequest, &why
		return a
	}
	f.Name, f.Principal, f.Host = q.ResourceNameFilter, q.PrincipalFilter, q.HostFilter
	a.ErrorMessage = new(string) // as in Kafka
	type pattern struct {
		on   access.Resource
		kind access.Pattern
		name string
	}
	places := map[pattern]int{}
	for e := range c.LatestCatalog().Entries.All {
		if !f.Matches(&e) {
			continue
		}
		of := pattern{e.Resource, e.Pattern, e.Name}
		i, ok := places[of]
		if !ok {
			i = len(a.Resources)
			places[of] = i
			a.Resources = append(a.Resources, wire.DescribeAclsResponseResource{ResourceType: int8(e.Resource), ResourceName: e.Name, PatternType: int8(e.Pattern)})
		}
		a.Resources[i].Acls = append(a.Resources[i].Acls, wire.DescribeAclsResponseAclDescription{
			Principal: e.Principal, Host: e.Host, Operation: int8(e.Operation), PermissionType: permission(e.Allow),
		})
	}
	return a
}

func permission(allow bool) int8 {
	if allow {
		return allows
	}
	return denies
}

// aclFilter converts the numeric fields of a filter, or returns which is unknown.
func aclFilter(on, pattern, to, permission int8) (access.Filter, string) {
	f := access.Filter{Resource: access.Resource(on), Pattern: access.Pattern(pattern), Operation: access.Operation(to)}
	switch {
	case on < int8(access.AnyResource) || on > int8(access.User) || pattern < int8(access.AnyPattern) || pattern > int8(access.Prefixed):
		return f, "Unknown patternFilter."
	case to < int8(access.AnyOperation) || to > int8(access.TwoPhaseCommit) || permission < anyPermission || permission > allows:
		return f, "Unknown entryFilter."
	}
	if permission != anyPermission {
		allow := permission == allows
		f.Allow = &allow
	}
	return f, ""
}

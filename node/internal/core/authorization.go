package core

import (
	"fmt"
	"strings"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
)

// rulesOf returns the configured authorizer rules, or nil without an authorizer.
func rulesOf(properties map[string]string) *access.Rules {
	if strings.TrimSpace(properties["authorizer.class.name"]) == "" {
		return nil
	}
	r := &access.Rules{Lenient: strings.EqualFold(strings.TrimSpace(properties["allow.everyone.if.no.acl.found"]), "true")}
	for user := range strings.SplitSeq(properties["super.users"], ";") {
		if user = strings.TrimSpace(user); user != "" {
			r.SuperUsers = append(r.SuperUsers, user)
		}
	}
	return r
}

// Permission is an operation on one resource.
type Permission struct {
	Operation access.Operation
	Resource  access.Resource
	Name      string
}

// OnCluster returns the permission for an operation on the cluster.
func OnCluster(to access.Operation) Permission {
	return Permission{to, access.Cluster, access.ClusterName}
}

// OnTopic returns the permission for an operation on a topic.
func OnTopic(to access.Operation, name string) Permission { return Permission{to, access.Topic, name} }

// TopicName returns the topic's name, or the requested name if t is nil.
func TopicName(t *catalog.Topic, asked string) string {
	if t != nil {
		return t.Name
	}
	return asked
}

// OnGroup returns the permission for an operation on a group.
func OnGroup(to access.Operation, id string) Permission { return Permission{to, access.Group, id} }

// OnTransactionalID returns the permission for an operation on a transactional id.
func OnTransactionalID(to access.Operation, id string) Permission {
	return Permission{to, access.TransactionalID, id}
}

// OnConfigsOf returns the permission for the configs of a resource. Configs of brokers, loggers and client metrics belong to the
// cluster.
func OnConfigsOf(kind catalog.ResourceType, name string, to access.Operation) Permission {
	switch kind {
	case catalog.ResourceTopic:
		return OnTopic(to, name)
	case catalog.ResourceGroup:
		return OnGroup(to, name)
	}
	return OnCluster(to)
}

// AuthorizationError returns the error code for a denied operation on a resource type.
func AuthorizationError(on access.Resource) wire.ErrorCode {
	switch on {
	case access.Topic:
		return wire.ErrTopicAuthorizationFailed
	case access.Group:
		return wire.ErrGroupAuthorizationFailed
	case access.TransactionalID:
		return wire.ErrTransactionalIdAuthorizationFailed
	case access.DelegationToken, access.User:
		return wire.ErrDelegationTokenAuthorizationFailed
	}
	return wire.ErrClusterAuthorizationFailed
}

// decide evaluates the ACLs of an image. An image that is still empty allows super users only. A nil principal is always denied.
func (s *Settings) decide(image *catalog.Image, who *access.Who, n Permission) access.Decision {
	if who == nil {
		return access.Decision{}
	}
	rules := s.Rules
	if image.ClusterID == "" {
		rules = &access.Rules{SuperUsers: rules.SuperUsers}
	}
	return access.Decide(rules, image.Entries, who, n.Operation, n.Resource, n.Name)
}

// Unrestricted reports whether authorization is skipped: there is no authorizer, or the request is internal.
func (c *Request) Unrestricted() bool { return c.Broker.Rules == nil || c.internal }

// Allowed reports whether the client has any of the permissions. It audits nothing; use it to filter a response.
func (c *Request) Allowed(any ...Permission) bool {
	return c.Unrestricted() || c.AllowedIn(c.Broker.Store.Catalog(), any)
}

// AllowedIn evaluates the permissions against an image. The caller must check Unrestricted first.
func (c *Request) AllowedIn(image *catalog.Image, any []Permission) bool {
	for _, n := range any {
		if c.Broker.decide(image, c.Principal, n).Allowed {
			return true
		}
	}
	return false
}

// AllowedOnAny reports whether the client may apply an operation to at least one name of a resource type, existing or not.
func (c *Request) AllowedOnAny(to access.Operation, on access.Resource) bool {
	if c.Unrestricted() {
		return true
	}
	image := c.Broker.Store.Catalog()
	return image.ClusterID != "" && c.Principal != nil && access.DecideAny(c.Broker.Rules, image.Entries, c.Principal, to, on).Allowed
}

// Authorized is Allowed for a request that is rejected otherwise: it audits a denial.
func (c *Request) Authorized(any ...Permission) bool {
	if c.Allowed(any...) {
		return true
	}
	c.AuditDenial(any[len(any)-1])
	return false
}

// Authorize returns NONE if the client has any of the permissions. Otherwise it audits the denial and returns the error for the
// last one.
func (c *Request) Authorize(any ...Permission) wire.ErrorCode {
	if c.Authorized(any...) {
		return wire.ErrNone
	}
	return AuthorizationError(any[len(any)-1].Resource)
}

// AuthorizationMessage returns Kafka's message for an authorization error.
func AuthorizationMessage(code wire.ErrorCode) *string {
	switch code {
	case wire.ErrTopicAuthorizationFailed:
		return NullString("Topic authorization failed.")
	case wire.ErrGroupAuthorizationFailed:
		return NullString("Group authorization failed.")
	case wire.ErrTransactionalIdAuthorizationFailed:
		return NullString("Transactional Id authorization failed.")
	case wire.ErrClusterAuthorizationFailed:
		return NullString("Cluster authorization failed.")
	}
	return nil
}

// AuthorizeCluster is Authorize for operations on the cluster. It also returns a message.
func (c *Request) AuthorizeCluster(any ...access.Operation) (wire.ErrorCode, *string) {
	needs := make([]Permission, len(any))
	for i, to := range any {
		needs[i] = OnCluster(to)
	}
	if c.Authorized(needs...) {
		return wire.ErrNone, nil
	}
	return wire.ErrClusterAuthorizationFailed, NullString(fmt.Sprintf("%s may not %v the cluster", c.Principal.User(), any[0]))
}

// AuthorizedOperations returns the bits of an operation mask that the client may apply to a resource.
func (c *Request) AuthorizedOperations(of int32, on access.Resource, name string) int32 {
	if c.Unrestricted() {
		return of
	}
	for to := range access.Operation(32) {
		if of&(1<<to) != 0 && !c.Allowed(Permission{to, on, name}) {
			of &^= 1 << to
		}
	}
	return of
}

// AuthorizedClusterOperations returns the operation mask for the cluster, or 0 if the client may not describe it.
func (c *Request) AuthorizedClusterOperations() int32 {
	if !c.Allowed(OnCluster(access.Describe)) {
		return 0
	}
	return c.AuthorizedOperations(clusterOperations, access.Cluster, access.ClusterName)
}

// ChangeCatalog commits a metadata change, provided that the client has any of the permissions when it is applied,
// and that it is within the limits of namespaces.
func (c *Request) ChangeCatalog(command catalog.Command, deadline host.Instant, any ...Permission) catalog.Result {
	return c.ChangeCatalogAll([]CatalogChange{{command, any}}, deadline)[0]
}

// CatalogChange is a metadata change with the permissions of which any one allows it.
type CatalogChange struct {
	Command catalog.Command
	Any     []Permission
}

// ChangeCatalogAll is ChangeCatalog for independent changes, which share their durable writes.
func (c *Request) ChangeCatalogAll(changes []CatalogChange, deadline host.Instant) []catalog.Result {
	if len(changes) == 0 {
		return nil
	}
	defer c.EndWait(c.BeginWait())
	before, unrestricted := c.Broker.Store.Catalog(), c.Unrestricted()
	proposals := make([]store.Proposal, len(changes))
	for i, change := range changes {
		proposals[i] = store.Proposal{Command: change.Command, Limit: c.Broker.WithinLimits}
		if !unrestricted {
			proposals[i].Allowed = func(image *catalog.Image) bool { return c.AllowedIn(image, change.Any) }
		}
	}
	results := c.Broker.Store.ChangeAll(proposals, deadline)
	for i, change := range changes {
		c.AuditCommand(before, change.Command, results[i], change.Any...)
		if !unrestricted && results[i].Error == catalog.AccessChanged {
			results[i] = catalog.Result{Error: AuthorizationError(change.Any[len(change.Any)-1].Resource), Message: "Authorization failed."}
		}
		if results[i].Error == wire.ErrKafkaStorageError {
			results[i].Message = c.WithFullDiskHolders(results[i].Message, c.Broker.RunningBrokers(before))
		}
	}
	return results
}

// ToCreateTopic returns the permissions of which any one allows creating a topic.
func ToCreateTopic(name string) []Permission {
	return []Permission{OnCluster(access.Create), OnTopic(access.Create, name)}
}

// On returns the permission for an operation on a named resource.
func On(resource access.Resource, to access.Operation, name string) Permission {
	return Permission{to, resource, name}
}

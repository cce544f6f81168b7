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

// rulesOf reads the rules that are configured; nil without an authorizer.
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

// Permission is a right on one resource.
type Permission struct {
	Operation access.Operation
	Resource  access.Resource
	Name      string
}

// OnCluster is a right on the cluster as a whole.
func OnCluster(to access.Operation) Permission {
	return Permission{to, access.Cluster, access.ClusterName}
}

func OnTopic(to access.Operation, name string) Permission { return Permission{to, access.Topic, name} }

// TopicName is a topic's name, or what the request says when there is no topic.
func TopicName(t *catalog.Topic, asked string) string {
	if t != nil {
		return t.Name
	}
	return asked
}

func OnGroup(to access.Operation, id string) Permission { return Permission{to, access.Group, id} }

func OnTransactionalID(to access.Operation, id string) Permission {
	return Permission{to, access.TransactionalID, id}
}

// OnConfigsOf is a right on the configs of a resource. Those of brokers, loggers and client metrics are the cluster's.
func OnConfigsOf(kind catalog.ResourceType, name string, to access.Operation) Permission {
	switch kind {
	case catalog.ResourceTopic:
		return OnTopic(to, name)
	case catalog.ResourceGroup:
		return OnGroup(to, name)
	}
	return OnCluster(to)
}

// AuthorizationError is the error of who lacks a right on a kind of resource.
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

// decide decides by an image. One that holds nothing yet says nothing about rights: only super users have any. Who is nobody
// has none.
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

// Unrestricted says that the client may do everything: nobody decides, or it is the program that runs the broker.
func (c *Request) Unrestricted() bool { return c.Broker.Rules == nil || c.internal }

// Allowed says whether the client has one of several rights, for what is left out of answers without them.
func (c *Request) Allowed(any ...Permission) bool {
	return c.Unrestricted() || c.AllowedIn(c.Broker.Store.Catalog(), any)
}

func (c *Request) AllowedIn(image *catalog.Image, any []Permission) bool {
	for _, n := range any {
		if c.Broker.decide(image, c.Principal, n).Allowed {
			return true
		}
	}
	return false
}

// AllowedOnAny says whether there is any name, of a resource that exists or not, that the client may do something to.
func (c *Request) AllowedOnAny(to access.Operation, on access.Resource) bool {
	if c.Unrestricted() {
		return true
	}
	image := c.Broker.Store.Catalog()
	return image.ClusterID != "" && c.Principal != nil && access.DecideAny(c.Broker.Rules, image.Entries, c.Principal, to, on).Allowed
}

// Authorized says whether the client has one of several rights, for what is refused without them.
func (c *Request) Authorized(any ...Permission) bool {
	if c.Allowed(any...) {
		return true
	}
	c.AuditDenial(any[len(any)-1])
	return false
}

// Authorize is the error of a request that needs one of several rights, NONE when it has one. The last one names the error.
func (c *Request) Authorize(any ...Permission) wire.ErrorCode {
	if c.Authorized(any...) {
		return wire.ErrNone
	}
	return AuthorizationError(any[len(any)-1].Resource)
}

// AuthorizationMessage is what Kafka says of a refusal.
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

// AuthorizeCluster is denied for a right on the cluster, with a sentence.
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

// AuthorizedOperations is the bit field of those of some operations that the client may do to a resource.
func (c *Request) AuthorizedOperations(of int32, on access.Resource, name string) int32 {
	if c.Unrestricted() {
		return of
	}
	for to := access.Operation(0); to < 32; to++ {
		if of&(1<<to) != 0 && !c.Allowed(Permission{to, on, name}) {
			of &^= 1 << to
		}
	}
	return of
}

// AuthorizedClusterOperations is the bit field for the cluster, which is 0 for who may not describe it.
func (c *Request) AuthorizedClusterOperations() int32 {
	if !c.Allowed(OnCluster(access.Describe)) {
		return 0
	}
	return c.AuthorizedOperations(clusterOperations, access.Cluster, access.ClusterName)
}

// ChangeCatalog changes the catalog for a client that has one of several rights at that very moment.
func (c *Request) ChangeCatalog(command catalog.Command, deadline host.Instant, any ...Permission) catalog.Result {
	defer c.EndWait(c.BeginWait())
	before := c.Broker.Store.Catalog()
	if c.Unrestricted() {
		result := c.Broker.Store.Change(command, deadline)
		c.AuditCommand(before, command, result)
		return result
	}
	allowed := func(image *catalog.Image) bool { return c.AllowedIn(image, any) }
	result := store.ChangeIf(c.Broker.Store, command, allowed, deadline)
	c.AuditCommand(before, command, result)
	if result.Error == catalog.AccessChanged {
		result = catalog.Result{Error: AuthorizationError(any[len(any)-1].Resource), Message: "Authorization failed."}
	}
	return result
}

// ToCreateTopic lists the rights of which one is enough to make a topic.
func ToCreateTopic(name string) []Permission {
	return []Permission{OnCluster(access.Create), OnTopic(access.Create, name)}
}

// On returns the permission for an operation on a named resource.
func On(resource access.Resource, to access.Operation, name string) Permission {
	return Permission{to, resource, name}
}

package node

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"millrace/net/peer"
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

// checkAnonymous refuses to give everything to everybody who can reach a listener that asks nobody who he is.
func (c *Config) checkAnonymous(h host.Host) error {
	rules, asks := rulesOf(c.Properties), false
	if rules == nil {
		return nil
	}
	super := slices.Contains(rules.SuperUsers, access.Anonymous)
	for _, l := range c.Listeners {
		if l.Protocol.Login() || l.Protocol.TLS() && c.clientAuth(l.Name) == "required" {
			asks = true
		} else if super && !peer.Loopback(l.Listen) {
			return fmt.Errorf("%w: super.users names %s, which is everybody who reaches the listener %s at %s: "+
				"let it listen on 127.0.0.1, or take that name from the super users", ErrConfig, access.Anonymous, l.Name, l.Listen)
		}
	}
	if !asks && !super && !rules.Lenient {
		h.Log.Warn("there is an authorizer, but no listener asks clients who they are: they may do only what entries allow " + access.Anonymous + " or " + access.Everybody)
	}
	return nil
}

// clientAuth is what a listener's clients need of a certificate: none, requested or required.
func (c *Config) clientAuth(listener string) string {
	return cmp.Or(c.Properties["listener.name."+strings.ToLower(listener)+".ssl.client.auth"], c.Properties["ssl.client.auth"])
}

// need is a right on one resource.
type need struct {
	to   access.Operation
	on   access.Resource
	name string
}

// onCluster is a right on the cluster as a whole.
func onCluster(to access.Operation) need { return need{to, access.Cluster, access.ClusterName} }

func onTopic(to access.Operation, name string) need { return need{to, access.Topic, name} }

// nameOf is a topic's name, or what the request says when there is no topic.
func nameOf(t *catalog.Topic, asked string) string {
	if t != nil {
		return t.Name
	}
	return asked
}

func onGroup(to access.Operation, id string) need { return need{to, access.Group, id} }

func onTransactions(to access.Operation, id string) need {
	return need{to, access.TransactionalID, id}
}

// onConfigsOf is a right on the configs of a resource. Those of brokers, loggers and client metrics are the cluster's.
func onConfigsOf(kind catalog.ResourceType, name string, to access.Operation) need {
	switch kind {
	case catalog.ResourceTopic:
		return onTopic(to, name)
	case catalog.ResourceGroup:
		return onGroup(to, name)
	}
	return onCluster(to)
}

// refusal is the error of who lacks a right on a kind of resource.
func refusal(on access.Resource) wire.ErrorCode {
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
func (s *settings) decide(image *catalog.Image, who *access.Who, n need) access.Decision {
	if who == nil {
		return access.Decision{}
	}
	rules := s.rules
	if image.ClusterID == "" {
		rules = &access.Rules{SuperUsers: rules.SuperUsers}
	}
	return access.Decide(rules, image.Entries, who, n.to, n.on, n.name)
}

// free says that the client may do everything: nobody decides, or it is the program that runs the broker.
func (c *call) free() bool { return c.broker.rules == nil || c.own }

// sees says whether the client has one of several rights, for what is left out of answers without them.
func (c *call) sees(any ...need) bool { return c.free() || c.has(c.broker.set.Catalog(), any) }

func (c *call) has(image *catalog.Image, any []need) bool {
	for _, n := range any {
		if c.broker.decide(image, c.who, n).Allowed {
			return true
		}
	}
	return false
}

// mayAny says whether there is any name, of a resource that exists or not, that the client may do something to.
func (c *call) mayAny(to access.Operation, on access.Resource) bool {
	if c.free() {
		return true
	}
	image := c.broker.set.Catalog()
	return image.ClusterID != "" && c.who != nil && access.DecideAny(c.broker.rules, image.Entries, c.who, to, on).Allowed
}

// may says whether the client has one of several rights, for what is refused without them.
func (c *call) may(any ...need) bool {
	if c.sees(any...) {
		return true
	}
	c.refused(any[len(any)-1])
	return false
}

// denied is the error of a request that needs one of several rights, NONE when it has one. The last one names the error.
func (c *call) denied(any ...need) wire.ErrorCode {
	if c.may(any...) {
		return wire.ErrNone
	}
	return refusal(any[len(any)-1].on)
}

// denial is what Kafka says of a refusal.
func denial(code wire.ErrorCode) *string {
	switch code {
	case wire.ErrTopicAuthorizationFailed:
		return text("Topic authorization failed.")
	case wire.ErrGroupAuthorizationFailed:
		return text("Group authorization failed.")
	case wire.ErrTransactionalIdAuthorizationFailed:
		return text("Transactional Id authorization failed.")
	case wire.ErrClusterAuthorizationFailed:
		return text("Cluster authorization failed.")
	}
	return nil
}

// deniedCluster is denied for a right on the cluster, with a sentence.
func (c *call) deniedCluster(any ...access.Operation) (wire.ErrorCode, *string) {
	needs := make([]need, len(any))
	for i, to := range any {
		needs[i] = onCluster(to)
	}
	if c.may(needs...) {
		return wire.ErrNone, nil
	}
	return wire.ErrClusterAuthorizationFailed, text(fmt.Sprintf("%s may not %v the cluster", c.who.User(), any[0]))
}

// operations is the bit field of those of some operations that the client may do to a resource.
func (c *call) operations(of int32, on access.Resource, name string) int32 {
	if c.free() {
		return of
	}
	for to := access.Operation(0); to < 32; to++ {
		if of&(1<<to) != 0 && !c.sees(need{to, on, name}) {
			of &^= 1 << to
		}
	}
	return of
}

// clusterOperations is the bit field for the cluster, which is 0 for who may not describe it.
func (c *call) clusterOperations() int32 {
	if !c.sees(onCluster(access.Describe)) {
		return 0
	}
	return c.operations(clusterOperations, access.Cluster, access.ClusterName)
}

// change changes the catalog for a client that has one of several rights at that very moment.
func (c *call) change(command catalog.Command, deadline host.Instant, any ...need) catalog.Result {
	defer c.endWait(c.beginWait())
	before := c.broker.set.Catalog()
	if c.free() {
		result := c.broker.set.Change(command, deadline)
		c.changed(before, command, result)
		return result
	}
	allowed := func(image *catalog.Image) bool { return c.has(image, any) }
	result := store.ChangeIf(c.broker.set, command, allowed, deadline)
	c.changed(before, command, result)
	if result.Error == catalog.AccessChanged {
		result = catalog.Result{Error: refusal(any[len(any)-1].on), Message: "Authorization failed."}
	}
	return result
}

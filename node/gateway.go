package node

import (
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/security"
)

// Gateway lets the HTTP server authenticate its clients and act on their behalf, under the broker's ACLs, quotas, connection limits
// and audit log. Its methods are safe to call from any task.
type Gateway struct{ b *Broker }

// Login is the result of authentication over HTTP.
type Login = security.Login

// HTTPClientID is the client id under which HTTP clients appear in quotas and in the audit log.
const HTTPClientID = core.HTTPClientID

// Gateway returns the broker's interface for the HTTP server.
func (b *Broker) Gateway() Gateway { return Gateway{b} }

// AnnounceRegistry makes the broker tell Kafka clients where it serves the Schema Registry.
func (g Gateway) AnnounceRegistry(at adminapi.RegistryAddress) {
	partsOf(g.b).features.admin.AnnounceRegistry(at)
}

// ReportApplyFailure makes the cluster's health warn that this broker has not applied the files of `start --apply`.
// An empty reason ends the warning.
func (g Gateway) ReportApplyFailure(reason string) {
	partsOf(g.b).features.admin.ReportApplyFailure(reason)
}

// ReportUndeclared makes the cluster's health name the credentials that stay in force because this broker has skipped the
// files of `start --apply`. It replaces the previous report.
func (g Gateway) ReportUndeclared(all []health.Undeclared) {
	partsOf(g.b).features.security.ReportUndeclared(all)
}

// DirectoryID returns the ID of the broker's data directory.
func (g Gateway) DirectoryID() string { return partsOf(g.b).core.Store.Identity().Directory.String() }

// Secured reports whether HTTP clients must authenticate: a listener requires authentication, or there is an authorizer.
func (g Gateway) Secured() bool { return partsOf(g.b).core.Secured() }

// Authenticate verifies a password, or a bearer token if name is empty, for a client at "host:port". A failure is counted, audited
// and delayed as over SASL.
func (g Gateway) Authenticate(remote, name, secret string) (*Login, error) {
	return partsOf(g.b).features.security.Authenticate(remote, name, secret)
}

// Valid reports whether a login has neither expired nor been logged out, and its password or its token's key is still current. It is cheap.
func (g Gateway) Valid(l *Login) bool { return partsOf(g.b).features.security.Valid(l) }

// Seal returns a text for a session cookie, which every broker of the cluster accepts for at most lifetime.
func (g Gateway) Seal(l *Login, lifetime time.Duration) (string, error) {
	return partsOf(g.b).features.security.Seal(l, lifetime)
}

// Unseal restores a sealed login that is still valid.
func (g Gateway) Unseal(text string) (*Login, bool) {
	return partsOf(g.b).features.security.Unseal(text)
}

// SessionKey returns 32 secret bytes that belong to a login from Unseal. Only brokers can compute them.
func (g Gateway) SessionKey(l *Login) []byte { return partsOf(g.b).features.security.SessionKey(l) }

// LogOut ends the session of a login from Unseal on all brokers. It needs the controller quorum. After an
// error, the session may still be valid.
func (g Gateway) LogOut(l *Login) error { return partsOf(g.b).features.security.LogOut(l) }

// RequireSignOn returns an error unless single sign-on is configured, and the feature level allows it.
func (g Gateway) RequireSignOn() error { return partsOf(g.b).features.security.RequireSignOn() }

// SignOn returns the login for the claims of an ID token, which the caller has verified. It calls userInfo if they lack the user's
// name or groups.
func (g Gateway) SignOn(idToken map[string]any, userInfo func() (map[string]any, error)) (*Login, error) {
	return partsOf(g.b).features.security.SignOn(idToken, userInfo)
}

// SignOnFailed counts, logs and audits a failed single sign-on of a client at "host:port".
func (g Gateway) SignOnFailed(remote, reason string) {
	partsOf(g.b).features.security.SignOnFailed(remote, reason)
}

// ChangeOwnPassword replaces a user's stored password, given the current one. api names the route in the audit log.
func (g Gateway) ChangeOwnPassword(who *access.Who, remote, api, name, current, next string) error {
	return partsOf(g.b).features.security.ChangeOwnPassword(who, remote, api, name, current, next)
}

// The errors of ChangeOwnPassword that are the client's.
var (
	ErrWrongPassword    = security.ErrAuthentication
	ErrNoStoredPassword = security.ErrNoStoredPassword
)

// Allowed evaluates the ACLs without auditing.
func (g Gateway) Allowed(who *access.Who, to access.Operation, on access.Resource, name string) bool {
	return partsOf(g.b).core.Allows(who, core.On(on, to, name))
}

// Denied reports whether a deny ACL applies, as opposed to no ACL.
func (g Gateway) Denied(who *access.Who, to access.Operation, on access.Resource, name string) bool {
	return partsOf(g.b).core.Denies(who, core.On(on, to, name))
}

// AuditDenial records that a client of the route api lacks a permission.
func (g Gateway) AuditDenial(who *access.Who, api string, to access.Operation, on access.Resource, name string) {
	partsOf(g.b).core.AuditHTTPDenial(who, api, core.On(on, to, name))
}

// AuditChange records a change that a client of the route api made under a permission.
func (g Gateway) AuditChange(who *access.Who, api string, to access.Operation, on access.Resource, name, change string) {
	partsOf(g.b).core.AuditHTTPChange(who, api, core.On(on, to, name), change)
}

// Serve serves the Kafka protocol on a connection for an authenticated client. It takes over the connection, also when a limit
// rejects it.
func (g Gateway) Serve(c host.Conn, who *access.Who) error { return partsOf(g.b).core.ServeAs(c, who) }

// Dial is Serve on another broker, which is reached through its peer listener.
func (g Gateway) Dial(node int32, who *access.Who) (host.Conn, error) {
	return partsOf(g.b).core.DialAs(node, who)
}

// DialHTTP returns a connection whose other end goes to the OnRelayed function of another broker.
func (g Gateway) DialHTTP(node int32) (host.Conn, error) { return partsOf(g.b).core.DialHTTP(node) }

// OnRelayed sets the function that takes over connections from DialHTTP. They must be closed before the broker can stop.
func (g Gateway) OnRelayed(serve func(host.Conn)) { partsOf(g.b).core.OnRelayed(serve) }

// Seed returns an address that BrokerAt resolves to this broker.
func (g Gateway) Seed() string { return core.NodeAddress(partsOf(g.b).core.Config.NodeID) }

// BrokerAt resolves an address from a response on a connection of Serve or Dial.
func (g Gateway) BrokerAt(addr string) (node int32, ok bool) { return partsOf(g.b).core.BrokerAt(addr) }

// Metadata returns a comparable value that changes with the cluster's topics, configs, ACLs and brokers.
func (g Gateway) Metadata() any { return partsOf(g.b).core.Store.Catalog() }

// LiveBrokers returns the brokers that this one lists to clients, in ascending order.
func (g Gateway) LiveBrokers() []int32 {
	b := partsOf(g.b).core
	return b.Cluster.LiveBrokers(b.Store.Catalog())
}

// MaxMessageBytes returns a topic's max.message.bytes, or false if this broker does not know the topic.
func (g Gateway) MaxMessageBytes(topic string) (int, bool) {
	image := partsOf(g.b).core.Store.Catalog()
	t, ok := image.Topic(topic)
	if !ok {
		return 0, false
	}
	return partsOf(g.b).core.MaxMessageBytes(image, t), true
}

// UndeleteWindowMs returns for how long a topic can be restored if this broker deletes it now.
func (g Gateway) UndeleteWindowMs(topic string) int64 {
	b := partsOf(g.b).core
	image := b.Store.Catalog()
	t, ok := image.Topic(topic)
	if !ok || catalog.IsInternal(topic) {
		return 0
	}
	return b.Layers(image).UndeleteWindowMs(t.Configs)
}

// SpaceRefusal returns why a budget or a low disk refuses the producers of a topic, in words for a principal. It is
// empty if neither does.
func (g Gateway) SpaceRefusal(who *access.Who, topic string) adminapi.BudgetRefusal {
	b := partsOf(g.b).core
	refusal := b.SpaceRefusal(b.Store.Catalog(), topic)
	return refusal.Explain(func(h adminapi.Holder) adminapi.Holder { return b.Conceal(who, h) })
}

// FullDiskHolders names the holders on a full disk that has a replica of a topic, for a principal, or returns "".
func (g Gateway) FullDiskHolders(who *access.Who, topic string) string {
	b := partsOf(g.b).core
	t, exists := b.Store.Catalog().Topic(topic)
	if !exists || len(b.SpaceReports.Peek().Disks) == 0 {
		return ""
	}
	var brokers []int32
	for _, p := range t.Partitions {
		brokers = append(brokers, p.Replicas...)
	}
	return b.FullDiskHolders(brokers, func(h adminapi.Holder) adminapi.Holder { return b.Conceal(who, h) })
}

// Leader returns a topic's ID and the leader of one of its partitions, or -1 if this broker knows of none.
func (g Gateway) Leader(topic string, partition int32) (topicID [16]byte, leader int32, exists bool) {
	b := partsOf(g.b).core
	t, ok := b.Store.Catalog().Topic(topic)
	if !ok || partition < 0 || int(partition) >= len(t.Partitions) {
		return topicID, -1, false
	}
	if leader, _, _, ok = b.Cluster.PartitionLeader(t, int(partition)); !ok {
		leader = -1
	}
	return t.ID, leader, true
}

// Clock returns the clock of the deadlines of connections.
//
//go:noinline
func (g Gateway) Clock() host.Clock { return partsOf(g.b).core.Host.Clock }

// MemoryLimit returns Config.Memory, by which the HTTP APIs size their caches.
func (g Gateway) MemoryLimit() int64 { return partsOf(g.b).core.Config.Memory }

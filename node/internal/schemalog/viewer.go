package schemalog

import (
	"millrace/internal/api/schemaaccess"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/schemas"
)

// Viewer is a client to which the broker may show parts of a schema. It has the ACLs of one moment, so it can be used
// inside Tasks.Compute. The zero Viewer may read every schema.
type Viewer struct {
	rules   *access.Rules
	entries access.Entries
	who     *access.Who
}

// Restricted reports whether a schema's id is not enough to read it.
func (s *Service) Restricted() bool {
	return s.broker.Rules != nil && config.Layers{Static: s.broker.Static}.Bool("millrace.http.registry.restrict.ids")
}

// ViewerOf returns the client of a request.
func (s *Service) ViewerOf(c *core.Request) Viewer {
	if c.Unrestricted() || !s.Restricted() {
		return Viewer{}
	}
	return Viewer{s.broker.Rules, s.broker.Store.Catalog().Entries, c.Principal}
}

// Unrestricted reports whether the viewer may read every schema whatever the ACLs are.
func (v Viewer) Unrestricted() bool {
	return v.rules == nil || v.decide(access.Describe, access.Cluster, access.ClusterName).Reason == access.SuperUser
}

// MayRead reports whether the registry would serve a schema to the viewer by its id.
func (v Viewer) MayRead(m *schemas.Image, s *schemas.Schema) bool {
	return v.rules == nil || schemaaccess.SchemaReadable(v, m, s)
}

// Allowed implements schemaaccess.User.
func (v Viewer) Allowed(to access.Operation, on access.Resource, name string) bool {
	return v.decide(to, on, name).Allowed
}

// Denied implements schemaaccess.User.
func (v Viewer) Denied(to access.Operation, on access.Resource, name string) bool {
	d := v.decide(to, on, name)
	return !d.Allowed && d.Reason == access.EntryDecides
}

func (v Viewer) decide(to access.Operation, on access.Resource, name string) access.Decision {
	if v.rules == nil || v.who == nil {
		return access.Decision{Allowed: v.rules == nil}
	}
	return access.Decide(v.rules, v.entries, v.who, to, on, name)
}

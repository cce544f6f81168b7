package bridge

import (
	"millrace/internal/format/registry"
	"millrace/node"
)

// NewRegistry returns the Schema Registry of a broker. It calls broker at each use, since HTTP is served before the
// broker has started.
func NewRegistry(broker func() *node.Broker, openIDs bool) *registry.Service {
	return registry.OnStore(func() registry.Store { return broker().Schemas() }, registry.Options{
		OpenIDs: openIDs,
		Memory:  func() int64 { return broker().Gateway().MemoryLimit() },
	})
}

package registry

import "millrace/node"

// New returns the service of a broker. It calls broker at each use, since HTTP is served before the broker has started.
func New(broker func() *node.Broker, authorizeIDs bool) *Service {
	return OnStore(func() Store { return broker().Schemas() }, Options{
		AuthorizeIDs:      authorizeIDs,
		RequireLevelSeven: func() error { return broker().Gateway().RequireLevelSeven() },
	})
}

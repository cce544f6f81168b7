package node

import (
	"millrace/node/host"
	"millrace/node/internal/core"
)

// Broker is a running node. Its exported methods are safe to call from any task.
type Broker struct {
	// parts is a *parts. The compiler instantiates every generic type that a struct's fields lead to again in each package that
	// uses the struct: with a typed field, that is 15 MB of object code and several seconds for every importer.
	parts any
}

type parts struct {
	core      *core.Broker
	features  features
	readiness *readiness
}

// partsOf is not a method, and neither it nor its callers are inlined, so that importers never see its type.
//
//go:noinline
func partsOf(b *Broker) *parts { return b.parts.(*parts) }

// Start opens the data directory, runs recovery, and returns once the broker serves clients. The broker stops acknowledging
// when its disk fails; see Failed.
func Start(h host.Host, c Config) (*Broker, error) {
	p := &parts{}
	var err error
	if p.core, err = core.Start(h, c, p.features.create); err != nil {
		return nil, err
	}
	p.readiness = newReadiness(p.core)
	return &Broker{p}, nil
}

// NodeID returns the broker id.
//
//go:noinline
func (b *Broker) NodeID() int32 { return partsOf(b).core.Config.NodeID }

// Addr returns the address of the first client listener.
func (b *Broker) Addr() string { return partsOf(b).core.Addr() }

// Listeners returns the client listeners, with the ports that were bound.
func (b *Broker) Listeners() []Listener { return partsOf(b).core.Listeners() }

// Failed is set, with the cause, on a fatal error such as a failed disk or an unwritable log. Nothing is acknowledged
// afterwards, and the caller of Start must stop the broker.
//
//go:noinline
func (b *Broker) Failed() *host.Future[error] { return partsOf(b).core.Failed() }

// Stop shuts the broker down gracefully and returns when everything is closed.
//
//  1. Leadership is transferred to other brokers. Requests are still served, so that clients learn the new leaders.
//  2. New connections and requests are rejected; requests in flight complete.
//  3. A final checkpoint is taken.
func (b *Broker) Stop() error { return partsOf(b).core.Stop() }

// Close is Stop without step 1, for shutting down a whole cluster.
func (b *Broker) Close() error { return partsOf(b).core.Close() }

// Metrics returns the current values of all metrics except those of PartitionMetrics, sorted by name.
func (b *Broker) Metrics() []Metric { return partsOf(b).core.Metrics() }

// PartitionMetrics returns the metrics that have a sample for each partition, which Metrics leaves out because of their number.
func (b *Broker) PartitionMetrics() []Metric {
	p := partsOf(b)
	return append(p.core.PartitionMetrics(core.MaxPartitionSamples), p.features.groups.PartitionMetrics()...)
}

// Risks returns the security warnings for the broker's configuration.
func (b *Broker) Risks() []core.Risk { return partsOf(b).core.Risks() }

// CreateTopic creates a topic on behalf of the embedding program, as a CreateTopics request does. Zero partitions or
// replicas select the defaults.
func (b *Broker) CreateTopic(name string, partitions int32, replicas int16, configs map[string]string) error {
	return partsOf(b).features.admin.CreateTopic(name, partitions, replicas, configs)
}

// KeepHistory makes the broker sample its totals, and keep them for an hour. Call it at most once, right after Start.
func (b *Broker) KeepHistory() { partsOf(b).features.activity.KeepHistory() }

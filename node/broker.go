package node

import (
	"millrace/node/host"
	"millrace/node/internal/core"
)

// Broker is a running node. Its exported methods are safe to call from any task.
type Broker struct {
	core      *core.Broker
	features  features
	readiness *readiness
}

// Start opens the data directory, runs recovery, and returns once the broker serves clients. The broker stops acknowledging
// when its disk fails; see Failed.
func Start(h host.Host, c Config) (*Broker, error) {
	b := &Broker{}
	var err error
	if b.core, err = core.Start(h, c, b.features.create); err != nil {
		return nil, err
	}
	b.readiness = newReadiness(b.core)
	return b, nil
}

// NodeID returns the broker id.
func (b *Broker) NodeID() int32 { return b.core.Config.NodeID }

// Addr returns the address of the first client listener.
func (b *Broker) Addr() string { return b.core.Addr() }

// Listeners returns the client listeners, with the ports that were bound.
func (b *Broker) Listeners() []Listener { return b.core.Listeners() }

// Failed is set, with the cause, on a fatal error such as a failed disk or an unwritable log. Nothing is acknowledged
// afterwards, and the caller of Start must stop the broker.
func (b *Broker) Failed() *host.Future[error] { return b.core.Failed() }

// Stop shuts the broker down gracefully and returns when everything is closed.
//
//  1. Leadership is transferred to other brokers. Requests are still served, so that clients learn the new leaders.
//  2. New connections and requests are rejected; requests in flight complete.
//  3. A final checkpoint is taken.
func (b *Broker) Stop() error { return b.core.Stop() }

// Close is Stop without step 1, for shutting down a whole cluster.
func (b *Broker) Close() error { return b.core.Close() }

// Metrics returns the current values of all metrics, sorted by name.
func (b *Broker) Metrics() []Metric { return b.core.Metrics() }

// Risks returns the security warnings for the broker's configuration.
func (b *Broker) Risks() []Risk { return b.core.Risks() }

// CreateTopic creates a topic on behalf of the embedding program, as a CreateTopics request does. Zero partitions or
// replicas select the defaults.
func (b *Broker) CreateTopic(name string, partitions int32, replicas int16, configs map[string]string) error {
	return b.features.admin.CreateTopic(name, partitions, replicas, configs)
}

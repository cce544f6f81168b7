package millracetest

import (
	"cmp"
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"millrace"
	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/simguest"
	"millrace/internal/testkit/testcluster"
)

// TB is what a Cluster needs of a test. *testing.T, *testing.B and rapid's *T implement it.
type TB interface {
	Helper()
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
	Cleanup(func())
	Context() context.Context
	Output() io.Writer
}

// Cluster is a cluster for one test, with broker ids from 1. Methods that can fail do so by failing the test, and must be called
// from the test's own goroutine.
type Cluster struct {
	t        TB
	config   ClusterConfig
	cluster  *testcluster.Cluster
	injector *faultrule.Injector
	// registries are the brokers' registry URLs, nil in memory.
	registries []string
}

// NewCluster starts 1, 3 or 5 brokers, which stop when the test ends. They listen on free ports of 127.0.0.1. Inside a
// testing/synctest bubble, where sockets would keep the clock from advancing, it is NewInMemoryCluster.
//
// The options modify the settings of all brokers, such as Properties. The disks are in memory unless they set Dir. Ids and addresses
// cannot be set. The brokers' warnings go to the test log.
func NewCluster(t TB, brokers int, options ...func(*millrace.Options)) *Cluster {
	t.Helper()
	return StartCluster(t, ClusterConfig{Brokers: brokers}, options...)
}

// NewInMemoryCluster is NewCluster without any socket or file. Clients must connect through Dial or Dialer, and there is no
// Schema Registry.
func NewInMemoryCluster(t TB, brokers int, options ...func(*millrace.Options)) *Cluster {
	t.Helper()
	return StartCluster(t, ClusterConfig{Brokers: brokers, InMemory: true}, options...)
}

// inBubble reports whether the caller runs inside testing/synctest, whose clock alone has no monotonic reading.
func inBubble() bool { return !strings.Contains(time.Now().String(), " m=") }

// ClusterConfig has the settings of a cluster as a whole. Only Brokers is required.
type ClusterConfig struct {
	// Brokers is 1, 3 or 5.
	Brokers int
	// InMemory is as for NewInMemoryCluster. It is implied inside testing/synctest.
	InMemory bool
	// TLS makes clients use TLS. See Cluster.ClientOptions and Cluster.TLSConfig.
	TLS bool
	// SASL makes clients authenticate by "PLAIN", "SCRAM-SHA-256" or "SCRAM-SHA-512". See Cluster.Credentials.
	SASL string
	// Seed determines which requests the rules hit by chance and, in memory, the brokers' election timeouts, backoffs and ids.
	// The default is 1, or the seed of `millrace sim test`.
	Seed uint64
}

// StartCluster is NewCluster with TLS, SASL or another seed.
func StartCluster(t TB, config ClusterConfig, options ...func(*millrace.Options)) *Cluster {
	t.Helper()
	config.InMemory, config.Seed = config.InMemory || inBubble(), cmp.Or(config.Seed, defaultSeed())
	c := &Cluster{t: t, config: config, injector: faultrule.NewInjector(config.Seed, nil)}
	common := withOptions(t, options)
	registry := common.APIs.Registry
	if registry == "" && !config.InMemory {
		registry = "127.0.0.1:0"
	}
	var err error
	c.cluster, err = testcluster.Start(t.Context(), testcluster.Options{
		Nodes: config.Brokers, InMemory: config.InMemory, VirtualTime: inBubble(), Seed: config.Seed,
		Security: testcluster.Security{TLS: config.TLS, SASL: config.SASL},
		Dir:      common.Dir, Properties: common.Properties, Log: common.Log, WrapConn: c.injector.Wrap,
		Registry: registry, Configure: func(_ int32, o *millrace.Options) { *o = merge(common, *o) },
	})
	c.check("start the cluster", err)
	t.Cleanup(func() {
		if err := c.cluster.Close(); err != nil {
			t.Errorf("close the cluster: %v", err)
		}
	})
	for id := int32(1); int(id) <= config.Brokers && !config.InMemory; id++ {
		c.registries = append(c.registries, c.cluster.Broker(id).RegistryURL())
	}
	return c
}

// defaultSeed is the seed of what a test leaves to chance.
func defaultSeed() uint64 {
	seed, _ := simguest.Seed()
	return cmp.Or(seed, 1)
}

// merge completes the test's options with the cluster's for one broker. An id or address of the test's is kept, to be refused.
func merge(o, own millrace.Options) millrace.Options {
	o.Dir, o.Properties, o.Log = own.Dir, own.Properties, own.Log
	o.NodeID, o.Listen, o.Memory = cmp.Or(o.NodeID, own.NodeID), cmp.Or(o.Listen, own.Listen), cmp.Or(o.Memory, own.Memory)
	if o.Peers == nil {
		o.Peers = own.Peers
	}
	return o
}

func (c *Cluster) check(what string, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%s: %v", what, err)
	}
}

// Addrs returns the HOST:PORT of each broker in the order of the ids. They do not change when brokers restart.
func (c *Cluster) Addrs() []string { return c.cluster.Addrs() }

// Dial connects to a broker, also in memory. It does no TLS handshake; ClientOptions has a dialer that does. Any goroutine may call it.
func (c *Cluster) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return c.cluster.Dial(ctx, network, addr)
}

// Dialer returns Dial in the form of sarama's Config.Net.Proxy.Dialer. Sarama can stop the clock of testing/synctest, with a
// consumer group or a silent broker; see docs/testing/go.md.
func (c *Cluster) Dialer() Dialer { return Dialer{c} }

// Dialer connects to the brokers of a cluster.
type Dialer struct{ cluster *Cluster }

// Dial is Cluster.Dial without a context.
func (d Dialer) Dial(network, addr string) (net.Conn, error) {
	return d.cluster.Dial(context.Background(), network, addr)
}

// RegistryURLs returns the base URL of the Schema Registry on each broker, in the order of the ids. They do not change when brokers
// restart. Isolate, Disconnect and rules do not affect their connections.
func (c *Cluster) RegistryURLs() []string {
	c.t.Helper()
	c.needRegistry()
	return slices.Clone(c.registries)
}

// RegistryURL returns the base URL of a Schema Registry that survives the faults of any broker: it passes each request to a broker
// of the quorum. While all brokers are down, a request waits for up to 30 seconds.
func (c *Cluster) RegistryURL() string {
	c.t.Helper()
	c.needRegistry()
	return c.cluster.RegistryURL()
}

func (c *Cluster) needRegistry() {
	c.t.Helper()
	if c.registries == nil {
		c.t.Fatalf("a cluster in memory has no Schema Registry: it needs sockets")
	}
}

// Topic creates a topic with the default replication factor. Each config has the form NAME=VALUE, such as "cleanup.policy=compact".
func (c *Cluster) Topic(name string, partitions int32, configs ...string) {
	c.t.Helper()
	c.check("create topic "+name, c.cluster.CreateTopic(topicOf(c.t, name, partitions, configs)))
}

// BrokerState is a broker's id, address and faults.
type BrokerState struct {
	ID                                  int32
	Addr                                string
	Running, Paused, Isolated, DiskFull bool
}

// Brokers returns the state of each broker in the order of the ids.
func (c *Cluster) Brokers() []BrokerState {
	var states []BrokerState
	for _, s := range c.cluster.Brokers() {
		states = append(states, BrokerState(s))
	}
	return states
}

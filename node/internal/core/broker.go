package core

import (
	"fmt"
	"time"

	"millrace/internal/base/address"
	"millrace/internal/base/loglimit"
	"millrace/internal/base/tasks"
	"millrace/net/server"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/batchorder"
	"millrace/node/internal/clientusage"
	"millrace/node/relay"
	"millrace/node/store"
	"millrace/partition/remote"
)

// Broker is the state that all features share. Its exported methods are safe to call from any task. Store, Cluster and Topics are
// set before the features start, Quotas, ClientUsage and Server before the first request.
type Broker struct {
	*Settings
	Host      host.Host
	Store     *store.Set
	Cluster   View
	Topics    *Topics
	Server    *server.Server
	Quotas    *Quotas
	KeyStores *ListenerStores
	// Rejections remembers the retriable errors of idempotent batches, for the shards and the produce handler.
	Rejections *batchorder.Table
	// SpaceReports has the holders on low disks and in namespaces, by which producers are refused and told why.
	SpaceReports *host.Snapshot[SpaceReports]
	// ClientUsage counts the requests of each client.
	ClientUsage *clientusage.Table
	// encryption runs the task that encrypts stored passwords; nil without a secret.
	encryption *tasks.Group
	// RemoteCache reads from the object store; nil without one. A feature sets it in Init.
	RemoteCache *remote.Cache
	// Relay replicates through the object store; nil without one. A feature sets it in Init.
	Relay *relay.Relay

	registry registry
	// started is set once all features have started, and peer calls can be served.
	started  *host.Future[struct{}]
	counters *counters
	auditor  *auditor
	limited  *loglimit.Log
	gateway  gateway
	onDemand []*OnDemand
	networks []config.RackNetwork
}

// Start creates the features, opens the data directory, runs recovery, and returns once the broker serves clients. See Failed for
// fatal errors after that.
func Start(h host.Host, c Config, features func(*Broker) []Feature) (*Broker, error) {
	c.ownID(h)
	static, err := c.properties(h)
	if err != nil {
		return nil, err
	}
	b := &Broker{Settings: newSettings(c, static), Host: h}
	if b.networks, err = b.rackNetworks(); err != nil {
		return nil, err
	}
	b.counters = newCounters(h.Tasks)
	b.limited = loglimit.New(h)
	b.started = host.NewFuture[struct{}](h.Tasks)
	b.gateway = newGateway(h.Tasks)
	b.SpaceReports = host.NewSnapshot(h.Tasks, &SpaceReports{})
	if err := b.install(features(b)); err != nil {
		return nil, fmt.Errorf("register features: %w", err)
	}
	if err := b.registry.init(); err != nil {
		return nil, err
	}
	if b.KeyStores, err = loadStores(h, &b.Config); err != nil {
		return nil, err
	}
	if err := b.tryAddresses(); err != nil {
		return nil, err
	}
	b.Config.PeerListen = b.Config.openTo(h)
	if err := b.joinCluster(); err != nil {
		return nil, err
	}
	b.topicConfigs = host.NewSnapshot(h.Tasks, new(topicConfigCache))
	options := b.StoreOptions()
	options.Serve, options.Opened, options.Archiving = b.servePeerCall, b.serveClientStream, b.registry.archiving
	options.QueueTrimmed, options.Relay = b.registry.queueTrimmed, b.Relay
	options.Transfer, options.Reconciled, options.Partitions.Remote = b.registry.transfer, b.registry.reconciled, b.RemoteCache
	options.SourceCompaction = b.registry.compaction
	options.Withdrawn = b.disconnectClients
	b.Rejections = batchorder.NewTable(h, func() time.Duration { return options.ProducerExpiration(b.Store.Catalog()) })
	options.Rejections = b.Rejections
	if b.Store, err = store.Open(h, options); err != nil {
		b.stopOnDemand(true)
		return nil, fmt.Errorf("open the data directory: %w", err)
	}
	b.opened = b.Store
	b.Cluster = View{b.Store, b.Settings}
	b.Topics = &Topics{host: h, set: b.Store, settings: b.Settings}
	warnUnfinishedUpgrade(b.Store, c.NodeID, h.Log)
	warnNoUsers(b.Store.Catalog(), c.Users, h.Log)
	if err := b.serve(); err != nil {
		b.Store.Close()
		b.stopOnDemand(true)
		return nil, err
	}
	return b, nil
}

// tryAddresses fails if an address of this broker is in use. It runs before the data directory gets an identity, which would
// block the next start with other options.
func (b *Broker) tryAddresses() error {
	if err := tryListeners(b.Host, b.Config.Listeners); err != nil {
		return err
	}
	if len(b.Config.Peers) > 1 {
		own := b.Config.PeerListen
		for _, p := range b.Config.Peers {
			if own == "" && p.Node == b.Config.NodeID {
				own = p.Addr
			}
		}
		if err := host.TryListen(b.Host.Transport, own); err != nil {
			return &address.ListenError{Address: own, Err: err}
		}
	}
	return nil
}

// serve registers the broker, starts the features and accepts clients.
func (b *Broker) serve() error {
	opened, err := openListeners(b.Host, b.listenersWithLastPorts())
	if err != nil {
		return err
	}
	if err := b.register(opened); err != nil {
		closeListeners(opened)
		return err
	}
	if err := b.registry.checkMetadata(b.Store.Catalog()); err != nil {
		closeListeners(opened)
		return err
	}
	if err := b.KeyStores.start(b.Store, b.Config.NodeID); err != nil {
		closeListeners(opened)
		return err
	}
	eachRefresher(b.Config.Listeners, KeyRefresher.Start)
	b.startPasswordEncryption()
	b.auditor = startAuditor(b.Host, &b.Config)
	b.ClientUsage = clientusage.NewTable(b.Host.Tasks, b.Host.Clock.Now(), b.topicName)
	b.registry.start()
	b.StartQuotas()
	b.started.Set(struct{}{})
	options := b.serverOptions()
	options.Unavailable = func() bool { return b.Store.Disk().Withdrawn }
	b.Server = server.Start(b.Host, serverListeners(b.Config.Listeners, b.Config.Properties, opened), options, b.handle)
	b.gateway.serving.Add(1)
	return nil
}

// disconnectClients makes the clients of a withdrawn broker turn to other brokers.
func (b *Broker) disconnectClients() {
	if b.gateway.serving.Load() > 0 {
		b.Server.Disconnect()
	}
}

// register records this incarnation of the broker in the catalog.
func (b *Broker) register(opened []host.Listener) (err error) {
	id := b.Store.Identity()
	c := catalog.RegisterBroker{
		Node: b.Config.NodeID, Incarnation: id.Incarnation, Boots: id.Boots, Directory: id.Directory,
		Rack: b.Config.Rack, Machine: b.Config.Machine, Lanes: int32(b.concurrency().lanes),
		Peer: b.Store.PeerAddress(),
	}
	if !b.Standalone() {
		if err := b.Config.checkAdvertised(); err != nil {
			return err
		}
	}
	if c.Listeners, err = registered(b.Config.Listeners, opened); err != nil {
		return err
	}
	if err = b.Store.Register(c); err != nil {
		return fmt.Errorf("register node %d: %w", c.Node, err)
	}
	return nil
}

// Addr returns the address of the first client listener.
func (b *Broker) Addr() string { return b.Server.Addr() }

// IsController reports whether this broker is the active controller, as far as it knows. A controller that was deposed
// may not know yet, so two brokers can report true for a moment.
func (b *Broker) IsController() bool { return b.Store.Controller() == b.Config.NodeID }

// Failed is set, with the cause, on a fatal error such as a failed disk or an unwritable log. Nothing is acknowledged afterwards,
// and the caller of Start must stop the broker.
func (b *Broker) Failed() *host.Future[error] { return b.Store.Failed() }

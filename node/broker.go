package node

import (
	"fmt"
	"time"

	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/store"
)

// Broker is a running node. Its exported methods may be called from any task.
type Broker struct {
	*settings
	host    host.Host
	set     *store.Set
	cluster view
	topics  *topics
	server  *server.Server

	// byKey finds the route of an API key, servedAt says which versions are served at each level of the cluster. Neither
	// changes after Start.
	byKey    []*route
	servedAt []wire.Served

	validators *validators
	producers  *producerIDs
	sessions   *sessionSlots
	quotas     *quotas
	groups     *groups
	// started is set when calls of other nodes about transactions can be answered.
	transactions *transactions
	started      *host.Future[struct{}]
	metrics      *metrics
	auditor      *auditor
	readiness    *readiness
	logins       *logins
	stores       *listenerStores
	balancer     *balancer
}

// Start opens the data directory, recovers what it holds, and serves clients. It returns once the node answers. The
// node ends itself when its disk fails: see Failed.
func Start(h host.Host, c Config) (*Broker, error) {
	c = c.withDefaults()
	c.ownID(h)
	static, err := c.properties(h)
	if err != nil {
		return nil, err
	}
	b := &Broker{settings: newSettings(c, static), host: h}
	b.validators = newValidators(h, b.budgets)
	b.metrics = newMetrics(h.Tasks)
	b.started = host.NewFuture[struct{}](h.Tasks)
	if err := b.setRoutes(routes()); err != nil {
		return nil, fmt.Errorf("table of routes: %w", err)
	}
	if b.logins, err = newLogins(h, b.config.Listeners); err != nil {
		return nil, err
	}
	if b.stores, err = loadStores(h, &b.config); err != nil {
		return nil, err
	}
	if err := b.tryAddresses(); err != nil {
		return nil, err
	}
	b.config.PeerListen = b.config.openTo(h)
	if err := enter(b); err != nil {
		return nil, err
	}
	options := b.storeOptions()
	options.Serve = b.serveCall
	if b.set, err = store.Open(h, options); err != nil {
		return nil, fmt.Errorf("open the data directory: %w", err)
	}
	b.opened = b.set
	b.cluster = view{b.set, b.settings}
	b.topics = &topics{host: h, set: b.set, settings: b.settings}
	b.readiness = newReadiness(b)
	tellLevel(b.set, c.NodeID, h.Log)
	tellUsers(b.set.Catalog(), c.Users, h.Log)
	if err := b.serve(); err != nil {
		b.set.Close()
		return nil, err
	}
	return b, nil
}

// tryAddresses fails when an address of this node is taken, before the data directory gets an identity: one that a failed
// start has made would stand in the way of the next, with other options.
func (b *Broker) tryAddresses() error {
	if err := tryListeners(b.host, b.config.Listeners); err != nil {
		return err
	}
	if len(b.config.Peers) > 1 {
		own := b.config.PeerListen
		for _, p := range b.config.Peers {
			if own == "" && p.Node == b.config.NodeID {
				own = p.Addr
			}
		}
		if err := host.TryListen(b.host.Transport, own); err != nil {
			return fmt.Errorf("listen on %s: %w", own, err)
		}
	}
	return nil
}

// serve registers the node and begins to answer clients.
func (b *Broker) serve() error {
	opened, err := openListeners(b.host, lastPort(b))
	if err != nil {
		return err
	}
	if err := b.register(opened); err != nil {
		closeListeners(opened)
		return err
	}
	if err := b.stores.start(b.set, b.config.NodeID); err != nil {
		closeListeners(opened)
		return err
	}
	eachRefresher(b.config.Listeners, KeyRefresher.Start)
	b.auditor = startAuditor(b.host, &b.config)
	b.producers = startProducerIDs(b)
	b.sessions = startSessionSlots(b.host, int(b.layers(b.set.Catalog()).Int("max.incremental.fetch.session.cache.slots")))
	b.quotas = startQuotas(b.host, b.set, b.static)
	b.groups = startGroups(b)
	b.transactions = startTransactions(b)
	b.balancer = startBalancer(b)
	b.started.Set(struct{}{})
	b.server = server.Start(b.host, guarded(b.config.Listeners, b.config.Properties, opened), b.serverOptions(), b.handle)
	return nil
}

// register announces this start of the node in the catalog.
func (b *Broker) register(opened []host.Listener) (err error) {
	id := b.set.Identity()
	c := catalog.RegisterBroker{
		Node: b.config.NodeID, Incarnation: id.Incarnation, Boots: id.Boots, Directory: id.Directory,
		Rack: b.config.Rack, Machine: b.config.Machine, Lanes: int32(b.config.Lanes),
		Peer: store.PeerAddress(b.set),
	}
	if !b.alone() {
		if err := b.config.checkAdvertised(); err != nil {
			return err
		}
	}
	if c.Listeners, err = registered(b.config.Listeners, opened); err != nil {
		return err
	}
	if err = store.Register(b.set, c); err != nil {
		return fmt.Errorf("register node %d: %w", c.Node, err)
	}
	return nil
}

// setRoutes makes the table by key. A version for which wire has no codec, or a route without rights, is a mistake in the
// table.
func (b *Broker) setRoutes(all []route) error {
	b.servedAt = make([]wire.Served, level.Newest+1)
	for i := range all {
		r := &all[i]
		if !r.rights.declared {
			return fmt.Errorf("%s does not say what it needs", r.api.Name)
		}
		for len(b.byKey) <= int(r.api.Key) {
			b.byKey = append(b.byKey, nil)
		}
		b.byKey[r.api.Key] = r
		r.numbers = b.metrics.api(r.api.Name, r.begin != nil)
	}
	for at := range b.servedAt {
		var ranges []wire.Range
		for _, r := range all {
			if r.since <= level.Level(at) {
				ranges = append(ranges, wire.Range{Key: r.api.Key, Min: r.min, Max: r.max})
			}
		}
		served, err := wire.NewServed(ranges...)
		if err != nil {
			return err
		}
		b.servedAt[at] = served
	}
	return nil
}

// NodeID is the broker's id.
func (b *Broker) NodeID() int32 { return b.config.NodeID }

// Addr is the address of the first listener for clients.
func (b *Broker) Addr() string { return b.server.Addr() }

// Failed is set when the node cannot go on, with the reason: a disk that failed, a log that cannot be written. Whoever
// started the node must then end it; nothing more is acknowledged.
func (b *Broker) Failed() *host.Future[error] { return b.set.Failed() }

// stepDownTime bounds how long a node that stops waits for others to take over what it leads.
const stepDownTime = 5 * time.Second

// Who still comes to a node that leads no more is told where to go, which is quicker than finding out that it is gone:
// redirectPause has to pass without anybody, and the node stops after redirectTime in any case.
const (
	redirectPause = 200 * time.Millisecond
	redirectTime  = time.Second
)

func (b *Broker) redirect() {
	told := func() int64 { return b.metrics.errors[int(wire.ErrNotLeaderOrFollower)+1].Load() }
	deadline := b.host.Clock.Now().Add(redirectTime)
	for last := int64(-1); last != told() && b.host.Clock.Now() < deadline; {
		last = told()
		b.host.Clock.Sleep(redirectPause)
	}
}

// Stop ends the node in order, and returns when everything is closed.
//
//  1. Leadership goes to other nodes. Requests are still answered, so that clients hear from this node where to go.
//  2. New connections and requests are refused, and those in flight are answered.
//  3. A last checkpoint is taken.
func (b *Broker) Stop() error {
	if _, failed := b.set.Failed().Try(); !failed && !b.alone() {
		b.set.StepDown(b.host.Clock.Now().Add(stepDownTime))
		b.redirect()
	}
	return b.Close()
}

// Close is Stop without step 1, for when the whole cluster ends.
func (b *Broker) Close() error {
	eachRefresher(b.config.Listeners, KeyRefresher.Stop) // first, since connections may wait for keys
	b.server.Stop(b.host.Clock.Now().Add(10 * time.Second))
	b.stores.stop()
	b.balancer.stop()
	b.transactions.stop()
	b.groups.stop()
	b.sessions.stop()
	b.quotas.stop()
	b.producers.stop()
	b.auditor.stop()
	return b.set.Close()
}

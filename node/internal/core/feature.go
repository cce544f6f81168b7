package core

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/api/health"
	"millrace/internal/base/level"
	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
)

// Feature is everything that a feature package registers with the broker. Every field except Name is optional.
//
// A feature's constructor runs before the data directory is open, and also on an empty Broker to list the routes. It must
// only keep the pointer and fill in the Feature; all other setup belongs in Init or Start.
type Feature struct {
	// Name identifies the feature in registration errors.
	Name string
	// Routes are the Kafka APIs that the feature serves.
	Routes []Route
	// AdminCalls are the operations of package adminapi that it serves.
	AdminCalls []AdminCall
	// PeerCalls are the RPCs that it serves to other brokers, once all features have started.
	PeerCalls []PeerCall
	// Coordinators are the FindCoordinator key types that it serves.
	Coordinators []CoordinatorType

	// Init runs before the data directory is opened. An error aborts the start.
	Init func() error
	// CheckMetadata runs once the broker has registered, and so has the current cluster metadata. An error aborts the
	// start, before any feature has started.
	CheckMetadata func(*catalog.Image) error
	// Start runs after the broker has registered with the cluster and before it accepts clients.
	Start func()
	// Drain runs when the broker begins to stop, before leaderships move and connections close. It may wait for clients until the
	// deadline, and may be called again.
	Drain func(deadline host.Instant)
	// Stop runs after the last client request has completed and before the data directory is closed. Features stop in the
	// reverse order of their start.
	Stop func()
	// Metrics returns the feature's metrics. Any task may call it, also after Stop.
	Metrics func(*store.Overview) []Metric
	// Problems returns the problems that follow from the cluster metadata, so that any broker finds the same. OwnProblems returns
	// those that only this broker knows. Both are called like Metrics, and make no request to another broker.
	Problems, OwnProblems func(*catalog.Image) []health.Problem

	// NewSASLSession authenticates a connection of a SASL listener. At most one feature sets it.
	NewSASLSession func(*Listener) SASLSession
	// ClientClosed runs when a connection that has sent a request is closed.
	ClientClosed func(*Client)
	// Reconciled is store.Options.Reconciled, and may run before Start and after Stop. See OnDemand.
	Reconciled func(*catalog.Image)
	// Archiving is shard.Options.Archiving, and may run before Start and after Stop. At most one feature sets it.
	Archiving func(*shard.Shard)
	// QueueTrimmed is shard.Options.QueueTrimmed, under the same conditions.
	QueueTrimmed func(id partition.ID, group string, records int64)
	// Used receives the uses of topics while the cluster counts them. It must not wait. At most one feature sets it.
	Used func(*catalog.Image, catalog.TopicUse)
	// Transfer takes the place of Shard.Transfer for planned transfers of leadership, so that the feature can prepare them. It must
	// not block, and may be called before Start. At most one feature sets it.
	Transfer func(s *shard.Shard, to int32)
	// SourceCompaction is that of store.Options, and may run before Start and after Stop. At most one feature sets it.
	SourceCompaction store.SourceCompaction
}

// registry holds the tables that are built from the features. It is immutable once the broker has started.
type registry struct {
	features []Feature
	// routes is indexed by API key, served by feature level.
	routes         []*Route
	served         []wire.Served
	adminCalls     map[string]AdminCall
	peerCalls      map[uint8]PeerCall
	coordinators   map[int8]CoordinatorType
	newSASLSession func(*Listener) SASLSession
	archiving      func(*shard.Shard)
	queueTrimmed   func(id partition.ID, group string, records int64)
	used           func(*catalog.Image, catalog.TopicUse)
	transfer       func(*shard.Shard, int32)
	compaction     store.SourceCompaction
	// clientStates creates the per-connection state of each ClientState.
	clientStates []func() any
}

// install builds the tables. It fails if an API key, an admin call, a peer call number or a coordinator key type is
// registered twice.
func (b *Broker) install(features []Feature) error {
	r := &b.registry
	r.features = append([]Feature{{Name: "core", PeerCalls: []PeerCall{b.appliedCall(), b.problemsCall().PeerCall()}}}, features...)
	r.peerCalls, r.coordinators = map[uint8]PeerCall{}, map[int8]CoordinatorType{}
	r.adminCalls = map[string]AdminCall{}
	owners := map[string]string{}
	var errs []error
	claim := func(f Feature, what string) {
		if owner, taken := owners[what]; taken {
			errs = append(errs, fmt.Errorf("%s is registered by both %s and %s", what, owner, f.Name))
		}
		owners[what] = f.Name
	}
	for _, f := range r.features {
		for _, route := range f.Routes {
			claim(f, "API "+route.API.Name)
		}
		for _, c := range f.AdminCalls {
			if !c.Requires.declared {
				errs = append(errs, fmt.Errorf("admin call %s declares no permissions", c.Name))
			}
			claim(f, "admin call "+c.Name)
			r.adminCalls[c.Name] = c
		}
		for _, c := range f.PeerCalls {
			if c.Number < store.FirstCall {
				errs = append(errs, fmt.Errorf("peer call %d of %s is in the range of package store", c.Number, f.Name))
			}
			claim(f, fmt.Sprint("peer call ", c.Number))
			r.peerCalls[c.Number] = c
		}
		for _, c := range f.Coordinators {
			claim(f, fmt.Sprint("coordinator key type ", c.KeyType))
			r.coordinators[c.KeyType] = c
		}
		if f.Transfer != nil {
			claim(f, "Transfer")
			r.transfer = f.Transfer
		}
		if f.SourceCompaction != nil {
			claim(f, "SourceCompaction")
			r.compaction = f.SourceCompaction
		}
		if f.NewSASLSession != nil {
			claim(f, "SASL")
			r.newSASLSession = f.NewSASLSession
		}
		if f.Archiving != nil {
			claim(f, "dead letters")
			r.archiving = f.Archiving
		}
		if f.Used != nil {
			claim(f, "Used")
			r.used = f.Used
		}
		if f.QueueTrimmed != nil {
			claim(f, "trimmed queues")
			r.queueTrimmed = f.QueueTrimmed
		}
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	return b.installRoutes(Routes(features))
}

// installRoutes indexes the routes by API key. It fails for a route without declared permissions, or with a version that
// package wire cannot encode.
func (b *Broker) installRoutes(all []Route) error {
	t := &b.registry
	for i := range all {
		r := &all[i]
		if !r.Requires.declared {
			return fmt.Errorf("%s declares no permissions", r.API.Name)
		}
		for len(t.routes) <= int(r.API.Key) {
			t.routes = append(t.routes, nil)
		}
		t.routes[r.API.Key] = r
		r.metrics = b.counters.api(r.API.Name, r.begin != nil)
	}
	for at := range level.Newest + 1 {
		var ranges []wire.Range
		for _, r := range all {
			if r.since <= at {
				ranges = append(ranges, wire.Range{Key: r.API.Key, Min: r.Min, Max: r.Max})
			}
		}
		served, err := wire.NewServed(ranges...)
		if err != nil {
			return err
		}
		t.served = append(t.served, served)
	}
	return nil
}

// route returns the route of an API key, or nil.
func (r *registry) route(key int16) *Route {
	if key < 0 || int(key) >= len(r.routes) {
		return nil
	}
	return r.routes[key]
}

// Served returns the API versions that are served at the cluster's current feature level.
func (b *Broker) Served() wire.Served { return b.registry.served[b.Store.Level()] }

func (r *registry) init() error {
	for _, f := range r.features {
		if f.Init != nil {
			if err := f.Init(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *registry) checkMetadata(image *catalog.Image) error {
	for _, f := range r.features {
		if f.CheckMetadata != nil {
			if err := f.CheckMetadata(image); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *registry) start() {
	for _, f := range r.features {
		if f.Start != nil {
			f.Start()
		}
	}
}

func (r *registry) reconciled(image *catalog.Image) {
	for _, f := range r.features {
		if f.Reconciled != nil {
			f.Reconciled(image)
		}
	}
}

func (r *registry) drain(deadline host.Instant) {
	for _, f := range r.features {
		if f.Drain != nil {
			f.Drain(deadline)
		}
	}
}

func (r *registry) stop() {
	for _, f := range slices.Backward(r.features) {
		if f.Stop != nil {
			f.Stop()
		}
	}
}

func (r *registry) metrics(o *store.Overview) []Metric {
	var list []Metric
	for _, f := range r.features {
		if f.Metrics != nil {
			list = append(list, f.Metrics(o)...)
		}
	}
	return list
}

func (b *Broker) clientClosed(c *server.Connection) {
	k, ok := c.State.(*Client)
	if !ok {
		return
	}
	k.Usage.Close(b.Host.Clock.Now())
	for _, f := range b.registry.features {
		if f.ClientClosed != nil {
			f.ClientClosed(k)
		}
	}
}

package millrace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync"

	"millrace/internal/server/web"
	"millrace/internal/server/wiring"
	"millrace/internal/system/osfile"
	"millrace/node"
	"millrace/node/host"
	"millrace/node/host/machine"
)

// Start starts a broker, and returns once clients can use it: within milliseconds for a single broker, and once a quorum is up
// in a cluster. The context limits only the startup; the broker runs until Close.
func Start(ctx context.Context, o Options) (*Broker, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	o.Log = wiring.WithRuntimeLevel(o.Log)
	properties, secrets, err := wiring.ResolveProviders(o.Properties, o.Dir)
	if err != nil {
		return nil, err
	}
	o.Properties = properties
	if o.Memory == 0 {
		o.Memory = machine.MemoryLimit()
	}
	b := &Broker{}
	if o.Dir == "" && o.Disk == nil {
		if o.Dir, b.temporary, err = wiring.ChooseDir(o.Properties); err != nil {
			return nil, err
		}
	}
	b.removeMemory = wiring.AddBroker(o.Memory)
	if b.web, err = o.startHTTP(); err == nil {
		err = b.start(ctx, o)
	}
	for errors.Is(err, wiring.ErrMountsChanged) {
		err = b.start(ctx, o)
	}
	if err != nil {
		b.web.Close()
		b.removeMemory()
		return nil, errors.Join(secrets.Hide(err), b.removeTemporary())
	}
	if err := b.prepare(ctx, o); err != nil {
		return nil, errors.Join(err, b.Close())
	}
	if o.APIs.Console != web.ConsoleOff { // also without HTTP: the consoles of other brokers show this one's history
		b.node.KeepHistory()
	}
	b.web.Attach(b.node)
	return b, nil
}

// startHTTP starts the HTTP server, or returns nil if there is to be none.
func (o *Options) startHTTP() (*web.Server, error) {
	s, err := web.Start(web.Config{
		Listen: o.HTTP.Listen, Optional: o.HTTP.Optional, Open: o.HTTP.Open, Profiles: o.HTTP.Profiles,
		Registry: o.APIs.Registry, REST: o.APIs.REST, APIs: o.APIs.OnHTTP, Console: o.APIs.Console, Hosts: o.APIs.Hosts, Origins: o.APIs.Origins,
		PublicURL:  o.APIs.PublicURL,
		Files:      cmp.Or(o.Files, machine.FileLimit()),
		Properties: o.Properties, Peers: web.OtherPeers(o.Peers, o.NodeID, o.Properties), Log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)),
	})
	if errors.Is(err, web.ErrConfig) {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	return s, err
}

func (b *Broker) start(ctx context.Context, o Options) (err error) {
	var logged sync.Once
	log := cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	blocked := func(reason string) {
		b.web.Blocked(reason)
		logged.Do(func() { log.Error("this node cannot serve clients", "reason", reason) })
	}
	w := o.wiring()
	b.host, b.wait, err = w.OpenHost(b.temporary != "", blocked)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			wiring.AwaitTasks(b.wait, b.host.Log)
		}
	}()
	c, err := o.node()
	if err != nil {
		return err
	}
	if err := w.Open(&c, b.host); err != nil {
		return err
	}
	c.Files -= b.web.ExtraFiles()
	c.DialSource = wiring.SourceDialer(&b.host)
	c.Blocked = blocked
	if o.Tune != nil {
		o.Tune(&c, &b.host)
	}
	if err := wiring.FillAdvertisedHosts(&c); err != nil {
		return err
	}
	b.ended = host.NewFuture[struct{}](b.host.Tasks)
	c.Cancel = host.NewFuture[struct{}](b.host.Tasks)
	defer context.AfterFunc(ctx, func() { c.Cancel.Set(struct{}{}) })()
	b.node, err = node.Start(b.host, c)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w: %w", context.Cause(ctx), err)
	}
	if err == nil {
		w.MarkTableOrigin(&c, b.host)
		w.RecordPartitionsVolume(b.host.Disk, log)
	}
	return err
}

// node converts the options to the configuration of package node. It opens nothing.
func (o *Options) node() (node.Config, error) {
	dir, err := osfile.Abs(o.Dir) // DescribeLogDirs reports it to clients
	if err != nil {
		return node.Config{}, err
	}
	c := node.Config{
		Listen: o.Listen, Advertise: o.Advertise, DataDir: dir, Properties: o.Properties, Files: o.Files, Memory: max(o.Memory, 0),
		NodeID: o.NodeID, Rack: o.Rack, Machine: o.Machine, PeerListen: o.PeerListen, PeerAdvertise: o.PeerAdvertise, Secret: o.Secret,
		PeerTransition: node.PeerTransition(o.PeerTransition),
		ClusterID:      o.ClusterID, Pinned: o.ClusterID != "", Migrate: o.Migrate,
		// GOMAXPROCS respects a container's CPU limit. `millrace start` lowers it only after its brokers have started.
		Cores: runtime.GOMAXPROCS(0),
	}
	if c.Listen == "" && o.Properties["listeners"] == "" {
		c.Listen = "127.0.0.1:0"
	}
	if c.Files == 0 {
		c.Files = machine.FileLimit()
	}
	for _, p := range o.Peers {
		c.Peers = append(c.Peers, node.Peer(p))
	}
	return c, nil
}

// wiring returns the options that decide which files, stores and transports are opened.
func (o *Options) wiring() *wiring.Options {
	return &wiring.Options{
		Dir: o.Dir, Disk: o.Disk, Listen: o.Listen, Properties: o.Properties, Log: o.Log, Memory: o.Memory,
		Certificates: wiring.Certificates(o.Certificates),
	}
}

// prepare creates Options.Topics, and calls Options.BeforeReady once topics would get all their replicas.
func (b *Broker) prepare(ctx context.Context, o Options) error {
	brokers := wiring.Founders(len(o.Peers), o.Properties)
	for _, t := range o.Topics {
		if err := wiring.EnsureTopic(ctx, b.node, wiring.Topic(t), brokers, b.host.Log); err != nil {
			return err
		}
	}
	if o.BeforeReady != nil {
		wiring.AwaitFounders(ctx, b.node, brokers)
		o.BeforeReady(ctx, b)
	}
	return nil
}

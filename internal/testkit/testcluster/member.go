package testcluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"millrace"
	"millrace/internal/testkit/testcluster/disk"
	"millrace/internal/testkit/testcluster/process"
	"millrace/node"
	"millrace/node/host"
)

// Limits of the memory that a broker keeps for speed.
const (
	poolBytes  = 4 << 20
	cacheBytes = 8 << 20
)

// member is a broker of the cluster across its restarts.
type member struct {
	cluster   *Cluster
	id        int32
	addr, dir string
	disk      *disk.Volatile
	// registryAddr is where the registry proxy reaches the broker, or "".
	registryAddr string
	// busy is held to start or end a run.
	busy chan struct{}
	// runs counts the starts. It is guarded by busy.
	runs int
	// run is nil while the broker is down.
	run atomic.Pointer[run]
}

// run lasts from a start of a broker to its end.
type run struct {
	process   *process.Process
	transport *transport
	cancel    context.CancelFunc
	// started is closed when broker and err are the results of millrace.Start.
	started chan struct{}
	broker  *millrace.Broker
	err     error
}

// result returns the broker or why it did not start, and neither while it starts.
func (r *run) result() (*millrace.Broker, error) {
	select {
	case <-r.started:
		return r.broker, r.err
	default:
		return nil, nil
	}
}

// failure returns the fatal error of a broker that had started.
func (r *run) failure() error {
	if b, _ := r.result(); b != nil {
		if err, failed := b.Node().Failed().Try(); failed && !r.process.Killed() {
			return fmt.Errorf("broker %d failed: %w", r.transport.id, err)
		}
	}
	return nil
}

// running returns the present run, or nil if the broker is down.
func (m *member) running() *run {
	r := m.run.Load()
	if r == nil || r.process.Killed() {
		return nil
	}
	if _, err := r.result(); err != nil {
		return nil
	}
	return r
}

func (m *member) broker() (b *millrace.Broker) {
	if r := m.running(); r != nil {
		b, _ = r.result()
	}
	return b
}

// lock takes busy of members that are in the order of their ids.
func lock(members ...*member) (unlock func()) {
	for _, m := range members {
		m.busy <- struct{}{}
	}
	return func() {
		for _, m := range members {
			<-m.busy
		}
	}
}

// start begins a run, which completes its start once there is a quorum. The caller holds busy, and the broker is down.
func (m *member) start() (*run, error) {
	c := m.cluster
	if c.closed.Load() {
		return nil, ErrClosed
	}
	o, err := m.options()
	if err != nil {
		return nil, fmt.Errorf("%w: broker %d: %w", millrace.ErrConfig, m.id, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &run{process: process.New(), cancel: cancel, started: make(chan struct{})}
	if c.options.VirtualTime {
		r.process = process.NewOrdered(m.id)
	}
	t := &transport{id: m.id, links: c.links, process: r.process, wrap: c.options.WrapConn, killed: make(chan struct{})}
	r.transport, o.Disk = t, r.process.Disk(m.disk)
	if o.Log != nil {
		o.Log = r.process.Log(o.Log)
	}
	restart := m.runs > 0
	m.runs++
	random := newSeededRandom(c.options.Seed, m.id, m.runs)
	tune := o.Tune
	o.Tune = func(config *node.Config, h *host.Host) {
		SmallFiles(config)
		config.CacheBytes = cacheBytes
		r.process.Schedule(h)
		t.clock, t.peers, t.toClient = h.Clock, c.network.Transport(peerHost(m.id), h.Clock), h.Transport
		if c.options.InMemory {
			t.toClient = t.peers
			h.Random, h.Secure = random, random
		}
		t.tls, t.log = c.credentials.tls, h.Log
		c.secure(config, t)
		h.Transport, h.Buffers = t, host.NewPool(h.Tasks, poolBytes, false)
		if tune != nil {
			tune(config, h)
		}
	}
	m.run.Store(r)
	go func() {
		defer close(r.started)
		r.process.AwaitTurn(0, false)
		if restart { // the first run serves from the first Dial on
			defer r.process.Serve()
		}
		if r.broker, r.err = millrace.Start(ctx, o); r.err != nil {
			r.err = fmt.Errorf("start broker %d: %w", m.id, r.err)
		}
	}()
	return r, nil
}

func (m *member) options() (millrace.Options, error) {
	c := m.cluster
	var peers []millrace.Peer
	if len(c.members) > 1 {
		for _, other := range c.members {
			peers = append(peers, millrace.Peer{Node: other.id, Addr: peerAddr(other.id)})
		}
	}
	o := millrace.Options{
		NodeID: m.id, Dir: m.dir, Listen: m.addr, Peers: slices.Clone(peers), Properties: maps.Clone(c.options.Properties),
		Log: c.options.Log.With("broker", m.id), Memory: -1,
	}
	if c.options.Configure != nil {
		c.options.Configure(m.id, &o)
	}
	o.APIs.Registry = cmp.Or(m.registryAddr, o.APIs.Registry)
	serves := o.HTTP.Listen != "" || o.APIs.Registry != "" || o.APIs.REST != ""
	switch {
	case o.NodeID != m.id || o.Dir != m.dir || o.Disk != nil || o.Listen != m.addr:
		return o, fmt.Errorf("a test cluster sets NodeID, Dir, Disk and Listen itself")
	case !slices.Equal(o.Peers, peers) || o.PeerListen != "" || o.PeerAdvertise != "" || o.Certificates.Certificate != "":
		return o, fmt.Errorf("the brokers of a test cluster are connected in memory: peer addresses and certificates cannot be set")
	case serves && c.options.InMemory:
		return o, fmt.Errorf("a cluster in memory cannot serve HTTP")
	case o.HTTP.Listen == "" && o.APIs.Console == "":
		o.APIs.Console = "off" // which spares its history
	}
	return o, nil
}

// kill ends the runs of members at one moment, and returns when nothing of them is left. The caller holds their busy.
func kill(members ...*member) {
	var runs []*run
	for _, m := range members {
		if r := m.run.Swap(nil); r != nil {
			r.process.Kill()
			runs = append(runs, r)
		}
	}
	var ended sync.WaitGroup
	for _, r := range runs {
		r.transport.kill()
		r.cancel()
		ended.Go(func() {
			<-r.started
			if r.broker != nil {
				_ = r.broker.Close() // it fails to write its checkpoint
			}
		})
	}
	ended.Wait()
}

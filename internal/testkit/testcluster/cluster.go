package testcluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"millrace"
	"millrace/internal/backend/objectstore"
	"millrace/internal/server/wiring"
	"millrace/internal/testkit/testcluster/disk"
	"millrace/internal/testkit/testcluster/memnet"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/host/machine"
)

const (
	maxNodes = 5
	// memoryDiskBytes is the capacity of a disk in memory. It takes only what is written.
	memoryDiskBytes = 2 << 30
	// dialTimeout is the default of Kafka's clients, which leave the timeout to a custom dialer.
	dialTimeout = 10 * time.Second
)

// ErrClosed is returned by a cluster after Close.
var ErrClosed = errors.New("the cluster is closed")

// Options configure a cluster.
type Options struct {
	// Nodes is the number of brokers: 1, 3 or 5.
	Nodes int
	// Dir, if not empty, has a data directory for each broker: broker-1 and so on. Otherwise the disks are in memory.
	Dir string
	// InMemory puts the clients' network in memory too. They must connect with Cluster.Dial. No file or socket is used, so the
	// cluster works inside testing/synctest.
	InMemory bool
	// VirtualTime says that the cluster runs inside testing/synctest. Brokers that wake at the same instant then run in a fixed order.
	VirtualTime bool
	// Listen are the client addresses, in the order of the ids. Nil or port 0 chooses free ports of 127.0.0.1, which are kept across
	// restarts.
	Listen []string
	// Registry, if not empty, is the HOST:PORT of a Schema Registry that survives the faults of single brokers. Port 0 chooses a
	// free one, which Cluster.RegistryURL reports.
	Registry string
	// Security enables TLS and SASL for clients.
	Security Security
	// Seed determines the brokers' random numbers and ids if InMemory is set. Other clusters can meet each other, or the data of an
	// earlier run, so their ids must be unique.
	Seed uint64
	// Properties are broker configs. They override QuickProperties.
	Properties map[string]string
	// Log receives the logs of all brokers, with the attribute "broker". Nil discards them.
	Log *slog.Logger
	// WrapConn, if not nil, is called for every accepted client connection.
	WrapConn func(broker int32, c host.Conn) host.Conn
	// Configure, if not nil, is called before each start of a broker. It must not change the id, disk, client address or peers.
	Configure func(broker int32, o *millrace.Options)
}

func (o *Options) check() error {
	switch {
	case !slices.Contains([]int{1, 3, maxNodes}, o.Nodes):
		return fmt.Errorf("%w: a test cluster has 1, 3 or 5 brokers, not %d", millrace.ErrConfig, o.Nodes)
	case o.InMemory && (o.Dir != "" || len(o.Listen) > 0 || o.Registry != ""):
		return fmt.Errorf("%w: a cluster in memory can have neither a directory nor listen addresses", millrace.ErrConfig)
	case len(o.Listen) > 0 && len(o.Listen) != o.Nodes:
		return fmt.Errorf("%w: %d listen addresses for %d brokers", millrace.ErrConfig, len(o.Listen), o.Nodes)
	}
	if err := o.Security.Check(o.Properties); err != nil {
		return fmt.Errorf("%w: %w", millrace.ErrConfig, err)
	}
	return nil
}

// Cluster is a running cluster of brokers with the ids 1 to Options.Nodes. Its methods are safe for concurrent use. Those that
// take an id return an error for an unknown one.
type Cluster struct {
	options     Options
	members     []*member
	network     memnet.Network
	links       *links
	credentials credentials
	// registry is nil without Options.Registry.
	registry *registryProxy
	// calls are the goroutines that wait inside a broker.
	calls  sync.WaitGroup
	closed atomic.Bool
	// dialed is set by the first client in memory.
	dialed atomic.Bool
	// release frees ports and directories.
	release []func()
}

// BrokerState describes a broker and its faults. A broker that waits for a quorum to complete its start is Running.
type BrokerState struct {
	ID                                  int32
	Addr                                string
	Running, Paused, Isolated, DiskFull bool
}

// Start starts a cluster and returns when it is ready for clients. The context limits only the start.
func Start(ctx context.Context, o Options) (*Cluster, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.Properties = QuickProperties(o.Properties)
	c := &Cluster{options: o, links: newLinks()}
	c.shareTables()
	var err error
	for id := int32(1); err == nil && int(id) <= o.Nodes; id++ {
		err = c.addMember(id)
	}
	if err == nil && o.Security.TLS {
		err = c.issueCertificate()
	}
	if err == nil && o.Security.SASL != "" {
		err = c.prepareSASL()
	}
	if err == nil && o.Registry != "" {
		err = c.startRegistry()
	}
	if err == nil {
		err = c.Recover(ctx)
	}
	if err == nil && o.Security.SASL != "" {
		err = c.checkUser()
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (c *Cluster) addMember(id int32) (err error) {
	m := &member{cluster: c, id: id, dir: fmt.Sprintf("/memory/broker-%d", id), busy: make(chan struct{}, 1)}
	if m.addr, err = c.chooseAddr(id); err != nil {
		return fmt.Errorf("broker %d: %w", id, err)
	}
	if c.options.Registry != "" {
		if m.registryAddr, err = c.reservePort(); err != nil {
			return fmt.Errorf("broker %d: %w", id, err)
		}
	}
	var below host.Disk = disk.NewMemory(memoryDiskBytes)
	if c.options.Dir != "" {
		m.dir = filepath.Join(c.options.Dir, fmt.Sprintf("broker-%d", id))
		h, closeDisk, err := machine.New(machine.Options{Dir: m.dir})
		if err != nil {
			return fmt.Errorf("broker %d: %w", id, err)
		}
		below, c.release = h.Disk, append(c.release, closeDisk)
	}
	m.disk = disk.NewVolatile(below)
	c.members = append(c.members, m)
	return nil
}

func (c *Cluster) chooseAddr(id int32) (string, error) {
	if c.options.InMemory { // a client that lacks the dialer must not reach some real broker
		return fmt.Sprintf("broker-%d.in-memory.invalid:9092", id), nil
	}
	if len(c.options.Listen) > 0 {
		addr := c.options.Listen[id-1]
		if _, port, err := net.SplitHostPort(addr); err != nil || port != "0" {
			return addr, err
		}
	}
	return c.reservePort()
}

func (c *Cluster) reservePort() (string, error) {
	addr, release, err := ReservePort()
	if err == nil {
		c.release = append(c.release, release)
	}
	return addr, err
}

// Close ends all brokers as Kill does, and returns when nothing of the cluster runs any more. It reports brokers that had stopped
// with a fatal error. A directory keeps all data, and can be started again.
func (c *Cluster) Close() error {
	if c.closed.Swap(true) {
		return nil
	}
	var errs []error
	for _, m := range c.members {
		if r := m.run.Load(); r != nil {
			errs = append(errs, r.failure())
		}
	}
	defer lock(c.members...)()
	kill(c.members...)
	c.links.heal()
	c.calls.Wait()
	for _, m := range c.members {
		errs = append(errs, m.disk.SyncAll())
	}
	for _, release := range c.release {
		release()
	}
	return errors.Join(errs...)
}

// shareTables gives all brokers the same directory for Iceberg tables. The first table creates it.
func (c *Cluster) shareTables() {
	if c.options.InMemory || c.options.Properties[config.TableURL] != "" || wiring.Tables.Check() != nil {
		return
	}
	dir := filepath.Join(c.options.Dir, "tables")
	if c.options.Dir == "" {
		dir = filepath.Join(os.TempDir(), "millrace-tables-"+rand.Text())
		c.release = append(c.release, func() { _ = os.RemoveAll(dir) })
	}
	if absolute, err := filepath.Abs(dir); err == nil { // otherwise tables pause, and name the config
		c.options.Properties[config.TableURL] = objectstore.DirectoryURL(absolute)
	}
}

// Addrs returns the client addresses in the order of the ids. They never change.
func (c *Cluster) Addrs() []string {
	var addrs []string
	for _, m := range c.members {
		addrs = append(addrs, m.addr)
	}
	return addrs
}

// Dial connects a client to a broker, in memory or by TCP. It gives up after ten seconds.
func (c *Cluster) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if !c.options.InMemory {
		return (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, addr)
	}
	fail := func(err error) (net.Conn, error) { return nil, &net.OpError{Op: "dial", Net: network, Err: err} }
	i := slices.Index(c.Addrs(), addr)
	if i < 0 {
		return fail(fmt.Errorf("%s is not a broker of this cluster", addr))
	}
	if !c.dialed.Swap(true) {
		for _, m := range c.members {
			if r := m.run.Load(); r != nil {
				r.process.Serve()
			}
		}
	}
	for timeout := time.After(dialTimeout); ctx.Err() == nil; {
		up, changed := c.links.up(c.members[i].id, clients)
		if up {
			return c.network.Dial("127.0.0.1", addr)
		}
		select {
		case <-changed:
		case <-ctx.Done():
		case <-timeout:
			return fail(os.ErrDeadlineExceeded)
		}
	}
	return fail(ctx.Err())
}

// Brokers returns the state of all brokers in the order of their ids.
func (c *Cluster) Brokers() []BrokerState {
	var states []BrokerState
	for _, m := range c.members {
		r := m.running()
		states = append(states, BrokerState{
			ID: m.id, Addr: m.addr, Running: r != nil, Paused: r != nil && r.process.Paused(),
			Isolated: c.links.isIsolated(m.id), DiskFull: m.disk.Full(),
		})
	}
	return states
}

// Broker returns a broker, or nil while it is down or its start is incomplete. The caller must not close it. Calls that wait for
// a paused broker block until it resumes.
func (c *Cluster) Broker(id int32) *millrace.Broker {
	m, err := c.member(id)
	if err != nil {
		return nil
	}
	return m.broker()
}

func (c *Cluster) member(id int32) (*member, error) {
	switch {
	case c.closed.Load():
		return nil, ErrClosed
	case id < 1 || int(id) > len(c.members):
		return nil, fmt.Errorf("there is no broker %d: the ids are 1 to %d", id, len(c.members))
	}
	return c.members[id-1], nil
}

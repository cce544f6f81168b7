package testcluster

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"millrace/internal/testkit/testcluster/process"
	"millrace/node/host"
)

// peerHost and peerAddr name a broker in the network between brokers, which is in memory. They are on loopback because brokers on
// different machines would need a secret.
func peerHost(id int32) string { return fmt.Sprintf("127.0.1.%d", id) }
func peerAddr(id int32) string { return peerHost(id) + ":9192" }

// peerAt returns the broker at an address of that network, or clients.
func peerAt(addr string) int32 {
	name, _, _ := net.SplitHostPort(addr)
	for id := int32(1); id <= maxNodes; id++ {
		if name == peerHost(id) {
			return id
		}
	}
	return clients
}

// transport is the network of one run of a broker.
type transport struct {
	id      int32
	links   *links
	process *process.Process
	wrap    func(broker int32, c host.Conn) host.Conn
	// killed is closed by kill.
	killed chan struct{}
	// These are set before the broker uses the transport.
	clock           host.Clock
	peers, toClient host.Transport
	tls             *tls.Config // nil for plaintext
	log             *slog.Logger

	mu        sync.Mutex
	listeners []host.Listener
}

func (t *transport) networkOf(addr string) host.Transport {
	if addr == peerAddr(t.id) {
		return t.peers
	}
	return t.toClient
}

// TryListen is for host.TryListen.
func (t *transport) TryListen(addr string) error { return host.TryListen(t.networkOf(addr), addr) }

func (t *transport) Listen(addr string) (host.Listener, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.process.Killed() {
		return nil, process.ErrKilled
	}
	l, err := t.networkOf(addr).Listen(addr)
	if err != nil {
		return nil, err
	}
	t.listeners = append(t.listeners, l)
	return &listener{l, t, addr == peerAddr(t.id)}, nil
}

func (t *transport) Dial(addr string, until host.Instant) (host.Conn, error) {
	var d deadline
	d.init()
	d.set(until)
	remote := peerAt(addr)
	if err := t.awaitLink(remote, &d, t.killed); err != nil {
		return nil, err
	}
	c, err := t.peers.Dial(addr, until)
	if err != nil {
		return nil, err
	}
	return t.track(c, remote), nil
}

// awaitLink blocks until the broker runs and reaches remote.
func (t *transport) awaitLink(remote int32, d *deadline, closed <-chan struct{}) error {
	for delayed := t.process.Paused(); ; delayed = true {
		if t.process.Proceed() != nil {
			return host.ErrClosed
		}
		select {
		case <-closed:
			return host.ErrClosed
		default:
		}
		up, changed := t.links.up(t.id, remote)
		if up {
			t.process.AwaitTurn(process.Turn(1+remote), delayed && remote != clients)
			return nil
		}
		left := host.Instant(d.at.Load()).Sub(t.clock.Now())
		if left <= 0 {
			return host.ErrTimeout
		}
		select {
		case <-changed:
		case <-closed:
		case <-d.changed:
		case <-time.After(min(left, time.Hour)):
		}
	}
}

func (t *transport) track(below host.Conn, remote int32) *conn {
	c := &conn{Conn: below, transport: t, local: t.id, remote: remote, closed: make(chan struct{})}
	c.latency = t.process.NewLatency()
	c.reads.init()
	c.writes.init()
	t.links.add(c)
	if t.process.Killed() { // kill may have missed it
		c.Close()
	}
	return c
}

// kill closes what the kernel closes for a killed process. It is called once, after the process was killed.
func (t *transport) kill() {
	close(t.killed)
	t.mu.Lock()
	for _, l := range t.listeners {
		l.Close()
	}
	t.mu.Unlock()
	for _, c := range t.links.of(t.id) {
		c.Close()
	}
}

type listener struct {
	host.Listener
	transport *transport
	forPeers  bool
}

func (l *listener) Accept() (host.Conn, error) {
	t := l.transport
	below, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if l.forPeers {
		return t.track(below, peerAt(below.RemoteAddr())), nil
	}
	tracked := t.track(below, clients)
	var c host.Conn = tracked
	if t.tls != nil {
		c = serveTLS(tracked, t.tls, t.log)
	}
	if t.wrap == nil {
		return c, nil
	}
	return t.wrap(t.id, c), nil
}

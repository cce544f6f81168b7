package relay

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"
)

// Relay passes the connections of one start of a program on to the brokers. Its methods are safe for concurrent use.
type Relay struct {
	listeners []net.Listener
	// own has the listener's address for each broker's. It does not change after Start.
	own map[string]*net.TCPAddr

	mu             sync.Mutex
	changed        sync.Cond
	paused, closed bool
	conns          map[net.Conn]bool
}

// relays counts the relays of this process.
var relays atomic.Uint32

// newHost returns a loopback address that no other relay of this process has. On a shared address a later listener
// could get the port of a closed relay, whose clients may still be dialling it.
func newHost() string {
	const perByte = 250
	n := relays.Add(1) - 1
	return fmt.Sprintf("127.%d.%d.%d", 1+n/perByte/perByte%perByte, n/perByte%perByte, 1+n%perByte)
}

// Start listens on an address for each broker.
func Start(brokers []string) (*Relay, error) {
	r := &Relay{own: map[string]*net.TCPAddr{}, conns: map[net.Conn]bool{}}
	r.changed.L = &r.mu
	host := newHost()
	for _, broker := range brokers {
		l, err := net.Listen("tcp", host+":0")
		if err != nil { // macOS has only one loopback address, but assigns its ports in turn
			l, err = net.Listen("tcp", "127.0.0.1:0")
		}
		if err != nil {
			r.Close()
			return nil, fmt.Errorf("relay broker %s: %w", broker, err)
		}
		r.listeners = append(r.listeners, l)
		r.own[broker] = l.Addr().(*net.TCPAddr)
	}
	for i, l := range r.listeners {
		go r.accept(l, brokers[i])
	}
	return r, nil
}

// Addrs returns the addresses for the program, in the order of the brokers.
func (r *Relay) Addrs() []string {
	var addrs []string
	for _, l := range r.listeners {
		addrs = append(addrs, l.Addr().String())
	}
	return addrs
}

// Pause holds all requests, responses and ends of connections until Resume. New connections are accepted, and held too.
func (r *Relay) Pause() { r.setPaused(true) }

// Resume delivers what Pause has held.
func (r *Relay) Resume() { r.setPaused(false) }

func (r *Relay) setPaused(paused bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.paused = paused && !r.closed
	r.changed.Broadcast()
}

// Close ends all connections, discards what is held, and refuses new connections. The brokers still get what was passed
// on.
func (r *Relay) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return
	}
	r.paused, r.closed = false, true
	r.changed.Broadcast()
	for _, l := range r.listeners {
		l.Close()
	}
	for c := range r.conns {
		c.Close()
	}
}

// Paused reports whether the relay is between Pause and Resume or Close.
func (r *Relay) Paused() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.paused
}

// Closed reports whether Close was called.
func (r *Relay) Closed() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.closed
}

// Proceed waits while the relay is paused, and reports whether it is still open.
func (r *Relay) Proceed() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.paused {
		r.changed.Wait()
	}
	return !r.closed
}

// track registers a connection for Close, and reports whether the relay is still open.
func (r *Relay) track(c net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conns[c] = true
	return !r.closed
}

// release closes a connection that track has registered.
func (r *Relay) release(c net.Conn) {
	c.Close()
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.conns, c)
}

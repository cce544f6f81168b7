package memnet

import (
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
)

// Network connects those who dial with those who listen. The zero value is ready for use.
type Network struct {
	mu        sync.Mutex
	listeners map[string]*listener
	ports     int
}

// address is a "host:port".
type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

// ephemeral returns an address of a host with the next port.
func (n *Network) ephemeral(host string) string {
	const first, count = 32768, 28000
	n.ports++
	return net.JoinHostPort(host, strconv.Itoa(first+n.ports%count))
}

func (n *Network) listen(addr string) (*listener, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if port == "0" {
		addr = n.ephemeral(host)
	}
	if n.listeners[addr] != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Addr: address(addr), Err: os.NewSyscallError("bind", syscall.EADDRINUSE)}
	}
	if n.listeners == nil {
		n.listeners = map[string]*listener{}
	}
	n.listeners[addr] = &listener{network: n, addr: addr, changed: sync.NewCond(&n.mu)}
	return n.listeners[addr], nil
}

// Dial connects the host named from to an address. It does not block.
func (n *Network) Dial(from, addr string) (net.Conn, error) {
	c, err := n.dial(from, addr)
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (n *Network) dial(from, addr string) (*conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[addr]
	if l == nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: address(addr), Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	local, up, down := address(n.ephemeral(from)), newStream(), newStream()
	l.backlog = append(l.backlog, &conn{in: up, out: down, local: address(addr), remote: local})
	l.changed.Signal()
	return &conn{in: down, out: up, local: local, remote: address(addr)}, nil
}

// listener is guarded by the network's mutex.
type listener struct {
	network *Network
	addr    string
	changed *sync.Cond
	backlog []*conn
	closed  bool
}

func (l *listener) accept() (*conn, error) {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	for len(l.backlog) == 0 {
		if l.closed {
			return nil, net.ErrClosed
		}
		l.changed.Wait()
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

func (l *listener) Addr() string { return l.addr }

func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if l.closed {
		return nil
	}
	for _, c := range l.backlog {
		c.end(true)
	}
	l.closed, l.backlog = true, nil
	delete(l.network.listeners, l.addr)
	l.changed.Broadcast()
	return nil
}

//go:build unix

package machine

import (
	"context"
	"errors"
	"net"
	"syscall"
)

var errBound = errors.New("the address is free")

// TryListen binds an address and does not listen there, so no client can connect. Where that fails, the error is that of Listen.
func (t *transport) TryListen(addr string) error {
	config := net.ListenConfig{Control: func(network, address string, socket syscall.RawConn) error {
		at, err := net.ResolveTCPAddr("tcp", address)
		if err != nil {
			return nil
		}
		if socket.Control(func(fd uintptr) { err = syscall.Bind(int(fd), socketAddress(network, at)) }) == nil && err == nil {
			return errBound
		}
		return nil
	}}
	l, err := config.Listen(context.Background(), "tcp", addr)
	if err == nil {
		return l.Close()
	}
	if errors.Is(err, errBound) {
		return nil
	}
	return err
}

// socketAddress is an address for a socket of the network tcp4 or tcp6. One of tcp6 also stands for every address of IPv4.
func socketAddress(network string, at *net.TCPAddr) syscall.Sockaddr {
	if network == "tcp4" {
		four := &syscall.SockaddrInet4{Port: at.Port}
		copy(four.Addr[:], at.IP.To4())
		return four
	}
	six := &syscall.SockaddrInet6{Port: at.Port}
	if !at.IP.IsUnspecified() {
		copy(six.Addr[:], at.IP.To16())
	}
	return six
}

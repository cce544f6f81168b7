// Package ports reserves ports for the brokers that tests and tools start later.
//
// A port that was free a moment ago may be chosen by two tests at once, or be taken by an outgoing connection while its
// broker is down. This package therefore picks ports below Linux's ephemeral range, and reserves each until the process
// exits by binding a UDP socket with the same number. Neither a later call nor another process that uses this package
// gets the same port.
package ports

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
)

// first and last bound the ports. Those of outgoing connections begin at 32768.
const first, last = 20_000, 32_000

// claims are the sockets that hold ports. They are kept from the garbage collector, which would close them.
var claims struct {
	sync.Mutex
	sockets []*net.UDPConn
}

// Claim returns a port of 127.0.0.1 that is free, together with those that lie so far above it.
func Claim(above ...int) (int, error) {
	for range 10_000 {
		port := first + rand.IntN(last-first)
		if claim(port, above) {
			return port, nil
		}
	}
	return 0, fmt.Errorf("no free port from %d to %d", first, last)
}

func claim(port int, above []int) bool {
	var taken []*net.UDPConn
	for _, more := range append([]int{0}, above...) {
		if socket := hold(port + more); socket != nil {
			taken = append(taken, socket)
			continue
		}
		for _, socket := range taken {
			socket.Close()
		}
		return false
	}
	claims.Lock()
	defer claims.Unlock()
	claims.sockets = append(claims.sockets, taken...)
	return true
}

// hold returns the socket that claims a port, nil when it is taken.
func hold(port int) *net.UDPConn {
	loopback := net.IPv4(127, 0, 0, 1)
	socket, err := net.ListenUDP("udp4", &net.UDPAddr{IP: loopback, Port: port})
	if err != nil {
		return nil
	}
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: loopback, Port: port})
	if err != nil {
		socket.Close()
		return nil
	}
	l.Close()
	return socket
}

// Addresses returns so many addresses of 127.0.0.1 with ports of their own.
func Addresses(n int) ([]string, error) {
	list := make([]string, n)
	for i := range list {
		port, err := Claim()
		if err != nil {
			return nil, err
		}
		list[i] = Address(port)
	}
	return list, nil
}

// For returns such addresses to a test, which fails without them.
func For(t interface {
	Helper()
	Fatal(...any)
}, n int) []string {
	t.Helper()
	list, err := Addresses(n)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// Address is a port of 127.0.0.1 as one dials it.
func Address(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

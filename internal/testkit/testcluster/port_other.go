//go:build !linux

package testcluster

import "net"

// ReservePort finds a free port. Another program might take it before the broker does, or while the broker is killed.
func ReservePort() (addr string, release func(), err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	return l.Addr().String(), func() {}, l.Close()
}

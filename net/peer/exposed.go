package peer

import (
	"fmt"
	"net/netip"
	"strings"
)

// Exposed returns an error if any address is not a loopback address, in which case the links require a secret or certificates.
func Exposed(listen string, peers []Address) error {
	if listen != "" && !Loopback(listen) {
		return fmt.Errorf("peer address %s is reachable from other machines: configure a cluster secret or peer certificates on all nodes", listen)
	}
	for _, p := range peers {
		if !Loopback(p.Addr) {
			return fmt.Errorf("peer %d at %s is on another machine: configure a cluster secret or peer certificates on all nodes", p.Node, p.Addr)
		}
	}
	return nil
}

// Loopback says that only this machine reaches the address. A name other than localhost may mean anything.
func Loopback(addr string) bool {
	name := addr
	if i := strings.LastIndexByte(addr, ':'); i >= 0 {
		name = addr[:i]
	}
	if name == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(strings.Trim(name, "[]"))
	return err == nil && ip.IsLoopback()
}

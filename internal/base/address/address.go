package address

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// Peer is a broker of the cluster and its peer address, "host:port".
type Peer struct {
	Node int32
	Addr string
}

// ParsePeer reads a peer as ID@HOST:PORT.
func ParsePeer(text string) (Peer, error) {
	id, addr, ok := strings.Cut(strings.TrimSpace(text), "@")
	n, err := strconv.ParseInt(id, 10, 32)
	if !ok || err != nil || n < 0 {
		return Peer{}, fmt.Errorf("%q is not ID@HOST:PORT", text)
	}
	if _, _, err := Split(addr); err != nil {
		return Peer{}, fmt.Errorf("%q is not ID@HOST:PORT: %w", text, err)
	}
	return Peer{Node: int32(n), Addr: addr}, nil
}

// Split takes "host:port" apart.
func Split(addr string) (name string, port int32, err error) {
	i := strings.LastIndexByte(addr, ':')
	if i < 0 {
		return "", 0, fmt.Errorf("address %q has no port", addr)
	}
	n, err := strconv.ParseUint(addr[i+1:], 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("address %q has no port", addr)
	}
	name = strings.TrimSuffix(strings.TrimPrefix(addr[:i], "["), "]")
	if ip, err := netip.ParseAddr(name); err == nil {
		name = ip.Unmap().String()
	}
	return name, int32(n), nil
}

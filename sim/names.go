package sim

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"millrace/node/host"
)

// Each node has a name and an IP address. Listeners and links belong to the node, so a dial of an address reaches
// whichever node has it at that time.

// NameFaults is how a node's name server misbehaves. The zero value answers at once and correctly.
type NameFaults struct {
	// Delay is how long a look-up takes.
	Delay time.Duration
	// Fail makes look-ups end with an error.
	Fail bool
	// Stale keeps the answers as they were when it was set.
	Stale bool
}

var (
	errNameServer = errors.New("server misbehaving")
	errNoSuchHost = errors.New("no such host")
)

// SetNameFaults applies to the node's look-ups from now on, also those that are part of a dial. It outlasts a restart.
func (n *Node) SetNameFaults(f NameFaults) {
	if f.Stale && !n.names.Stale {
		n.staleNames = map[string]string{}
		for _, other := range n.world.nodes {
			n.staleNames[other.name] = other.address
		}
	}
	n.names = f
}

// MoveAddress gives a node an unused address. Nothing answers at the old one. Open connections are not affected.
func (w *World) MoveAddress(n *Node) {
	n.address = w.network.newAddress()
	w.fault("new address")
}

// SwapAddresses gives two nodes each other's address. Open connections are not affected.
func (w *World) SwapAddresses(a, b *Node) {
	a.address, b.address = b.address, a.address
	w.fault("swapped addresses")
}

func (n *network) newAddress() string {
	n.addresses++
	return netip.AddrFrom4([4]byte{198, 18, byte(n.addresses >> 8), byte(n.addresses)}).String()
}

// nameAt returns the name of the node that has an address, or the address itself if none has.
func (n *network) nameAt(address string) string {
	for _, x := range n.world.nodes {
		if x.address == address {
			return x.name
		}
	}
	return address
}

// lookUp returns the answer of the node's name server, and how long that takes.
func (n *Node) lookUp(name string) (address string, delay time.Duration, err error) {
	w, f := n.world, n.names
	if name == "localhost" {
		return "127.0.0.1", 0, nil
	}
	if f.Delay > 0 {
		w.fault("slow look-up")
	}
	target := w.network.node(name)
	old, cached := n.staleNames[name]
	switch {
	case f.Fail:
		w.fault("failed look-up")
		return "", f.Delay, fmt.Errorf("lookup %s: %w", name, errNameServer)
	case target == nil:
		return "", f.Delay, fmt.Errorf("lookup %s: %w", name, errNoSuchHost)
	case f.Stale && cached && old != target.address:
		w.fault("stale look-up")
		return old, f.Delay, nil
	}
	return target.address, f.Delay, nil
}

// Resolve implements host.Resolver.
func (t transport) Resolve(name string, deadline host.Instant) *host.Future[host.Resolution] {
	w := t.inc.world
	w.step()
	address, delay, err := t.inc.node.lookUp(name)
	if left := time.Duration(t.inc.worldTime(deadline) - w.now); delay > left {
		delay, err = max(left, 0), fmt.Errorf("lookup %s: %w", name, host.ErrTimeout)
	}
	answer := host.Resolution{Err: err}
	if err == nil {
		answer.Addresses = []string{address}
	}
	if delay == 0 {
		return host.Done(tasks(t), answer)
	}
	result := host.NewFuture[host.Resolution](tasks(t))
	w.After(delay, func() { result.Set(answer) })
	return result
}

// destination returns the name of the node that a dial of a name or an address reaches. A look-up may take until last.
func (t transport) destination(name string, last int64) (string, error) {
	w, n := t.inc.world, t.inc.node
	if name == "127.0.0.1" || name == "localhost" {
		return n.name, nil
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return w.network.nameAt(name), nil
	}
	if n.names == (NameFaults{}) {
		return name, nil
	}
	address, delay, err := n.lookUp(name)
	late := w.now+int64(delay) > last
	w.sleep(min(int64(delay), last-w.now), "looks up "+name)
	if late {
		err = fmt.Errorf("lookup %s: %w", name, host.ErrTimeout)
	}
	return w.network.nameAt(address), err
}

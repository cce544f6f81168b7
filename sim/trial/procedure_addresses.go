package trial

import (
	"cmp"
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim/internal/checks"
)

// The client address changes on a listener of its own, because the other workloads identify a broker by its address.
const (
	oldClientPort = ":9095"
	newClientPort = ":9195"
	newPeerPort   = ":9193"
)

// addListener adds a client listener beside the default one.
func addListener(c *node.Config, l node.Listener) {
	if len(c.Listeners) == 0 {
		c.Listeners = []node.Listener{{Name: "PLAINTEXT", Listen: c.Listen}}
	}
	c.Listeners = append(c.Listeners, l)
}

func (p *procedure) externalAddr(b *broker) string {
	if b == p.readdressed {
		return b.node.Name() + newClientPort
	}
	return b.node.Name() + oldClientPort
}

// configureAddresses follows the manual: all brokers get the new peer list, but read it only at their next start.
func configureAddresses(p *procedure, b *broker, c *node.Config) {
	addListener(c, node.Listener{Name: "EXTERNAL", Listen: p.externalAddr(b)})
	update := func(peers []node.Peer) []node.Peer {
		for i := range peers {
			if x := p.readdressed; x != nil && int(peers[i].Node) == x.id {
				peers[i].Addr = x.node.Name() + newPeerPort
			}
		}
		return peers
	}
	c.Peers = update(c.Peers)
	if join := c.Join; join != nil {
		c.Join = func() ([]node.Peer, error) {
			peers, err := join()
			return update(peers), err
		}
	}
	if b == p.readdressed && c.PeerListen != "" {
		c.PeerListen = b.node.Name() + newPeerPort
	}
}

// changeAddresses restarts a broker with new client and peer addresses, which the others must learn (O3).
func changeAddresses(r *round) {
	r.step("restart with new addresses", func() error {
		b := r.brokerAt(r.c.Any())
		// The others accept the announcement only if it names the previous address. The broker knows that from its
		// registration, which a graceful shutdown makes durable.
		if !r.t.restart(b, 100*time.Millisecond) {
			return errBrokerDown
		}
		r.readdressed = b
		return nil
	})
	r.checkNowAndLater(func() { expectAddresses(r) })
}

func expectAddresses(r *round) {
	x := r.readdressed
	r.step("look up the new addresses", func() error {
		corrupt := x.node.Damaged() > 0 && r.t.corruptsWAL() && !r.t.healed
		if x.lost != "" || x.leaves || r.t.exempt(checks.ExemptAddressOfCorruptBroker, corrupt) {
			return nil
		}
		b := r.brokerAt(r.c.Any())
		if registered, ok := node.Newest(b.running).Broker(int32(x.id)); ok && r.t.plan.Nodes > 1 {
			if err := differs("the peer address", registered.Peer, x.node.Name()+newPeerPort); err != nil {
				return err
			}
		}
		return request(r.c, r.externalAddr(b), wire.NewDescribeClusterRequest(), func(a *wire.DescribeClusterResponse) error {
			advertised := ""
			for _, listed := range a.Brokers {
				if int(listed.BrokerId) == x.id {
					advertised = fmt.Sprint(listed.Host, ":", listed.Port)
				}
			}
			return cmp.Or(a.ErrorCode.Err(), differs("the client address", advertised, r.externalAddr(x)))
		})
	})
}

package web

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"millrace/internal/base/human"
	"millrace/node"
)

// probeTimeout is how long a peer gets to accept a connection.
const probeTimeout = time.Second

// Peers are the other brokers of a cluster, at their configured peer addresses.
type Peers []node.Peer

// OtherPeers returns all peers except the broker itself. Like the broker, it falls back to controller.quorum.voters, and lets
// node.id or broker.id override id. Malformed settings are left for the broker to report.
func OtherPeers[P ~struct {
	Node int32
	Addr string
}](all []P, id int32, properties map[string]string) Peers {
	var peers Peers
	for _, p := range all {
		peers = append(peers, node.Peer(p))
	}
	if len(peers) == 0 {
		for entry := range strings.SplitSeq(properties["controller.quorum.voters"], ",") {
			if p, err := node.ParsePeer(entry); err == nil {
				peers = append(peers, p)
			}
		}
	}
	own := int(cmp.Or(id, 1))
	for _, name := range []string{"node.id", "broker.id"} {
		if id, err := strconv.Atoi(properties[name]); err == nil {
			own = id
			break
		}
	}
	return slices.DeleteFunc(peers, func(p node.Peer) bool { return int(p.Node) == own })
}

// unreachable describes each peer that accepts no connection, with the cause: it may be down, or its address may be wrong.
func (peers Peers) unreachable() []string {
	found := make([]string, len(peers))
	var wait sync.WaitGroup
	for i, peer := range peers {
		wait.Go(func() {
			c, err := net.DialTimeout("tcp", peer.Addr, probeTimeout)
			if err != nil {
				found[i] = fmt.Sprintf("%s (node %d: %v)", peer.Addr, peer.Node, human.RootCause(err))
				return
			}
			c.Close()
		})
	}
	wait.Wait()
	return slices.DeleteFunc(found, func(text string) bool { return text == "" })
}

// Waiting probes the peers, and describes what a starting broker is waiting for.
func (peers Peers) Waiting() string {
	if len(peers) == 0 {
		return "recovering the data directory"
	}
	if missing := peers.unreachable(); len(missing) > 0 {
		return "waiting for the other nodes of the cluster; unreachable: " + strings.Join(missing, ", ")
	}
	return "not started yet, although all other nodes accept connections: look for errors in the log of this node, then check their /readyz"
}

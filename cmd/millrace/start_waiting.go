package main

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	broker "millrace"
)

// probeTime is how long the address of another node is given to take a connection.
const probeTime = time.Second

// others are the other nodes of the cluster, at the addresses that this one was given.
func (p setup) others() []broker.Peer {
	peers := p.config.Peers
	if len(peers) == 0 {
		peers, _ = parsePeers(strings.FieldsFunc(p.config.Properties["controller.quorum.voters"], func(r rune) bool { return r == ',' }))
	}
	own := int(p.config.NodeID)
	for _, name := range []string{"node.id", "broker.id"} {
		if id, err := strconv.Atoi(p.config.Properties[name]); err == nil {
			own = id
			break
		}
	}
	var others []broker.Peer
	for _, peer := range peers {
		if int(peer.Node) != own {
			others = append(others, peer)
		}
	}
	return others
}

// unreached names the other nodes whose addresses take no connection, each with the reason: it may be down, or its address
// may be wrong.
func (p setup) unreached() []string {
	others := p.others()
	found := make([]string, len(others))
	var wait sync.WaitGroup
	for i, peer := range others {
		wait.Go(func() {
			c, err := net.DialTimeout("tcp", peer.Addr, probeTime)
			if err != nil {
				found[i] = fmt.Sprintf("%s (node %d: %v)", peer.Addr, peer.Node, rootCause(err))
				return
			}
			c.Close()
		})
	}
	wait.Wait()
	var missing []string
	for _, text := range found {
		if text != "" {
			missing = append(missing, text)
		}
	}
	return missing
}

// waiting says what a node that starts waits for.
func (p setup) waiting() string {
	if len(p.others()) == 0 {
		return "recovering the data directory"
	}
	if missing := p.unreached(); len(missing) > 0 {
		return "waiting for the other nodes of the cluster; unreachable: " + strings.Join(missing, ", ")
	}
	return "waiting for the other nodes of the cluster; all accept connections, so one may be waiting for another: check their /readyz"
}

package startcmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/level"
	"millrace/internal/client/admin"
	"millrace/net/resolve"
	"millrace/node"
	"millrace/node/datadir"
	"millrace/node/host/machine"
)

// joinTimeout limits one attempt to ask the broker of --join.
const joinTimeout = 10 * time.Second

// peerFinder returns a function that discovers the peer addresses of the cluster to join, using DescribeQuorum.
func peerFinder(ctx context.Context, s *cli.Session, at string, log *slog.Logger) func() ([]millrace.Peer, error) {
	return func() ([]millrace.Peer, error) {
		one := &cli.Session{Streams: s.Streams, Brokers: []string{at}, ConfigFile: s.ConfigFile, Timeout: joinTimeout, NoWait: true}
		var peers []millrace.Peer
		err := joinRetry{at: at, session: s, log: log, serves: serves}.run(ctx, func() error {
			// An attempt looks up several names: that of --join, and those that its broker advertises.
			one.LookupTime = 2 * timeLookup(ctx, at)
			one.Timeout = joinTimeout + 2*one.LookupTime
			return one.Do(ctx, func(ctx context.Context, k admin.Client) (err error) {
				if err := refuseOldCluster(ctx, k.Kafka); err != nil {
					return err
				}
				peers, err = requestPeers(ctx, k.Kafka, at)
				return err
			})
		})
		return peers, err
	}
}

// timeLookup returns how long the name of an address takes to resolve. The attempt that follows reports any error.
func timeLookup(ctx context.Context, addr string) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, resolve.LookupTimeout)
	defer cancel()
	name, _, _ := net.SplitHostPort(addr)
	began := time.Now()
	if _, err := net.DefaultResolver.LookupHost(ctx, name); err != nil {
		return 0
	}
	return time.Since(began)
}

// refuseOldCluster fails for a cluster below level.Oldest. The broker would refuse that too, but only after the cluster
// has registered it, and a registered broker that does not run keeps the cluster from finishing its upgrade.
func refuseOldCluster(ctx context.Context, client *kgo.Client) error {
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = "millrace", "1"
	a, err := q.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, f := range a.FinalizedFeatures {
		if at := level.Level(f.MaxVersionLevel); f.Name == level.Feature && at < level.Oldest {
			return datadir.OldClusterError(at)
		}
	}
	return nil
}

func requestPeers(ctx context.Context, client *kgo.Client, at string) ([]millrace.Peer, error) {
	q := kmsg.NewPtrDescribeQuorumRequest()
	t := kmsg.NewDescribeQuorumRequestTopic()
	t.Topic, t.Partitions = "__cluster_metadata", []kmsg.DescribeQuorumRequestTopicPartition{kmsg.NewDescribeQuorumRequestTopicPartition()}
	q.Topics = append(q.Topics, t)
	a, err := q.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	return parseQuorumPeers(a, at)
}

// parseQuorumPeers extracts the peer addresses. While the quorum has no leader there are none, and the error is retriable.
func parseQuorumPeers(a *kmsg.DescribeQuorumResponse, at string) ([]millrace.Peer, error) {
	if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
		return nil, err
	}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("the controller quorum has no leader: %w", err)
			}
		}
	}
	var peers []millrace.Peer
	for _, n := range a.Nodes {
		for _, l := range n.Listeners {
			peers = append(peers, millrace.Peer{Node: n.NodeID, Addr: net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port)))})
		}
	}
	if len(peers) == 0 {
		return nil, errors.New("the broker reports no peer address: restart it with this release, with --peer-listen HOST:PORT if the new broker is on " +
			"another machine, and with a --secret-file or peer certificates if clients authenticate")
	}
	if name, _, _ := net.SplitHostPort(at); !isLocal(name) {
		for _, p := range peers {
			if name, _, _ := net.SplitHostPort(p.Addr); isLocal(name) {
				return nil, fmt.Errorf("broker %d listens for peers on %s, which is reachable only from its own machine: restart it with --peer-listen "+
					"HOST:PORT and a --secret-file", p.Node, p.Addr)
			}
		}
	}
	return peers, nil
}

// joinListenAddress chooses the client address of a broker that joins one on this machine: the next free port. For a restart it
// returns port 0, with which the broker reuses its previous port.
func joinListenAddress(join, data string) (string, error) {
	name, _, err := net.SplitHostPort(join)
	if err != nil {
		return "", err
	}
	if !isLocal(name) {
		return "", errors.New("that broker may be on another machine: set --listen HOST:PORT to an address that clients and other brokers can reach")
	}
	if readMeta(data).Cluster != "" {
		return net.JoinHostPort(name, "0"), nil
	}
	return freeAfter(join)
}

// freeAfter is an address with the next free port. Another broker may take it before this one listens.
func freeAfter(join string) (string, error) {
	for n := 1; n < 100; n++ {
		addr, err := portAfter(join, n)
		if err != nil {
			return "", err
		}
		if machine.TryListen(addr) == nil {
			return addr, nil
		}
	}
	return "", errors.New("no free port follows that one: choose one with --listen")
}

// nodePeers converts peers to the type of package node.
func nodePeers(peers []millrace.Peer, err error) ([]node.Peer, error) {
	var list []node.Peer
	for _, p := range peers {
		list = append(list, node.Peer(p))
	}
	return list, err
}

// isLocal reports whether a host is localhost or a loopback address.
func isLocal(name string) bool {
	ip := net.ParseIP(name)
	return name == "localhost" || (ip != nil && ip.IsLoopback())
}

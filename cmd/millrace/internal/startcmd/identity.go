package startcmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/store"
)

// pinnedCluster returns the cluster of --cluster-id or --pin-file. An empty ID is refused: it is what a failed shell substitution leaves.
func (o options) pinnedCluster() (string, error) {
	id := strings.TrimSpace(o.clusterID)
	if !o.clusterIDGiven {
		return o.pinFromFile()
	}
	if id == "" {
		return "", errors.New("--cluster-id is empty: give the ID that `millrace cluster id` prints, or leave the flag out to create a cluster")
	}
	if _, err := catalog.ParseID(id); err != nil {
		return "", fmt.Errorf("--cluster-id: %w, as printed by `millrace cluster id`", err)
	}
	return id, nil
}

// warnUnpinned warns if the command line of a cluster's member would create a second cluster on an empty directory, and reports
// whether it did.
func warnUnpinned(n *startedNode, log *slog.Logger) bool {
	image, c := node.Newest(n.broker.Node()), &n.config
	hasPeers := len(c.Peers) > 1 || len(config.SplitList(c.Properties["controller.quorum.voters"])) > 1
	if image.Brokers.Len() <= 1 || c.ClusterID != "" || n.options.pinFile != "" || n.join != nil || hasPeers {
		return false
	}
	log.Warn("on an empty data directory this broker would create a second cluster; pin it with --cluster-id", "cluster", image.ClusterID)
	return true
}

const (
	// probeEvery is how often the client addresses of fenced brokers are probed, and probeTimeout limits one probe.
	probeEvery   = 5 * time.Second
	probeTimeout = 2 * time.Second
	// otherClusterEvery is how often the finding for one broker is logged.
	otherClusterEvery = time.Minute
)

// watchIdentity warns once the cluster of an unpinned broker has grown, and reports fenced brokers at whose client address another
// cluster answers. The peer handshake detects that too, but only if the broker has a fixed peer port.
func watchIdentity(ctx context.Context, n *startedNode, log *slog.Logger) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	logged := map[int32]time.Time{}
	for warned := false; ; {
		warned = warned || warnUnpinned(n, log)
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		image := node.Newest(n.broker.Node())
		for _, b := range image.Brokers.All {
			addr := plaintextAddress(b)
			if !b.Fenced || b.Node == n.id || addr == "" || time.Since(logged[b.Node]) < otherClusterEvery {
				continue
			}
			if other := clusterAt(ctx, addr); other != "" && other != image.ClusterID {
				logged[b.Node] = time.Now()
				log.Error(store.OtherClusterWarning, "broker", b.Node, "address", addr, "cluster", image.ClusterID, "other cluster", other)
			}
		}
	}
}

// plaintextAddress returns an address of a broker that needs no credentials, or "".
func plaintextAddress(b *catalog.Broker) string {
	for _, l := range b.Listeners {
		if l.Protocol == int16(config.Plaintext) && l.Host != "" {
			return net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port)))
		}
	}
	return ""
}

// clusterAt returns the cluster ID of the broker at an address, or "" if none responds.
func clusterAt(ctx context.Context, addr string) string {
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ClientID("millrace-probe"), kgo.DialTimeout(probeTimeout), kgo.RequestTimeoutOverhead(probeTimeout))
	if err != nil {
		return ""
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all topics
	a, err := q.RequestWith(ctx, client.SeedBrokers()[0])
	if err != nil || a.ClusterID == nil {
		return ""
	}
	return *a.ClusterID
}

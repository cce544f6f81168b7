package store

import (
	"errors"
	"fmt"
	"time"

	"millrace/net/peer"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/store/internal/background"
)

// A single node that starts on an empty mount point cannot know that it has a cluster. The other members do: they keep
// dialling its peer address. Such an authenticated handshake is a claim. It keeps the node from creating a cluster, or
// stops the cluster that the node has created at that address (decision 120).

// claimTime is how long an empty single node waits for a claim. Members redial within half a second, or after the
// retransmission of a SYN that the machine missed while it was down.
const claimTime = 1500 * time.Millisecond

// heedsClaims reports whether a single node has a peer address that members of an earlier cluster would know.
func (o *Options) heedsClaims() bool {
	return o.alone() && !o.Pinned && (o.hasFixedPeerPort() || o.PeerPort != 0)
}

func (o *Options) hasFixedPeerPort() bool {
	_, port, ok := cutPort(o.PeerListen)
	return ok && port != "0"
}

// awaitsClaims reports whether an empty single node waits for claimTime before it creates a cluster. One without a
// configured peer port does not, so that a start for development stays quick.
func (o *Options) awaitsClaims() bool { return o.heedsClaims() && o.hasFixedPeerPort() }

// noteClaim records the handshake of a peer that belongs to a cluster, if this node's cluster has never had another
// member. The cluster id proves nothing, because the configuration may give every new cluster the same.
func (c *cluster) noteClaim(hello peer.Hello) {
	if c.claimable.Load() > 0 && hello.Cluster != "" && !guest(hello.Node) {
		c.claimedBy.Set(describeMember(hello))
	}
}

func describeMember(hello peer.Hello) string {
	return fmt.Sprintf("broker %d of cluster %s", hello.Node, hello.Cluster)
}

// watchClaims lets a claim stop this node, if it has created its cluster at its present peer address. An older cluster
// that has moved to the address keeps running: there the claim is the mistake.
func (s *Set) watchClaims() error {
	if !s.o.heedsClaims() || s.identity.Replica != 0 {
		return nil
	}
	address := s.links.Addr()
	if !s.identity.Used {
		if err := datadir.ReplaceFile(s.host.Disk, datadir.FoundedAtName, []byte(address)); err != nil {
			return fmt.Errorf("write %q in the data directory: %w", datadir.FoundedAtName, err)
		}
	}
	foundedAt, err := datadir.ReadFile(s.host.Disk, datadir.FoundedAtName)
	if err != nil && !errors.Is(err, host.ErrNotExist) {
		return fmt.Errorf("read %q in the data directory: %w", datadir.FoundedAtName, err)
	}
	if string(foundedAt) == address {
		s.cluster.claimable.Add(1)
		s.tasks.Spawn("address-claims", s.stopIfClaimed)
	}
	return nil
}

// stopIfClaimed waits for a claim, and then fails the node for good.
func (s *Set) stopIfClaimed() {
	member, claimed := background.Await(s.tasks, s.cluster.claimedBy)
	if !claimed {
		return
	}
	if err := datadir.CreateMarker(s.host.Disk, datadir.SecondClusterName); err != nil {
		s.host.Log.Error("cannot mark the data directory as that of a second cluster; do not start it again", "error", err)
	}
	cluster := s.cluster.self.Load().ClusterID
	s.tasks.Fail(fmt.Errorf("%s expects a member at this broker's address: %w", member, datadir.SecondClusterError(cluster)))
}

// ignoreClaims must precede the admission of a second broker, whose handshakes would look like claims.
func (s *Set) ignoreClaims() error {
	s.cluster.claimable.Add(-s.cluster.claimable.Load())
	return datadir.RemoveMarker(s.host.Disk, datadir.FoundedAtName)
}

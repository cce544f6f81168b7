package store

import (
	"errors"
	"fmt"
	"slices"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
)

// admit returns the reason to reject a peer's handshake, or nil. It is a pure function.
func admit(self *datadir.Identity, peers []int32, image *catalog.Image, hello peer.Hello) error {
	registered, known := image.Broker(hello.Node)
	member, founder := self.Controller(hello.Node)
	if i := slices.IndexFunc(image.Controllers, func(m catalog.Member) bool { return m.Node == hello.Node }); i >= 0 {
		member, founder = image.Controllers[i], true
	}
	sameCluster := self.Formed() && hello.Cluster == self.ClusterID
	switch {
	case self.Formed() && hello.Cluster != "" && hello.Cluster != self.ClusterID:
		return fmt.Errorf("node %d belongs to cluster %s, node %d to cluster %s: %s",
			hello.Node, hello.Cluster, self.Node, self.ClusterID, otherClusterAdvice)
	case self.Formed() && hello.Node < 0: // a guest, which may send only join requests
		return nil
	case !known && !founder && !slices.Contains(peers, hello.Node) && !sameCluster:
		return fmt.Errorf("node %d is not in the peer list (%s) of node %d", hello.Node, catalog.ListNodes(peers), self.Node)
	case !self.Formed():
		return nil
	}
	if node, gone := image.Gone.Get(hello.Directory); gone {
		return peer.RefusedLost.Errorf(catalog.GivenUp, catalog.ID(hello.Directory), node)
	}
	directory := member.Directory
	if known {
		directory = registered.Directory
	}
	switch {
	case directory == hello.Directory:
	case hello.Cluster == "" && known && image.DeclaredLost(directory):
		// The peer's old directory was declared lost. It restarts empty with its original peer list, and will ask to be
		// readmitted.
		return nil
	case hello.Cluster != "":
		// The peer has the cluster id, so the catalog has admitted its directory, and the local image is stale.
		return notYet(hello)
	case !known && !founder && !listsSelf(image, self):
		// The local image is stale, and the missing entries may declare the peer's old directory lost.
		return notYet(hello)
	case !known && !founder:
		return errors.New(notMember(hello.Node, self.ClusterID, self.Nodes()))
	default:
		return errors.New(wrongDirectory(hello.Node, self.ClusterID, directory))
	}
	if known && registered.Boots > 0 {
		return checkBootCount(registered, hello)
	}
	return nil
}

// listsSelf reports whether a node's metadata has caught up with the registration of its own data directory.
func listsSelf(image *catalog.Image, self *datadir.Identity) bool {
	b, ok := image.Broker(self.Node)
	return ok && b.Directory == self.Directory
}

// notYet returns the temporary rejection of a peer that the local image may not list yet.
func notYet(hello peer.Hello) error { return peer.NotYet(fmt.Sprintf("node %d", hello.Node)) }

// notMember is the error text for an empty node that was started with the peers of a cluster it is not part of.
func notMember(node int32, cluster string, nodes []int32) string {
	return fmt.Sprintf("node %d is not a member of cluster %s (nodes %s): add it with `millrace start --join HOST:PORT`",
		node, cluster, catalog.ListNodes(nodes))
}

// checkBootCount returns an error if a node runs on an old copy or a clone of its data directory.
func checkBootCount(b *catalog.Broker, hello peer.Hello) error {
	switch {
	case hello.Boots < b.Boots:
		return peer.OldCopyError(fmt.Sprintf(
			"the data directory of node %d is an old copy, or a copy of it was started since: "+
				"its boot count is %d, but the cluster has seen %d; %s",
			hello.Node, hello.Boots, b.Boots, peer.AdviceOnCopies))
	case hello.Boots == b.Boots && b.Incarnation != catalog.ID{} && hello.Incarnation != b.Incarnation:
		return peer.RefusedCopy.Errorf("the data directory of node %d is a copy, and another process runs on the original, "+
			"or ran on it after the copy was made; %s", hello.Node, peer.AdviceOnOldCopy)
	}
	return nil
}

// startedLater is peer.Options.StartedLater. The links probe the registered process before they admit such a hello, and a
// node proposes its registration only over them, so the catalog does not record the count of a refused copy.
func (s *Set) startedLater(hello peer.Hello) bool {
	b, ok := s.PeekCatalog().Broker(hello.Node)
	return ok && b.Directory == hello.Directory && hello.Boots > b.Boots
}

// revokeLostDirectories disconnects a peer that was admitted just before its directory was declared lost. It no longer
// receives the catalog, so only the rejection of its next handshake tells it to stop.
func (c *cluster) revokeLostDirectories() {
	if image := c.set.PeekCatalog(); image.Gone.Len() > 0 {
		c.set.links.Revoke(func(hello peer.Hello) bool { return image.DeclaredLost(hello.Directory) })
	}
}

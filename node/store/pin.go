package store

import (
	"cmp"
	"fmt"

	"millrace/node/datadir"
)

// A node without peers cannot tell a first start from a start on the wrong disk, and neither can a set of nodes that
// are all empty. Options.Pinned supplies the missing fact: the cluster exists.

// OtherClusterWarning is logged when a member's address is served by a broker of a different cluster.
const OtherClusterWarning = "another cluster answers at the address of a broker, " +
	"which may have started on an empty data directory; stop it, and see docs/identity.md"

// otherClusterAdvice ends the rejection of a node of a different cluster.
const otherClusterAdvice = "check the peer list and the data directories"

// checkClusterID fails if a peer belongs to a cluster other than the configured one, or if this node is pinned and all
// peers report that they have no cluster.
func (f *bootstrap) checkClusterID(o *Options) error {
	empty := 1 // this node
	for _, node := range f.peers {
		switch a, ok := f.responses[node]; {
		case !ok:
		case len(a.controllers) == 0:
			empty++
		case o.ClusterID != "" && a.cluster != o.ClusterID:
			return fmt.Errorf("the other nodes belong to cluster %s, not to %s: start all nodes with the same cluster id",
				a.cluster, o.ClusterID)
		}
	}
	if o.Pinned && empty == len(f.peers) {
		return fmt.Errorf("this broker is pinned to cluster %s, but the data directories of all peers are empty, and %w",
			o.ClusterID, datadir.ErrNoCluster)
	}
	return nil
}

// checkNoSurvivor fails if a broker of an existing cluster has dialled any of the empty nodes.
func (f *bootstrap) checkNoSurvivor(c *cluster) error {
	survivor, _ := c.expectedBy.Try()
	for _, node := range f.peers {
		survivor = cmp.Or(survivor, f.responses[node].expectedBy)
	}
	if survivor == "" {
		return nil
	}
	if len(f.peers) == 1 {
		return fmt.Errorf("refusing to create a second cluster: the data directory is empty, but %s expects a member at "+
			"this broker's address; mount the volume, or replace the lost disk and start with --join (see docs/identity.md); "+
			"for a new cluster, stop that cluster's brokers, or choose another --peer-listen", survivor)
	}
	return fmt.Errorf("refusing to create a second cluster: all peers are empty, but %s connects to them; "+
		"restart each of them with --join and --node-id instead of --peers, "+
		"or, for a new cluster, stop that broker and restart all peers", survivor)
}

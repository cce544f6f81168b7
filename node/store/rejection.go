package store

import (
	"fmt"
	"slices"
	"time"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
)

// A rejection stops a node only if it is evidence about that node. "Exits caused by peers" in the package comment has
// the rules.

const (
	// rejectionLapsesAfter is how long a rejection counts. A peer that maintains it repeats it at each redial.
	rejectionLapsesAfter = 5 * time.Second
	// rejectionGrace is how long an empty node keeps trying while only some peers reject it. It outlasts a stale name.
	rejectionGrace = time.Minute
)

// rejection is a peer's latest refusal. since is when its unbroken series of refusals began.
type rejection struct {
	peer.Refusal
	since, at host.Instant
}

// rejections holds the latest rejection by each node. Do not iterate: map order is not deterministic.
type rejections map[int32]rejection

// record adds a refusal, and returns for how long its sender has been refusing.
func (all rejections) record(r peer.Refusal, now host.Instant) time.Duration {
	since := now
	if previous, ok := all.current(r.By.Node, now); ok {
		since = previous.since
	}
	all[r.By.Node] = rejection{r, since, now}
	return now.Sub(since)
}

// current returns a node's rejection, unless it has lapsed.
func (all rejections) current(node int32, now host.Instant) (rejection, bool) {
	r, ok := all[node]
	return r, ok && now.Sub(r.at) < rejectionLapsesAfter
}

// otherCluster reports whether a node claims another cluster than the wanted one, if both are known.
func otherCluster(hello peer.Hello, wanted string) bool {
	return wanted != "" && hello.Cluster != "" && hello.Cluster != wanted
}

// peerRejected reports that a peer rejected this node's handshake.
type peerRejected peer.Refusal

func (r peerRejected) handle(c *cluster) {
	c.noteGatedPeer(r)
	if guest(r.By.Node) || r.Code == peer.RefusedForNow {
		// Package peer logs a warning if a temporary rejection persists.
		return
	}
	self, now := c.self.Load(), c.set.host.Clock.Now()
	if c.refusals[r.By.Node].Reason != r.Reason {
		c.logRejection(r, self)
	}
	lasted := c.refusals.record(peer.Refusal(r), now)
	if otherCluster(r.By, self.ClusterID) {
		return
	}
	if c.rejectedForRecovery(r) {
		return
	}
	c.markIfCopy(r)
	switch {
	case self.Formed():
		if r.conclusive() || c.rejectedByVoters(self, now) {
			c.refused.Set(r.Reason)
			c.set.tasks.Fail(fmt.Errorf("the cluster rejected this node: %s", r.Reason))
		}
	case r.OldCopy || c.rejectedByAllPeers(now):
		c.refused.Set(r.Reason)
	case r.By.Cluster != "" && lasted >= rejectionGrace:
		c.lastingRejection.Set(r.Reason)
	}
}

// conclusive reports whether the peer knows that this very data directory was declared lost, has seen a higher boot
// count on it, or has reached the process on its original. One such peer suffices: it may be the only one that knows, and
// the others would count the votes of a node that lacks acknowledged records.
func (r peerRejected) conclusive() bool { return r.OldCopy || r.Code == peer.RefusedLost }

// rejectedByVoters reports whether a majority of the voters, identified by cluster and data directory, currently reject
// this process. That stops only a process that has not registered: otherwise the change was not on this node.
func (c *cluster) rejectedByVoters(self *datadir.Identity, now host.Instant) bool {
	if c.registered() {
		return false
	}
	voters, rejecting := c.voters(self), 0
	for _, m := range voters {
		r, ok := c.refusals.current(m.Node, now)
		if ok && r.By.Cluster == self.ClusterID && r.By.Directory == m.Directory {
			rejecting++
		}
	}
	return rejecting > len(voters)/2
}

// voters returns the voters of the controller quorum or, until the local replica has started, all members.
func (c *cluster) voters(self *datadir.Identity) []catalog.Member {
	metadata, started := c.set.shards.Load().Get(0)
	if !started {
		return self.Controllers
	}
	var voters []catalog.Member
	for _, m := range metadata.Members() {
		if !m.Learner {
			voters = append(voters, catalog.Member{Node: m.Node, Directory: m.Directory})
		}
	}
	return voters
}

// rejectedByAllPeers reports whether all configured peers currently reject this empty node. Members of another cluster
// than the configured one do not count.
func (c *cluster) rejectedByAllPeers(now host.Instant) bool {
	o := &c.set.o
	undecided := func(node int32) bool {
		r, ok := c.refusals.current(node, now)
		return node != o.Node && (!ok || otherCluster(r.By, o.ClusterID))
	}
	return !o.alone() && !slices.ContainsFunc(o.peerNodes(), undecided)
}

func (c *cluster) logRejection(r peerRejected, self *datadir.Identity) {
	if otherCluster(r.By, self.ClusterID) {
		c.set.host.Log.Error(OtherClusterWarning, "broker", r.By.Node, "other cluster", r.By.Cluster, "reason", r.Reason)
		return
	}
	c.set.host.Log.Warn("peer rejected this node", "peer", r.By.Node, "reason", r.Reason)
}

package store

import (
	"millrace/net/peer"
	"millrace/node/datadir"
)

// markIfCopy marks the directory if a peer has rejected it as a copy. One peer suffices, even if that does not stop the
// node: the others may be down. A rejection for an equal boot count is ignored once this process has registered, since
// the other process with that count is then the clone.
func (c *cluster) markIfCopy(r peerRejected) {
	unregisteredCopy := r.Code == peer.RefusedCopy && !c.registered()
	if !c.markedAsCopy && (r.OldCopy || unregisteredCopy) {
		datadir.MarkRefusedCopy(c.set.host)
		c.markedAsCopy = true
	}
}

// unmarkIfRegistered undoes markIfCopy if the node was not stopped, and the catalog has since accepted this process.
func (c *cluster) unmarkIfRegistered() {
	if !c.markedAsCopy || !c.registered() {
		return
	}
	if _, refused := c.refused.Try(); refused {
		return
	}
	c.markedAsCopy = false
	if err := datadir.UnmarkRefusedCopy(c.set.host.Disk); err != nil {
		c.set.tasks.Fail(err)
	}
}

// registered reports whether the local image has the registration of this process.
func (c *cluster) registered() bool {
	self := c.self.Peek()
	own, ok := c.set.PeekCatalog().Broker(self.Node)
	return ok && own.Incarnation == self.Incarnation
}

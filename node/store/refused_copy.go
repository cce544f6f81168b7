package store

import (
	"fmt"

	"millrace/net/peer"
	"millrace/node/host"
)

// refusedCopyName is an empty file that marks a data directory as rejected for being an old copy or a clone. It prevents
// further starts, which would raise the boot count until the directory passes checkBootCount.
//
// The boot count cannot tell an old copy from an original whose copy was started, so an operator must be able to remove
// the marker. That is why it is not a field of the meta file.
const refusedCopyName = "refused-copy"

// errRefusedCopy returns the error of a start on a marked directory.
func errRefusedCopy(node int32) error {
	return fmt.Errorf("the cluster refused this data directory at an earlier start because it is an old copy or a clone, "+
		"which may lack acknowledged records: use the current directory, or run `%s %d` and start with an empty one; "+
		"only if this is the original, or all brokers were restored together, delete the file %q in it (see docs/identity.md)",
		replaceCommand, node, refusedCopyName)
}

// markRefusedCopy creates the marker durably. Call it before failing the node, or the process may exit without it.
func markRefusedCopy(h host.Host) {
	if err := createMarker(h.Disk, refusedCopyName); err != nil {
		h.Log.Error("cannot mark the data directory as a refused copy; do not start it again", "error", err)
	}
}

// unmarkRefusedCopy removes the marker durably, if there is one.
func unmarkRefusedCopy(d host.Disk) error { return removeMarker(d, refusedCopyName) }

// markIfCopy marks the directory if a peer has rejected it as a copy. One peer suffices, even if that does not stop the
// node: the others may be down. A rejection for an equal boot count is ignored once this process has registered, since
// the other process with that count is then the clone.
func (c *cluster) markIfCopy(r peerRejected) {
	unregisteredCopy := r.Code == peer.RefusedCopy && !c.registered()
	if !c.markedAsCopy && (r.OldCopy || unregisteredCopy) {
		markRefusedCopy(c.set.host)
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
	if err := unmarkRefusedCopy(c.set.host.Disk); err != nil {
		c.set.fail(err)
	}
}

// registered reports whether the local image has the registration of this process.
func (c *cluster) registered() bool {
	self := c.self.Peek()
	own, ok := c.set.PeekCatalog().Broker(self.Node)
	return ok && own.Incarnation == self.Incarnation
}

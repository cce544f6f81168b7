package store

import (
	"fmt"
	"slices"

	"millrace/internal/base/level"
	"millrace/net/peer"
)

// admitRelease returns the reason to reject a broker whose release does not support level.Oldest, or nil. A release
// that states no level in its handshake is such a one. Guests state none either, but their join request does. Any task
// may call it.
func (c *cluster) admitRelease(hello peer.Hello) error {
	if guest(hello.Node) || level.Level(hello.Knows) >= level.Oldest {
		return nil
	}
	err := fmt.Errorf("node %d runs a release before %s, which does not support feature level %d: "+
		"all brokers must run %[2]s or later (see docs/upgrading.md)", hello.Node, level.OldestRelease, level.Oldest)
	if !c.self.Load().Formed() && slices.Contains(c.set.o.peerNodes(), hello.Node) {
		c.refused.Set(err.Error()) // an empty node would wait for that peer forever
	}
	return err
}

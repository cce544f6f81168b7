package peer

import (
	"fmt"

	"millrace/net/resolve"
	"millrace/node/host"
)

// clientStream is a connection of streamClient after its handshake.
type clientStream struct {
	host.Conn
	// closed may be called more than once.
	closed func()
}

func (c *clientStream) Close() error {
	err := c.Conn.Close()
	c.closed()
	return err
}

// Open dials a connection to a peer, whose Options.Opened receives the other end. The
// caller closes it; it also breaks when the links give up on the peer. To detect that, it keeps at least a Slow link open.
func (l *Links) Open(node int32) (host.Conn, error) {
	p := l.peer(node)
	var c host.Conn
	var attempt resolve.Attempt
	var err error
	switch {
	case p != nil && p.up.Load() != 0:
		c, attempt, err = l.dial(p, handshakeTimeout)
	case p != nil && l.options.Reachable(node):
		err = l.untilConnected(p, host.Never, func() error {
			if c, attempt, err = l.dial(p, watchAfter); err != nil {
				return fmt.Errorf("%w: %w", ErrNotConnected, err)
			}
			return nil
		})
	default:
		err = ErrNotConnected
	}
	if err != nil {
		return nil, fmt.Errorf("node %d: %w", node, err)
	}
	id := l.track(c, true, p)
	stream := &clientStream{c, func() { l.events.Post(ended{id}) }}
	err = l.dialHandshake(c, id, p, streamClient, l.host.Clock.Now().Add(handshakeTimeout))
	settle(attempt, err)
	if err != nil {
		stream.Close()
		return nil, fmt.Errorf("node %d: %w", node, err)
	}
	return stream, nil
}

// serveClient passes on a client stream from a member of the cluster, and returns when its user has closed it. Nodes that only ask
// to join are admitted too, but must not speak for clients.
func (l *Links) serveClient(c host.Conn, dialler Hello) {
	if l.options.Opened == nil || dialler.Cluster == "" || dialler.Cluster != l.self.Load().Cluster || l.peer(dialler.Node) == nil {
		return
	}
	closed := host.NewFuture[struct{}](l.host.Tasks)
	l.options.Opened(&clientStream{c, func() { closed.Set(struct{}{}) }})
	closed.Get()
}

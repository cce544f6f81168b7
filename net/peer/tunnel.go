package peer

import (
	"encoding/binary"
	"errors"
	"fmt"

	"millrace/node/host"
)

// tunnelBuffer is how much a relay forwards at once, in each direction of a tunnel.
const tunnelBuffer = 64 << 10

var errNoTunnel = errors.New("no tunnel")

// tunnel is a connection to a node's peer address through a relay. Each hop is authenticated by its own handshake. The two ends
// then run the usual handshake inside it.
type tunnel struct {
	host.Conn
	l *Links
	// id is that of the hop, far the node at the other end.
	id  uint64
	far int32
}

// Identity is the node for which the relay vouches: certificates reach one hop only.
func (t *tunnel) Identity() string { return certificateName(t.far) }

// Close closes the hop. It may be called more than once.
func (t *tunnel) Close() error {
	err := t.Conn.Close()
	t.l.events.Post(ended{t.id})
	return err
}

// openTunnel connects to hop and asks it for a tunnel between two nodes. When hop is the destination, success shows that it can be
// reached directly.
func (l *Links) openTunnel(hop *peer, from, to int32, deadline host.Instant) (*tunnel, error) {
	c, attempt, err := hop.addr.Load().Dial(deadline, l.options.Transport.Dial)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNoTunnel, err)
	}
	t := &tunnel{Conn: c, l: l, id: l.track(c, true, nil), far: to}
	err = l.dialHandshake(c, t.id, hop, streamTunnel, deadline)
	settle(attempt, err)
	if err == nil {
		l.deadlines(c, deadline)
		_, err = writeHandshake(c, noteTunnel, binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, uint32(from)), uint32(to)))
	}
	if err == nil {
		_, err = readHandshake(c, noteOpen)
	}
	if err != nil {
		t.Close()
		// A hop's refusal is not the destination's, so only its code is kept.
		return nil, CodeOf(err).Errorf("%w through node %d: %v", errNoTunnel, hop.node, err)
	}
	l.deadlines(c, host.Never)
	return t, nil
}

// serveTunnel serves a connection of the tunnel stream from an admitted node, as the relay or as the destination.
func (l *Links) serveTunnel(c host.Conn, id uint64, dialler Hello) error {
	deadline := l.host.Clock.Now().Add(handshakeTimeout)
	l.deadlines(c, deadline)
	request, err := readHandshake(c, noteTunnel)
	if err != nil {
		return err
	}
	self := l.self.Load()
	if len(request) != envelopeSize+8 || dialler.Node < 0 || dialler.Cluster == "" || dialler.Cluster != self.Cluster {
		return fmt.Errorf("%w: tunnel request", errMalformed)
	}
	from, to := int32(binary.LittleEndian.Uint32(request[envelopeSize:])), int32(binary.LittleEndian.Uint32(request[envelopeSize+4:]))
	if to == self.Node {
		if _, err := writeHandshake(c, noteOpen, nil); err != nil || from == dialler.Node {
			return err
		}
		l.unauthenticated.Add(1)
		l.receive(&tunnel{Conn: c, l: l, id: id, far: from})
		return nil
	}
	p := l.peer(to)
	if from != dialler.Node || p == nil || !p.relays() {
		refuseWithText(c, fmt.Errorf("node %d has no direct link with node %d", self.Node, to))
		return nil
	}
	onward, err := l.openTunnel(p, from, to, deadline)
	if err != nil {
		refuseWithText(c, err)
		return nil
	}
	defer onward.Close()
	if _, err := writeHandshake(c, noteOpen, nil); err != nil {
		return err
	}
	l.deadlines(c, host.Never) // the keeper closes the connections of a silent node
	if l.start("peer-relay", func() { forward(onward, c) }) {
		forward(c, onward)
	}
	return nil
}

// forward copies one direction of a tunnel, and closes both hops when it ends.
func forward(from, to host.Conn) {
	b := make([]byte, tunnelBuffer)
	for {
		n, err := from.Read(b)
		if err == nil {
			_, err = to.Send(host.Part{Bytes: b[:n]})
		}
		if err != nil {
			from.Close()
			to.Close()
			return
		}
	}
}

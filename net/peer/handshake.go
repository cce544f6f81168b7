package peer

import (
	"errors"
	"fmt"
	"io"
	"time"

	"millrace/node/host"
)

const handshakeTimeout = 5 * time.Second

var (
	errNotAdmitted = errors.New("rejected by this node")
	// errWrongNode means that another node answers at the address. It says nothing about the dialler.
	errWrongNode = errors.New("wrong node at the address")
)

// writeHandshake sends a handshake message and returns its bytes.
func writeHandshake(c host.Conn, kind uint8, rest []byte) ([]byte, error) {
	b := envelope(kind, rest)
	_, err := c.Send(host.Part{Bytes: b})
	return b, err
}

// readHandshake reads exactly one handshake message, which must be of the wanted kind. A rejection is returned as an error.
func readHandshake(c host.Conn, want uint8) ([]byte, error) {
	b := make([]byte, envelopeSize, 256)
	if _, err := io.ReadFull(c, b); err != nil {
		return nil, err
	}
	kind, size, err := openEnvelope(b)
	if err != nil {
		return nil, err
	}
	b = append(b, make([]byte, size)...)
	if _, err := io.ReadFull(c, b[envelopeSize:]); err != nil {
		return nil, err
	}
	if kind == want {
		return b, nil
	}
	if err := decodeRefusal(kind, b[envelopeSize:]); err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("%w: got message kind %d, expected %d", errMalformed, kind, want)
}

func (l *Links) deadlines(c host.Conn, t host.Instant) {
	c.SetReadDeadline(t)
	c.SetSendDeadline(t)
}

func (l *Links) newGreeting(s stream, target int32, v uint16) (*greeting, error) {
	g := &greeting{version: v, oldest: oldest, stream: s, hello: *l.self.Load(), target: target}
	if _, err := io.ReadFull(l.host.Secure, g.nonce[:]); err != nil {
		return nil, fmt.Errorf("generate a nonce: %w", err)
	}
	return g, nil
}

// dialHandshake is the dialler's side of the handshake.
func (l *Links) dialHandshake(c host.Conn, id uint64, p *peer, s stream, deadline host.Instant) error {
	return l.dialHandshakeIf(func(Hello) error { return nil }, c, id, p, s, deadline)
}

// dialHandshakeIf is dialHandshake, which ends early if wanted returns an error for the identity that the listener claims.
func (l *Links) dialHandshakeIf(wanted func(Hello) error, c host.Conn, id uint64, p *peer, s stream, deadline host.Instant) error {
	node, chosen := p.node, l.secretFor(p)
	secret := l.secrets[chosen]
	l.deadlines(c, deadline)
	mine, err := l.newGreeting(s, node, version)
	if err != nil {
		return err
	}
	opening, err := writeHandshake(c, noteOpening, mine.encode())
	if err != nil {
		return err
	}
	reply, err := readHandshake(c, noteReply)
	if err != nil {
		return err
	}
	theirs, err := decodeGreeting(reply[envelopeSize:])
	if err != nil {
		return err
	}
	if theirs.version < oldest || theirs.version > mine.version || theirs.stream != s {
		return fmt.Errorf("%w: reply with version %d, stream %d", errMalformed, theirs.version, theirs.stream)
	}
	if theirs.hello.Node != node {
		return fmt.Errorf("%w: got node %d, expected node %d", errWrongNode, theirs.hello.Node, node)
	}
	if err := wanted(theirs.hello); err != nil {
		return err
	}
	if _, err := writeHandshake(c, noteProof, proof(secret, roleDialer, opening, reply)); err != nil {
		return err
	}
	x := &exchange{secret, opening, reply}
	verdict, err := readHandshake(c, noteVerdict)
	if err != nil {
		err = x.verified(err)
		if secretRefused(err) {
			l.tryNextSecret(p, chosen)
		}
		return refusedBy(theirs.hello, err)
	}
	if !proven(secret, roleListener, opening, reply, verdict[envelopeSize:]) {
		return errSecret
	}
	if _, err := l.admit(theirs.hello, &node, c.Identity(), id, mine); err != nil {
		x.refuse(c, err)
		return fmt.Errorf("%w: %w", errNotAdmitted, err)
	}
	if _, err := writeHandshake(c, noteBegin, nil); err != nil {
		return err
	}
	l.deadlines(c, host.Never)
	return nil
}

// acceptHandshake is the listener's side of the handshake. The vitals are nil unless the peer was authenticated and admitted.
func (l *Links) acceptHandshake(c host.Conn, id uint64) (Hello, stream, *vitals, error) {
	l.deadlines(c, l.host.Clock.Now().Add(handshakeTimeout))
	opening, err := readHandshake(c, noteOpening)
	if err != nil {
		return Hello{}, 0, nil, err
	}
	theirs, err := decodeGreeting(opening[envelopeSize:])
	if err != nil {
		return Hello{}, 0, nil, err
	}
	x := &exchange{opening: opening}
	v, err := l.examine(c, id, &theirs, x)
	if err == nil {
		_, err = readHandshake(c, noteBegin)
		err = refusedBy(theirs.hello, x.verified(err))
	}
	l.deadlines(c, host.Never)
	return theirs.hello, theirs.stream, v, err
}

// examine lets a dialler prove who it is, and tells it the verdict. It completes x, which has the opening.
func (l *Links) examine(c host.Conn, id uint64, theirs *greeting, x *exchange) (*vitals, error) {
	chosen, err := agree(theirs)
	if err != nil {
		refuseWithText(c, err)
		return nil, err
	}
	mine, err := l.newGreeting(theirs.stream, theirs.hello.Node, chosen)
	if err != nil {
		return nil, err
	}
	if x.reply, err = writeHandshake(c, noteReply, mine.encode()); err != nil {
		return nil, err
	}
	got, err := readHandshake(c, noteProof)
	if err != nil {
		return nil, err
	}
	secret, ok := l.provenSecret(x.opening, x.reply, got[envelopeSize:])
	if !ok {
		x.refuse(c, errSecret)
		return nil, errSecret
	}
	x.secret = secret
	if self := mine.hello.Node; theirs.target != self {
		// A dialler checks this too. The rejection is temporary, because it says nothing about the dialler.
		err := NotYet(fmt.Sprintf("this is node %d, and a node %d at this address", self, theirs.target))
		x.refuse(c, err)
		return nil, err
	}
	v, err := l.admit(theirs.hello, nil, c.Identity(), id, mine)
	if err != nil {
		x.refuse(c, err)
		return nil, err
	}
	if _, err = writeHandshake(c, noteVerdict, proof(secret, roleListener, x.opening, x.reply)); err != nil {
		return nil, err
	}
	return v, nil
}

// admit asks whether a peer that has proven to know the secret may be who it says. dialled is the node that this one
// wanted to reach, nil when it was reached.
func (l *Links) admit(h Hello, dialled *int32, identity string, id uint64, mine *greeting) (*vitals, error) {
	if err := contradicts(h, l.self.Load().Node, dialled, l.options.Certified && !l.options.Transition.Plaintext, identity); err != nil {
		return nil, err
	}
	g := greeted{id: id, hello: h, stated: mine.hello.Recovery, outbound: dialled != nil, stream: mine.stream}
	v := l.greet(g)
	if v.probe != nil {
		g.probed, g.original = true, l.findOriginal(v.probe)
		v = l.greet(g)
	}
	return v.vitals, v.err
}

// greet waits for the keeper's verdict on a greeting.
func (l *Links) greet(g greeted) verdict {
	g.result = host.NewFuture[verdict](l.host.Tasks)
	if !l.events.Post(&g) {
		return verdict{err: host.ErrClosed}
	}
	return g.result.Get()
}

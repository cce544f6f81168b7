package peer

import (
	"errors"
	"fmt"
	"io"
	"time"

	"millrace/node/host"
)

const (
	handshakeTimeout = 5 * time.Second
	// maxReason bounds the text of a refusal.
	maxReason = 512
)

var (
	errNotAdmitted = errors.New("rejected by this node")
	// errWrongNode means that another node answers at the address. It says nothing about the dialler.
	errWrongNode = errors.New("wrong node at the address")
	errSecret    = errors.New("the cluster secrets of the two nodes differ")
)

// refusedError is the reason for which a peer refused.
type refusedError string

func (e refusedError) Error() string { return "rejected by the peer: " + string(e) }

// AdviceOnCopies is the remedy for two copies of a data directory when the original cannot be identified. The boot count does
// not identify it: a copy made while the original ran may have been started since.
const AdviceOnCopies = "stop both, keep the one that acknowledged writes last, " +
	"and delete the other: it lacks the writes acknowledged since the copy was made; " +
	`in the one that you keep, delete the file "refused-copy" and restart, until its boot count exceeds the other's ` +
	"(see docs/identity.md)"

// OldCopyError refuses a node whose data directory is an old copy: the directory was seen on a later start. Handler.Admit may
// return one, too. The number of starts only grows, so a single node that has seen the later one is sure.
type OldCopyError string

func (e OldCopyError) Error() string { return string(e) }

// NotYet is the suffix of a temporary rejection: the peer was admitted to the cluster, but this node has not learned that yet.
// Other releases match on the text, so it must not change.
const NotYet = "is not known here yet"

// oldCopyRefusal is the refusal of an old copy as it came: a proof, and the reason.
type oldCopyRefusal struct {
	refusedError
	proof []byte
}

func (e *oldCopyRefusal) Unwrap() error { return e.refusedError }

// identifiedRefusal is a refusal by a node that has stated its identity.
type identifiedRefusal struct {
	Refusal
	error
}

func (e *identifiedRefusal) Unwrap() error { return e.error }

// refusedBy attributes a refusal to its sender. It returns other errors unchanged.
func refusedBy(sender Hello, err error) error {
	reason, refused := errors.AsType[refusedError](err)
	if !refused {
		return err
	}
	_, oldCopy := errors.AsType[*oldCopyRefusal](err)
	return &identifiedRefusal{Refusal{sender, string(reason), oldCopy}, err}
}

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
	switch kind {
	case want:
		return b, nil
	case noteRefusal:
		return nil, refusedError(b[envelopeSize:])
	case noteOldCopy:
		if size < proofSize {
			return nil, fmt.Errorf("%w: rejection of %d bytes", errMalformed, size)
		}
		rest := b[envelopeSize:]
		return nil, &oldCopyRefusal{refusedError(rest[proofSize:]), rest[:proofSize]}
	}
	return nil, fmt.Errorf("%w: got message kind %d, expected %d", errMalformed, kind, want)
}

// refuse tells the peer why, if it listens.
func refuse(c host.Conn, why error) {
	_, _ = writeHandshake(c, noteRefusal, reason(why))
}

func reason(why error) []byte {
	text := why.Error()
	return []byte(text[:min(len(text), maxReason)])
}

// refuseProven is refuse for a peer that has proven to know the secret: that its directory is an old copy is told with a
// proof, since it makes the peer stop.
func refuseProven(c host.Conn, why error, secret, opening, reply []byte) {
	if _, old := errors.AsType[OldCopyError](why); !old {
		refuse(c, why)
		return
	}
	_, _ = writeHandshake(c, noteOldCopy, append(proof(secret, roleOldCopy, opening, reply), reason(why)...))
}

// verified is an error of hear, but for a refusal that says without proof that this node's directory is an old copy: that
// is a refusal like any other.
func verified(err error, secret, opening, reply []byte) error {
	if old, ok := errors.AsType[*oldCopyRefusal](err); ok && !proven(secret, roleOldCopy, opening, reply, old.proof) {
		return old.refusedError
	}
	return err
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
	if theirs.version < oldest || theirs.version > version || theirs.stream != s {
		return fmt.Errorf("%w: reply with version %d, stream %d", errMalformed, theirs.version, theirs.stream)
	}
	if theirs.hello.Node != node {
		return fmt.Errorf("%w: got node %d, expected node %d", errWrongNode, theirs.hello.Node, node)
	}
	if _, err := writeHandshake(c, noteProof, proof(secret, roleDialer, opening, reply)); err != nil {
		return err
	}
	verdict, err := readHandshake(c, noteVerdict)
	if err != nil {
		if secretRefused(err) {
			l.tryNextSecret(p, chosen)
		}
		return refusedBy(theirs.hello, verified(err, secret, opening, reply))
	}
	if !proven(secret, roleListener, opening, reply, verdict[envelopeSize:]) {
		return errSecret
	}
	if _, err := l.admit(theirs.hello, &node, c.Identity(), id, s); err != nil {
		refuseProven(c, err, secret, opening, reply)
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
	v, secret, reply, err := l.examine(c, id, &theirs, opening)
	if err == nil {
		_, err = readHandshake(c, noteBegin)
		err = refusedBy(theirs.hello, verified(err, secret, opening, reply))
	}
	l.deadlines(c, host.Never)
	return theirs.hello, theirs.stream, v, err
}

// examine lets a dialler prove who it is, and tells it the verdict. It also returns the dialler's secret, and the reply that it sent.
func (l *Links) examine(c host.Conn, id uint64, theirs *greeting, opening []byte) (v *vitals, secret, reply []byte, err error) {
	chosen, err := agree(theirs)
	if err != nil {
		refuse(c, err)
		return nil, nil, nil, err
	}
	mine, err := l.newGreeting(theirs.stream, theirs.hello.Node, chosen)
	if err != nil {
		return nil, nil, nil, err
	}
	reply, err = writeHandshake(c, noteReply, mine.encode())
	if err != nil {
		return nil, nil, nil, err
	}
	got, err := readHandshake(c, noteProof)
	if err != nil {
		return nil, nil, nil, err
	}
	secret, ok := l.provenSecret(opening, reply, got[envelopeSize:])
	if !ok {
		refuse(c, errSecret)
		return nil, nil, nil, errSecret
	}
	if self := mine.hello.Node; theirs.target != self {
		// Only diallers up to release 0.2.0 get here. Without the suffix they would count this as a reason to exit.
		err := fmt.Errorf("this is node %d, and a node %d at this address %s", self, theirs.target, NotYet)
		refuse(c, err)
		return nil, nil, nil, err
	}
	v, err = l.admit(theirs.hello, nil, c.Identity(), id, theirs.stream)
	if err != nil {
		refuseProven(c, err, secret, opening, reply)
		return nil, nil, nil, err
	}
	if _, err = writeHandshake(c, noteVerdict, proof(secret, roleListener, opening, reply)); err != nil {
		return nil, nil, nil, err
	}
	return v, secret, reply, nil
}

// admit asks whether a peer that has proven to know the secret may be who it says. dialled is the node that this one
// wanted to reach, nil when it was reached.
func (l *Links) admit(h Hello, dialled *int32, identity string, id uint64, s stream) (*vitals, error) {
	if err := contradicts(h, l.self.Load().Node, dialled, l.options.Certified && !l.options.Transition.Plaintext, identity); err != nil {
		return nil, err
	}
	g := &greeted{id: id, hello: h, outbound: dialled != nil, stream: s, result: host.NewFuture[verdict](l.host.Tasks)}
	if !l.events.Post(g) {
		return nil, host.ErrClosed
	}
	v := g.result.Get()
	return v.vitals, v.err
}

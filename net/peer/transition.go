package peer

import "errors"

// Transition lists the credentials that a node accepts besides its own while a rolling restart changes them. The zero value
// accepts none.
type Transition struct {
	// PreviousSecret, if not empty, is accepted besides the node's secret.
	PreviousSecret []byte
	// NoSecret accepts nodes that have no secret.
	NoSecret bool
	// Plaintext accepts nodes that have no certificate. The transport must carry both kinds of connections.
	Plaintext bool
}

// Open reports whether a node with a secret, which may be empty, admits nodes that have neither a secret nor a certificate.
func (t Transition) Open(secret []byte, certified bool) bool {
	return (len(secret) == 0 || t.NoSecret) && (!certified || t.Plaintext)
}

// secrets returns the secrets that a node accepts, its own first.
func (t Transition) secrets(own []byte) [][]byte {
	all := [][]byte{own}
	if len(t.PreviousSecret) > 0 {
		all = append(all, t.PreviousSecret)
	}
	if t.NoSecret && len(own) > 0 {
		all = append(all, nil)
	}
	return all
}

// provenSecret returns the accepted secret with which a dialler has made its proof.
func (l *Links) provenSecret(opening, reply, got []byte) ([]byte, bool) {
	for _, secret := range l.secrets {
		if proven(secret, roleDialer, opening, reply, got) {
			return secret, true
		}
	}
	return nil, false
}

// secretFor returns the index of the secret with which to dial a node.
func (l *Links) secretFor(p *peer) int {
	if len(l.secrets) == 1 {
		return 0
	}
	return *p.secret.Load()
}

// secretRefused reports whether a listener has refused the dialler's proof.
func secretRefused(err error) bool {
	_, refused := errors.AsType[refusedError](err)
	return refused && CodeOf(err) == RefusedSecret
}

// tryNextSecret makes later dials of a node use the secret after the one that it has refused.
func (l *Links) tryNextSecret(p *peer, refused int) {
	if len(l.secrets) > 1 {
		next := (refused + 1) % len(l.secrets)
		p.secret.Store(&next)
	}
}

package peer

import (
	"errors"
	"fmt"

	"millrace/node/host"
)

// RefusalCode is the kind of a handshake's rejection. The numbers are sent to peers, and never reused.
type RefusalCode uint8

const (
	// RefusedOther is a rejection that has only a text.
	RefusedOther RefusalCode = 0
	// RefusedForNow ends without an operator, for example when the sender learns that the node has joined.
	RefusedForNow RefusalCode = 1
	// RefusedSecret means that the secrets of the two nodes differ.
	RefusedSecret RefusalCode = 2
	// RefusedCopy means that another process has used the data directory with the same boot count.
	RefusedCopy RefusalCode = 3
	// RefusedLost means that the data directory was declared lost.
	RefusedLost RefusalCode = 4
	// RefusedRecovery means that the sender's working controller quorum does not accept the node's Recovery.
	RefusedRecovery RefusalCode = 5
	// RefusedRivalRecovery replaces RefusedRecovery if that quorum is itself a single recovered voter.
	RefusedRivalRecovery RefusalCode = 6
)

// maxReason bounds the text of a refusal.
const maxReason = 512

// Errorf returns a rejection with this code, for Handler.Admit.
func (c RefusalCode) Errorf(format string, args ...any) error {
	return &codedError{error: fmt.Errorf(format, args...), code: c}
}

// NotYet returns the temporary rejection of a node that this one has not heard of.
func NotYet(who string) error { return RefusedForNow.Errorf("%s is not known here yet", who) }

var errSecret = RefusedSecret.Errorf("the cluster secrets of the two nodes differ")

// codedError is a rejection with a code, by this node or by a peer. Only the latter has a proof.
type codedError struct {
	error
	code  RefusalCode
	proof []byte
}

func (e *codedError) Unwrap() error { return e.error }

// CodeOf returns the code of a rejection, and RefusedOther for any other error.
func CodeOf(err error) RefusalCode {
	if coded, ok := errors.AsType[*codedError](err); ok {
		return coded.code
	}
	return RefusedOther
}

// refusedError is the reason for which a peer refused.
type refusedError string

func (e refusedError) Error() string { return "rejected by the peer: " + string(e) }

// AdviceOnCopies is the remedy for two copies of a data directory when the original cannot be identified. The boot count does
// not identify it: a copy made while the original ran may have been started since.
const AdviceOnCopies = "stop both, keep the one that acknowledged writes last, " +
	"and delete the other: it lacks the writes acknowledged since the copy was made; " +
	`in the one that you keep, delete the file "refused-copy" and restart, until its boot count exceeds the other's ` +
	"(see docs/identity.md)"

// OldCopyError refuses a node whose data directory is an old copy: the directory was seen on a later start, or the process
// on the original still responds. Handler.Admit may return one, too. A single node that has seen either is sure.
type OldCopyError string

func (e OldCopyError) Error() string { return string(e) }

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
	return &identifiedRefusal{Refusal{By: sender, Reason: string(reason), Code: CodeOf(err), OldCopy: oldCopy}, err}
}

// decodeRefusal returns the rejection in a handshake message, or nil if the message is of another kind.
func decodeRefusal(kind uint8, rest []byte) error {
	switch {
	case kind == noteRefusal:
		return refusedError(rest)
	case kind == noteOldCopy && len(rest) >= proofSize:
		return &oldCopyRefusal{refusedError(rest[proofSize:]), rest[:proofSize]}
	case kind == noteCodedRefusal && len(rest) > proofSize:
		return &codedError{refusedError(rest[proofSize+1:]), RefusalCode(rest[proofSize]), rest[:proofSize]}
	case kind == noteOldCopy, kind == noteCodedRefusal:
		return fmt.Errorf("%w: rejection of %d bytes", errMalformed, len(rest))
	}
	return nil
}

// refuseWithText sends a rejection that has no code, and that every version understands.
func refuseWithText(c host.Conn, why error) { _, _ = writeHandshake(c, noteRefusal, reason(why)) }

func reason(why error) []byte {
	text := why.Error()
	return []byte(text[:min(len(text), maxReason)])
}

// exchange is what a rejection needs to know of its handshake.
type exchange struct {
	secret, opening, reply []byte
}

// refuse tells the peer why it is rejected, if it listens. A rejection may stop its recipient, so it comes with a proof.
func (x *exchange) refuse(c host.Conn, why error) {
	kind, rest := x.encodeRefusal(why)
	_, _ = writeHandshake(c, kind, rest)
}

func (x *exchange) encodeRefusal(why error) (kind uint8, rest []byte) {
	text := reason(why)
	if _, old := errors.AsType[OldCopyError](why); old {
		return noteOldCopy, append(proof(x.secret, roleOldCopy, x.opening, x.reply), text...)
	}
	code := CodeOf(why)
	rest = make([]byte, proofSize)
	if code != RefusedSecret { // a peer without the secret gets no material for guessing it
		rest = proof(x.secret, code.role(), x.opening, x.reply)
	}
	return noteCodedRefusal, append(append(rest, byte(code)), text...)
}

// role is the role in the proof of a rejection, which thereby covers the code.
func (c RefusalCode) role() string { return roleRefusal + string([]byte{byte(c)}) }

// verified reduces a rejection with an invalid proof to its text. It returns other errors unchanged.
func (x *exchange) verified(err error) error {
	if old, ok := errors.AsType[*oldCopyRefusal](err); ok && !proven(x.secret, roleOldCopy, x.opening, x.reply, old.proof) {
		return old.refusedError
	}
	coded, ok := errors.AsType[*codedError](err)
	if ok && coded.code != RefusedSecret && !proven(x.secret, coded.code.role(), x.opening, x.reply, coded.proof) {
		return coded.error
	}
	return err
}

package peer

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"millrace/node/legacytext"
)

func exchangeWith(version uint16, secret string) *exchange {
	return &exchange{version, []byte(secret), []byte("opening"), []byte("reply")}
}

func TestRefusalCodes(t *testing.T) {
	lost := errors.New("data directory AQAAAAAAAAAAAAAAAAAAAA of node 1" + legacytext.DeclaredLost)
	for _, c := range []struct {
		name    string
		version uint16
		secret  string
		why     error
		want    RefusalCode
	}{
		{"reworded", 2, "ours", RefusedLost.Errorf("any text"), RefusedLost},
		{"misleading text", 2, "ours", lost, RefusedOther},
		{"unproven", 2, "theirs", RefusedRecovery.Errorf("stop"), RefusedOther},
		{"wrong secret", 2, "theirs", errSecret, RefusedSecret},
		{"old wrong secret", 1, "theirs", errSecret, RefusedSecret},
		{"old temporary", 1, "ours", NotYet("node 1"), RefusedForNow},
		{"old lost", 1, "ours", lost, RefusedLost},
		{"old lost of another directory", 1, "ours", errors.New("directory X" + legacytext.DeclaredLost), RefusedOther},
		{"old clone", 1, "ours", (&known{seen: true}).refusal(Hello{Incarnation: [16]byte{1}}), RefusedCopy},
	} {
		sent := decodeRefusal(exchangeWith(c.version, c.secret).encodeRefusal(c.why))
		err := exchangeWith(c.version, "ours").received(sent, Hello{Directory: [16]byte{1}})
		if reason, _ := errors.AsType[refusedError](err); CodeOf(err) != c.want || string(reason) != c.why.Error() {
			t.Errorf("%s: got code %d and %q, want %d and %q", c.name, CodeOf(err), reason, c.want, c.why)
		}
	}
}

func TestRefusalProofs(t *testing.T) {
	x := exchangeWith(version, "ours")
	if _, rest := x.encodeRefusal(errSecret); !bytes.Equal(rest[:proofSize], make([]byte, proofSize)) {
		t.Errorf("got the proof %x for a peer without the secret, want zeros", rest[:proofSize])
	}
	kind, rest := x.encodeRefusal(NotYet("node 1"))
	rest[proofSize] = byte(RefusedRecovery)
	if got := CodeOf(x.received(decodeRefusal(kind, rest), Hello{})); got != RefusedOther {
		t.Errorf("got code %d after it was altered, want none", got)
	}
	if err := decodeRefusal(kind, rest[:proofSize]); !errors.Is(err, errMalformed) {
		t.Errorf("got %v for a rejection without a code, want %v", err, errMalformed)
	}
}

func TestCallErrorCodes(t *testing.T) {
	for _, kind := range []error{ErrUnknownCall, ErrGuestCall} {
		for _, legacy := range []bool{false, true} {
			o := &Options{Legacy: legacy}
			err := servedError{o.failureCode(fmt.Errorf("%w: 12", kind)), kind.Error()}
			if !errors.Is(err, kind) || !errors.Is(err, ErrServed) {
				t.Errorf("legacy %t: got %#v, want %q", legacy, err, kind)
			}
			quoted := servedError{o.failureCode(errors.New(kind.Error())), kind.Error()}
			if got := errors.Is(quoted, kind); got != legacy {
				t.Errorf("another error with the text %q: got a match %t, want %t", kind, got, legacy)
			}
		}
	}
}

package peer

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
)

func exchangeWith(secret string) *exchange {
	return &exchange{[]byte(secret), []byte("opening"), []byte("reply")}
}

func TestRefusalCodes(t *testing.T) {
	for _, c := range []struct {
		name   string
		secret string
		why    error
		want   RefusalCode
	}{
		{"reworded", "ours", RefusedLost.Errorf("any text"), RefusedLost},
		{"misleading text", "ours", errors.New(errSecret.Error()), RefusedOther},
		{"unproven", "theirs", RefusedRecovery.Errorf("stop"), RefusedOther},
		{"wrong secret", "theirs", errSecret, RefusedSecret},
		{"temporary", "ours", NotYet("node 1"), RefusedForNow},
		{"clone", "ours", (&known{seen: true}).refusal(Hello{Incarnation: [16]byte{1}}), RefusedCopy},
	} {
		sent := decodeRefusal(exchangeWith(c.secret).encodeRefusal(c.why))
		err := exchangeWith("ours").verified(sent)
		if reason, _ := errors.AsType[refusedError](err); CodeOf(err) != c.want || string(reason) != c.why.Error() {
			t.Errorf("%s: got code %d and %q, want %d and %q", c.name, CodeOf(err), reason, c.want, c.why)
		}
	}
}

func TestRefusalProofs(t *testing.T) {
	x := exchangeWith("ours")
	if _, rest := x.encodeRefusal(errSecret); !bytes.Equal(rest[:proofSize], make([]byte, proofSize)) {
		t.Errorf("got the proof %x for a peer without the secret, want zeros", rest[:proofSize])
	}
	kind, rest := x.encodeRefusal(NotYet("node 1"))
	rest[proofSize] = byte(RefusedRecovery)
	if got := CodeOf(x.verified(decodeRefusal(kind, rest))); got != RefusedOther {
		t.Errorf("got code %d after it was altered, want none", got)
	}
	if err := decodeRefusal(kind, rest[:proofSize]); !errors.Is(err, errMalformed) {
		t.Errorf("got %v for a rejection without a code, want %v", err, errMalformed)
	}
}

func TestCallErrorCodes(t *testing.T) {
	for _, kind := range []error{ErrUnknownCall, ErrGuestCall} {
		err := servedError{failureCode(fmt.Errorf("%w: 12", kind)), kind.Error()}
		if !errors.Is(err, kind) || !errors.Is(err, ErrServed) {
			t.Errorf("got %#v, want %q", err, kind)
		}
		if quoted := (servedError{failureCode(errors.New(kind.Error())), kind.Error()}); errors.Is(quoted, kind) {
			t.Errorf("another error with the text %q: got a match, want none", kind)
		}
	}
}

func TestFirstVersionIsRejected(t *testing.T) {
	if v, err := agree(&greeting{version: 1, oldest: 1}); err == nil {
		t.Errorf("got version %d with a peer of version 1, want an error", v)
	}
	if v, err := agree(&greeting{version: 2, oldest: 1}); v != 2 || err != nil {
		t.Errorf("got version %d and %v with a peer of both versions, want 2", v, err)
	}
}

package sections

import (
	"bytes"
	"errors"
	"testing"

	"pgregory.net/rapid"
)

func bytesOf(b []byte) func([]byte) []byte {
	return func(to []byte) []byte { return append(to, b...) }
}

// TestWhatIsAppendedIsRead also cuts the bytes off, which must be noticed.
func TestWhatIsAppendedIsRead(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		bodies := map[uint64][]byte{}
		var encoded []byte
		for tag := uint64(1); tag < 400; tag += rapid.Uint64Range(1, 150).Draw(t, "step") {
			body := bytes.Repeat([]byte{byte(tag)}, rapid.SampledFrom([]int{0, 1, 127, 128, 129, 16383, 16384, 20000}).Draw(t, "size"))
			encoded = Append(encoded, tag, bytesOf(body))
			if len(body) > 0 {
				bodies[tag] = body
			}
		}
		whole, seen := len(encoded), 0
		take := func(tag uint64, body []byte) bool {
			if !bytes.Equal(body, bodies[tag]) {
				t.Fatalf("section %d has %d bytes", tag, len(body))
			}
			seen++
			return true
		}
		if err := Read(encoded, take); err != nil || seen != len(bodies) {
			t.Fatalf("%d of %d sections, %v", seen, len(bodies), err)
		}
		if whole > 0 {
			seen = 0
			cut := rapid.IntRange(0, whole-1).Draw(t, "cut")
			if err := Read(encoded[:cut], take); err == nil && seen == len(bodies) {
				t.Fatal("the end was not missed")
			}
		}
	})
}

// TestUnknownSections are skipped when they are even, and refused when they are odd.
func TestUnknownSections(t *testing.T) {
	known := func(tag uint64, _ []byte) bool { return tag == 1 }
	b := Append(nil, 1, bytesOf([]byte("a")))
	if err := Read(Append(b, 6, bytesOf([]byte("b"))), known); err != nil {
		t.Errorf("an even one: %v", err)
	}
	if err := Read(Append(b, 7, bytesOf([]byte("b"))), known); !errors.Is(err, ErrUnknown) {
		t.Errorf("an odd one: %v", err)
	}
	if err := Read(append(b, b...), known); !errors.Is(err, ErrMalformed) {
		t.Errorf("one that is there twice: %v", err)
	}
}

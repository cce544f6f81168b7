package machine

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestPacedReadsSendTheSameBytes(t *testing.T) {
	content := make([]byte, 4<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	s := newSegment(t, content)
	f := s.read.(*file)
	const off, length = 1000, 3*adviceBytes + 77
	f.Load(off, length)
	if !f.Cached(off, length) {
		t.Error("got a range that is not cached after a paced read, want it cached")
	}
	if got := s.send(off, length)(); !bytes.Equal(got, content[off:][:length]) {
		t.Error("got other bytes than the file's")
	}
	if got := f.aheadTo.Load(); got != 0 {
		t.Errorf("got read-ahead up to %d, want none", got)
	}
}

package trial

import (
	"io"
	"testing"

	"millrace/net/wire"
)

func TestOnlyACommitInFlightMayReplaceALaterOne(t *testing.T) {
	for _, c := range []struct {
		name       string
		err        error
		seen, want bool
	}{
		{"no response", io.EOF, false, true},
		{"no response, but already fetched", io.EOF, true, false},
		{"acknowledged", nil, false, false},
		{"error response", wire.ErrNotCoordinator, false, false},
	} {
		p := newPossibleOffsets()
		p.commit(5, c.err)
		if c.seen {
			p.observe(5)
		}
		p.commit(7, nil)
		if got := p.observe(5); got != c.want {
			t.Errorf("%s: the earlier offset is allowed: %v, want %v", c.name, got, c.want)
		}
	}
}

package share

import (
	"fmt"
	"testing"

	"millrace/net/wire"
)

// checkSessionless returns the first departure from the rules for acknowledgements without a session.
func checkSessionless(t *testing.T) error {
	s := newScript(t, 3, nil)
	s.fetch("a", 3, "0-2:1")
	for _, step := range []struct {
		member string
		acks   []Ack
		want   wire.ErrorCode
	}{
		{"a", []Ack{of(0, 0, Accept)}, wire.ErrNone},
		{"a", []Ack{of(0, 0, Reject)}, wire.ErrInvalidRecordState}, // below the start
		{"b", []Ack{of(1, 1, Gap)}, wire.ErrInvalidRecordState},
		{"a", []Ack{of(9, 9, Accept)}, wire.ErrInvalidRecordState},
		{"a", []Ack{of(1, 1, Gap), of(2, 2, Accept)}, wire.ErrInvalidRequest},
		{"a", []Ack{of(1, 1, Gap)}, wire.ErrNone},
	} {
		w, code := s.q.AcknowledgeSessionless(step.member, step.acks, Times{}, s.now)
		if code != step.want {
			return fmt.Errorf("%s acknowledges %v: got %v, want %v", step.member, step.acks, code, step.want)
		}
		s.apply(w)
	}
	if got := s.apply(s.take("b", 3, true, Read{})); len(got) != 1 || got[0] != (Delivery{Span{1, 2}, 1}) {
		return fmt.Errorf("got %v after a record was returned unsent, want the first delivery of offset 1", got)
	}
	return nil
}

func TestAcknowledgementsWithoutASession(t *testing.T) {
	if err := checkSessionless(t); err != nil {
		t.Fatal(err)
	}
}

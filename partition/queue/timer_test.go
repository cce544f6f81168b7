package queue

import "testing"

func TestTimersSurvivePagesAndEncodings(t *testing.T) {
	for _, n := range []int64{3, MaxRanges + 500} {
		plain := Apply(Apply(nil, Action{Kind: Open}), Action{Kind: Take, Owner: "a", Spans: []Span{{End: n}}})
		renew := Action{Kind: Renew, Owner: "a"}
		for i := range n {
			renew.Spans = append(renew.Spans, Span{First: i, End: i + 1, Millis: uint32(i), Until: 1e12 + i})
		}
		actions, err := DecodeActions(EncodeActions(nil, []Action{renew}))
		if err != nil {
			t.Fatal(err)
		}
		q, err := Decode(Apply(plain, actions[0]).Encode(nil))
		if err != nil || int64(q.Len()) != n {
			t.Fatalf("got %.200v, %v, want %d ranges", q, err, n)
		}
		for r := range q.Scan(0) {
			if r.Until != 1e12+r.First || int64(r.Millis) != r.First || r.Owner != "a" || r.Count != 1 {
				t.Fatalf("got %+v, want the first lock of a with the timer of %+v", r, renew.Spans[r.First])
			}
		}
		renew.Owner = "b"
		if got := Apply(plain, renew); got != plain {
			t.Errorf("a renewal by another member: got %.200v, want no change", got)
		}
	}
}

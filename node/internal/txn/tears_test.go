package txn

import (
	"slices"
	"testing"

	"millrace/net/wire"
)

var (
	somePlace   = Place{Topic: [16]byte{1}, Index: 0}
	someReceipt = Receipt{somePlace, Position{End: 10, History: 1 << 63, Import: 3}}
)

// electFrom returns a coordinator whose log has the receipts of some appends.
func electFrom(t *testing.T, log ...Append) *story {
	t.Helper()
	s := &story{c: New(DefaultConfig(), func() int64 { return 7 }), now: Now{WallMillis: 5}}
	for _, a := range log {
		for _, r := range a.Receipts {
			if err := s.c.Apply(r.Key, r.Value, ""); err != nil {
				t.Fatal(err)
			}
		}
	}
	s.do(s.c.Elect(s.now, 2))
	return s
}

// completeWith returns the append that completes a transaction whose marker has some receipts.
func completeWith(t *testing.T, receipts ...Receipt) Append {
	t.Helper()
	s := newStory()
	a := s.begin(t)
	s.ask(&EndRequest{ID: "id", ProducerID: a.ProducerID, Epoch: a.Epoch, Commit: true, Client: 2})
	r := s.c.known["id"]
	mark := Mark{ID: "id", ProducerID: r.producer, Epoch: r.epoch, Number: r.startedMilli, CoordinatorEpoch: 1}
	return s.c.Marked(s.now, mark, Partition{"t", 0}, receipts...).Appends[0]
}

func (s *story) wantTears(t *testing.T, when string, want ...Tear) {
	t.Helper()
	r := s.ask(&TearsRequest{})
	if !slices.Equal(r.Compared.Tears, want) || !r.Final() {
		t.Errorf("%s: got %+v, want the tears %+v in a final response", when, r.Compared, want)
	}
}

func TestAReceiptThatArrivesLateIsIgnored(t *testing.T) {
	earlier := someReceipt
	earlier.Position.End--
	got, _ := electFrom(t, completeWith(t, someReceipt, earlier)).c.Uncompared()
	if want := []Receipt{someReceipt}; !slices.Equal(got, want) {
		t.Errorf("got the receipts %+v, want %+v", got, want)
	}
}

func TestATearStaysUntilItsAcceptanceIsCommitted(t *testing.T) {
	completed := completeWith(t, someReceipt)
	s := electFrom(t, completed)
	tear := Tear{Kind: PartitionBehind, Topic: "t", Offset: 10, FoundMillis: 5}
	out := s.c.Compared(s.now, []Evidence{{Place: somePlace, Topic: "t", Lost: true}})
	if len(out.Tears) > 0 {
		t.Errorf("got %+v for the log before the commit, want nothing: the leader may be deposed", out.Tears)
	}
	s.do(out)
	s = electFrom(t, completed, out.Appends[0])
	s.wantTears(t, "after an election", tear)
	s.do(s.c.Compared(s.now, []Evidence{{Place: somePlace, Deleted: true}}))
	s.do(s.c.Prune(s.now, func(Place) bool { return true }))
	s.wantTears(t, "after the topic's deletion", tear)

	out = s.c.Step(s.now, 1, &TearsRequest{Accept: true})
	s.do(s.c.Failed(s.now, out.Appends[0].Token, wire.ErrNotEnoughReplicas))
	if s.last.Error != wire.ErrCoordinatorNotAvailable {
		t.Errorf("got %+v for an acceptance that was not written, want COORDINATOR_NOT_AVAILABLE", s.last)
	}
	s.wantTears(t, "after a failed acceptance", tear)
	s.ask(&TearsRequest{Accept: true})
	s.wantTears(t, "after the acceptance")

	out = s.c.Prune(s.now, func(Place) bool { return true })
	if got, _ := electFrom(t, completed, out.Appends[0]).c.Uncompared(); len(got) > 0 {
		t.Errorf("got the receipts %+v of a deleted topic, want none", got)
	}
}

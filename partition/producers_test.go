package partition

import (
	"errors"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"millrace/partition/batch"

	"millrace/internal/base/level"
)

func codeOf(err error) batch.Code {
	if e, ok := errors.AsType[*batch.Error](err); ok {
		return e.Code
	}
	return 0
}

func TestProducerRules(t *testing.T) {
	seq := func(epoch int16, first, count int32) Sequence {
		return Sequence{ProducerID: 9, Epoch: epoch, First: first, LastDelta: count - 1}
	}
	p := NewProducers()
	step := func(s Sequence, base int64, verdict Verdict, at int64, code batch.Code) {
		t.Helper()
		v, b, _, err := p.Check(s)
		if v != verdict || b != at || codeOf(err) != code {
			t.Fatalf("%+v: got verdict %d, base %d, %v, want %d, %d and code %v", s, v, b, err, verdict, at, code)
		}
		if v == Accept && err == nil {
			p.Update(s, base, 5, 1000)
		}
	}
	none := Sequence{ProducerID: -1, Epoch: -1, First: -1}
	step(none, 0, Accept, 0, 0)
	step(seq(0, 40, 10), 100, Accept, 0, 0) // an unknown producer may start at any sequence
	step(seq(0, 40, 10), 0, Duplicate, 100, 0)
	step(seq(0, 41, 10), 0, Accept, 0, batch.OutOfOrderSequenceNumber)
	step(seq(0, 51, 1), 0, Accept, 0, batch.OutOfOrderSequenceNumber)
	for i := range int32(5) {
		step(seq(0, 50+i, 1), 110+int64(i), Accept, 0, 0)
	}
	step(seq(0, 40, 10), 0, Accept, 0, batch.OutOfOrderSequenceNumber) // no longer among the last five
	step(seq(0, 50, 1), 0, Duplicate, 110, 0)
	step(seq(0, 50, 2), 0, Accept, 0, batch.OutOfOrderSequenceNumber) // same first sequence, different last
	step(seq(1, 55, 1), 0, Accept, 0, batch.OutOfOrderSequenceNumber) // a new epoch begins with 0
	step(seq(1, 0, 1), 115, Accept, 0, 0)
	step(seq(0, 55, 1), 0, Accept, 0, batch.InvalidProducerEpoch)
	step(seq(0, 50, 1), 0, Accept, 0, batch.InvalidProducerEpoch) // even a former duplicate
	step(seq(1, 1, 1), 116, Accept, 0, 0)
}

func TestSequenceOfAnEndedTransactionIsNoDuplicate(t *testing.T) { checkReusedSequence(t) }

func checkReusedSequence(t testing.TB) {
	p := NewProducers()
	seq := func(first, count int32) Sequence {
		return Sequence{ProducerID: 9, First: first, LastDelta: count - 1, Transactional: true}
	}
	want := func(what string, s Sequence, verdict Verdict, code batch.Code) {
		t.Helper()
		if got, _, _, err := p.Check(s); got != verdict || codeOf(err) != code {
			t.Fatalf("%s: got verdict %d and %v, want %d and code %d", what, got, err, verdict, code)
		}
	}
	p.Update(seq(0, 2), 100, 0, 0)
	want("a retry in the open transaction", seq(0, 2), Duplicate, 0)
	p.End(9, 0, 0, 0)
	want("as many records after the marker", seq(0, 2), Accept, batch.UnknownProducerID)
	want("more records after the marker", seq(0, 3), Accept, batch.UnknownProducerID)
	want("the next sequence", seq(2, 1), Accept, 0)
	p.Update(seq(2, 1), 103, 0, 0)
	want("a retry in the next transaction", seq(2, 1), Duplicate, 0)
	want("the old sequence in the next transaction", seq(0, 2), Accept, batch.UnknownProducerID)
	p.End(9, 1, 0, 0)
	bumped := seq(0, 2)
	bumped.Epoch = 1
	want("the old sequence in a new epoch", bumped, Accept, 0)
}

func TestSequencesWrap(t *testing.T) {
	p := NewProducers()
	s := Sequence{ProducerID: 1, First: 1<<31 - 3, LastDelta: 4} // 2^31-3, -2, -1, 0, 1
	p.Update(s, 0, 0, 0)
	if v, _, _, err := p.Check(s); v != Duplicate || err != nil {
		t.Fatalf("Check = %v, %v, want Duplicate", v, err)
	}
	next := Sequence{ProducerID: 1, First: 2}
	if v, _, _, err := p.Check(next); v != Accept || err != nil {
		t.Fatalf("Check = %v, %v, want Accept", v, err)
	}
	p = NewProducers()
	p.Update(Sequence{ProducerID: 1, First: 1<<31 - 1}, 0, 0, 0)
	if _, _, _, err := p.Check(Sequence{ProducerID: 1, First: 0}); err != nil {
		t.Fatal(err)
	}
}

func TestProducersExpire(t *testing.T) {
	p := NewProducers()
	const day = ProducerExpiration
	p.Update(Sequence{ProducerID: 1}, 0, 0, 0)
	p.Update(Sequence{ProducerID: 2}, 1, 0, day/2)
	p.Expire(day-1, day)
	if p.Len() != 2 {
		t.Fatalf("got %d producers, want 2", p.Len())
	}
	p.Expire(day+600_000, day)
	if p.Len() != 1 || p.find(2) == nil {
		t.Fatalf("got %+v, want only producer 2", p.List())
	}
}

// TestProducersExpireAfterTheClockWentBack has the wall clock jump ahead by a year, and back.
func TestProducersExpireAfterTheClockWentBack(t *testing.T) {
	p := NewProducers()
	const day, year = ProducerExpiration, 365 * ProducerExpiration
	p.Expire(year, day)
	p.Update(Sequence{ProducerID: 1}, 0, 0, 0)
	p.Expire(0, day)
	p.Expire(2*day, day)
	if p.Len() != 0 {
		t.Fatalf("got %d producers after two idle days, want 0", p.Len())
	}
}

// TestForkSeesWhatIsApplied drives an applied table and the leader's fork over it, as a shard does: proposals go to the
// fork, some are undone, the others are applied later. The fork must answer like one table of all proposals.
func TestForkSeesWhatIsApplied(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		applied, truth := NewProducers(), NewProducers()
		fork := applied.Fork()
		var inFlight []func(*Producers) Undo
		base := int64(0)
		for range rapid.IntRange(1, 600).Draw(t, "steps") {
			what := rapid.IntRange(0, 9).Draw(t, "what")
			if what < 4 {
				for range min(len(inFlight), 3) {
					inFlight[0](applied)
					inFlight = inFlight[1:]
				}
				if err := applied.checkInvariants(); err != nil {
					t.Fatal(err)
				}
				continue
			}
			id, epoch := int64(rapid.IntRange(0, 400).Draw(t, "pid")), int16(rapid.IntRange(0, 1).Draw(t, "epoch"))
			if fork.OpenSince(id) != truth.OpenSince(id) {
				t.Fatalf("OpenSince(%d) = %d, want %d", id, fork.OpenSince(id), truth.OpenSince(id))
			}
			at := base
			change := func(p *Producers) Undo { return p.End(id, epoch, 1, 0) }
			if what > 4 {
				s := Sequence{ProducerID: id, Epoch: epoch, First: int32(rapid.IntRange(0, 3).Draw(t, "seq")),
					Transactional: rapid.Bool().Draw(t, "transactional")}
				v, b, _, err := fork.Check(s)
				v2, b2, _, err2 := truth.Check(s)
				if v != v2 || b != b2 || (err == nil) != (err2 == nil) {
					t.Fatalf("%+v: got %d %d %v, want %d %d %v", s, v, b, err, v2, b2, err2)
				}
				if err != nil || v == Duplicate {
					continue
				}
				change = func(p *Producers) Undo { return p.Update(s, at, 0, 0) }
			}
			u := change(fork)
			if rapid.IntRange(0, 9).Draw(t, "undo") == 0 {
				fork.Undo(u)
				continue
			}
			change(truth)
			inFlight = append(inFlight, change)
			base++
		}
	})
}

// A non-transactional batch is rejected during a transaction, and a marker with a new epoch resets the sequence.
func TestProducerRulesInTransactions(t *testing.T) {
	p := NewProducers()
	check := func(transactional bool, epoch int16, first int32, code batch.Code) {
		t.Helper()
		s := Sequence{ProducerID: 9, Epoch: epoch, First: first, Transactional: transactional}
		if _, _, _, err := p.Check(s); codeOf(err) != code {
			t.Fatalf("%+v: got %v, want code %v", s, err, code)
		} else if err == nil {
			p.Update(s, int64(first)+10, 0, 0)
		}
	}
	check(true, 0, 0, 0)
	check(false, 0, 1, batch.InvalidTxnState)
	check(true, 0, 1, 0)
	if since := p.OpenSince(9); since != 10 {
		t.Fatalf("OpenSince = %d, want 10", since)
	}
	p.Expire(2*ProducerExpiration, ProducerExpiration)
	p.End(9, 0, 1, 0)
	check(true, 0, 2, 0)
	p.End(9, 1, 1, 0)
	check(true, 0, 3, batch.InvalidProducerEpoch)
	check(false, 1, 3, batch.OutOfOrderSequenceNumber)
	check(false, 1, 0, 0)
	if since := p.OpenSince(9); since != -1 {
		t.Fatalf("OpenSince = %d, want -1", since)
	}
}

func TestProducersRoundTrip(t *testing.T) {
	p := NewProducers()
	for i := range int64(50) {
		for j := range int32(7) {
			p.Update(Sequence{ProducerID: i * i, Epoch: int16(i), First: j * 3, LastDelta: 2}, i*100+int64(j), i, i*7)
		}
	}
	b := p.Encode(nil)
	q, err := DecodeProducers(b)
	if err != nil || !reflect.DeepEqual(p.List(), q.List()) || !reflect.DeepEqual(b, q.Encode(nil)) {
		t.Fatalf("decoded %+v, %v, want %+v", q, err, p)
	}
	for n := range b {
		if _, err := DecodeProducers(b[:n]); err == nil {
			t.Fatalf("decoded a table truncated to %d bytes, want an error", n)
		}
	}
	if _, err := DecodeProducers(append([]byte{99}, b[1:]...)); err == nil {
		t.Fatal("decoded an unknown format version, want an error")
	}
}

func FuzzCheckpoint(f *testing.F) {
	c := Checkpoint{ID: ID{Index: 3}, LogStart: 5, End: 9, LastStable: 9, Held: []OffsetRange{{0, 9}},
		Epochs:    []EpochStart{{1, 0}, {4, 7}},
		Segments:  []SegmentInfo{{Base: 0, End: 6, Bytes: 700}, {Base: 6, End: 9, Bytes: 70}},
		Producers: NewProducers().Encode(nil)}
	f.Add(c.Encode(nil, level.Newest))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := DecodeCheckpoint(b)
		if err != nil {
			return
		}
		again, err := DecodeCheckpoint(c.Encode(nil, level.Newest))
		if err != nil || !reflect.DeepEqual(c, again) {
			t.Fatalf("decoded %+v, %v, want %+v", again, err, c)
		}
		_, _ = DecodeProducers(c.Producers)
	})
}

func TestMarkersOfNegativeIDsSurviveACheckpoint(t *testing.T) { checkNegativeIDs(t) }

func checkNegativeIDs(t testing.TB) {
	p := NewProducers()
	for _, id := range []int64{-1, -1 << 63, 5} {
		p.End(id, 0, 0, 1000)
	}
	q, err := DecodeProducers(p.Encode(nil))
	if err != nil {
		t.Fatalf("got %v, want the table that was encoded", err)
	}
	if got, want := q.List(), p.List(); !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, want %+v", got, want)
	}
}

package hosted

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
)

// admissionOf returns the appended state of a new term, with the given next offset and no producers.
func admissionOf(next int64) *admission {
	return &admission{term: 3, next: next, tail: partition.Tail{Base: next}, applied: partition.NewProducers()}
}

// state formats everything that affects the next admission, for comparison.
func (a *admission) state() string {
	return fmt.Sprintf("%d %+v %+v", a.next, a.tail, a.producerTable().List())
}

func batchOf(t *testing.T, p partitiontest.Producer, records int) *batch.Info {
	t.Helper()
	b, err := partitiontest.Batch(p, make([]string, records)...)
	if err != nil {
		t.Fatal(err)
	}
	return &b
}

// TestAdmission checks the verdicts and offsets for a sequence of valid, duplicate and invalid batches of one producer.
func TestAdmission(t *testing.T) {
	a := admissionOf(100)
	one := func(epoch int16, first int32) partitiontest.Producer {
		return partitiontest.Producer{ID: 5, Epoch: epoch, First: first}
	}
	for _, c := range []struct {
		name        string
		producer    partitiontest.Producer
		records     int
		unsequenced bool
		base        int64
		verdict     partition.Verdict
		code        batch.Code // 0 when it is no error
	}{
		{name: "the first batch may begin anywhere", producer: one(0, 7), records: 3, base: 100},
		{name: "the next one", producer: one(0, 10), records: 2, base: 103},
		{name: "the first one again", producer: one(0, 7), records: 3, base: 100, verdict: partition.Duplicate},
		{name: "the next one again", producer: one(0, 10), records: 2, base: 103, verdict: partition.Duplicate},
		{name: "a gap", producer: one(0, 13), records: 1, code: batch.OutOfOrderSequenceNumber},
		{name: "without a producer", records: 4, base: 105},
		{name: "what follows the second", producer: one(0, 12), records: 1, base: 109},
		{name: "a new epoch begins anew", producer: one(1, 0), records: 1, base: 110},
		{name: "the old epoch", producer: one(0, 13), records: 1, code: batch.InvalidProducerEpoch},
		{name: "a coordinator's sequence", producer: one(1, 0), records: 1, unsequenced: true, base: 111},
		{name: "an old coordinator", producer: one(0, 0), records: 1, unsequenced: true, code: batch.InvalidProducerEpoch},
	} {
		before, b := a.state(), batchOf(t, c.producer, c.records)
		verdict, base, _, err := a.check(b, &Transaction{Unsequenced: c.unsequenced})
		if after := a.state(); after != before {
			t.Errorf("%s: the check changed\n%s\nto\n%s", c.name, before, after)
		}
		var refused *batch.Error
		if c.code != 0 {
			if !errors.As(err, &refused) || refused.Code != c.code {
				t.Errorf("%s: got error %v, want code %d", c.name, err, c.code)
			}
			continue
		}
		if err == nil && verdict == partition.Accept {
			base = a.admit(b, nil, partition.RollConfig{}, 1000).next
		}
		if err != nil || verdict != c.verdict || base != c.base {
			t.Errorf("%s: got verdict %v, offset %d, error %v; want %v, %d, nil",
				c.name, verdict, base, err, c.verdict, c.base)
		}
	}
}

// TestAdmissionRolls checks that a segment rolls when the next batch would exceed its size limit.
func TestAdmissionRolls(t *testing.T) {
	a, b := admissionOf(0), batchOf(t, partitiontest.Producer{}, 1)
	c := partition.RollConfig{SegmentBytes: int64(3 * len(b.Bytes))}
	for i := range 10 {
		if d := a.admit(b, nil, c, 0); d.roll != (i > 0 && i%3 == 0) {
			t.Errorf("batch %d: got roll = %v, want %v", i, d.roll, !d.roll)
		}
	}
}

// TestAdmissionUndo admits random batches and markers, undoes them, and expects the original state.
func TestAdmissionUndo(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		a := admissionOf(r.Int64N(1000))
		next := map[int64]int32{}
		c := partition.RollConfig{SegmentBytes: 1000, SegmentMs: 50}
		some := func() (done []admissionDecision) {
			for range r.IntN(12) {
				p := partitiontest.Producer{ID: r.Int64N(4)}
				p.First = next[p.ID]
				b := batchOf(t, p, 1+r.IntN(3))
				if p.ID != 0 && r.IntN(6) == 0 {
					b.ProducerEpoch = int16(r.IntN(2))
					done = append(done, a.admit(b, &Marker{CoordinatorEpoch: 1}, c, r.Int64N(200)))
					continue
				}
				if verdict, _, _, err := a.check(b, nil); err != nil || verdict != partition.Accept {
					continue
				}
				done = append(done, a.admit(b, nil, c, r.Int64N(200)))
				if r.IntN(8) > 0 { // otherwise the sequence is reused, as in a retry
					next[p.ID] += b.LastOffsetDelta + 1
				}
			}
			return done
		}
		some()
		before := a.state()
		done := some()
		for i := len(done) - 1; i >= 0; i-- {
			a.undo(&done[i])
		}
		if after := a.state(); after != before {
			t.Fatalf("seed %d: after undoing %d batches, want state\n%s\ngot\n%s", seed, len(done), before, after)
		}
	}
}

package partition

import (
	"math"
	"slices"
	"testing"
)

// expireAndRemember discards the producers that have been idle since cutoff.
func expireAndRemember(p *Producers, cutoff int64, limit int) bool {
	before := p.Image()
	p.Evict(cutoff)
	return p.RememberDiscarded(before, limit)
}

func TestExpiredProducersKeepTheirNextSequence(t *testing.T) {
	p := NewProducers()
	p.Update(Sequence{ProducerID: 1, Epoch: 3, First: 10, LastDelta: 4}, 0, 0, 1)
	p.Update(Sequence{ProducerID: 2, First: math.MaxInt32}, 5, 0, 1)
	p.Update(Sequence{ProducerID: 3, Transactional: true}, 6, 0, 1) // stays, with its open transaction
	p.End(4, 1, 0, 1)                                               // has no batch
	p.Update(Sequence{ProducerID: 5}, 7, 0, 2)
	expireAndRemember(p, 1, 3)
	want := []expiredProducer{{1, 15, 3}, {2, 0, 0}}
	if !slices.Equal(p.expired, want) {
		t.Fatalf("got %v, want %v", p.expired, want)
	}
	if !p.ExpiredAt(1, 3, 15) || p.ExpiredAt(1, 3, 16) || p.ExpiredAt(1, 4, 15) {
		t.Error("got a match of another sequence or epoch, or none; want only sequence 15 of epoch 3")
	}
	if expireAndRemember(p, 1, 3) {
		t.Error("got a change by an expiry without effect, want none")
	}

	image := p.Image()
	p.Update(Sequence{ProducerID: 1, Epoch: 3, First: 15}, 8, 0, 2)
	p.Update(Sequence{ProducerID: 6}, 9, 0, 2)
	expireAndRemember(p, 2, 3)
	if want := []expiredProducer{{1, 16, 3}, {5, 1, 0}, {6, 1, 0}}; !slices.Equal(p.expired, want) {
		t.Errorf("after a second expiry: got %v, want %v", p.expired, want)
	}
	if !slices.Equal(image.expired, want) {
		t.Errorf("got %v in an earlier image, want %v", image.expired, want)
	}
}

func TestExpiredProducersAreBounded(t *testing.T) {
	p := NewProducers()
	for id := range int64(1000) {
		p.Update(Sequence{ProducerID: id}, id, 0, id)
	}
	for _, step := range []struct {
		cutoff      int64
		limit       int
		first, last int64
	}{
		{59, 100, 0, 59},
		{119, 100, 20, 119},
		{119, 10, 110, 119},  // a lower limit applies without an expiry
		{999, 100, 120, 219}, // of a flood, the oldest ids
	} {
		expireAndRemember(p, step.cutoff, step.limit)
		got := p.expired
		if int64(len(got)) != step.last-step.first+1 || got[0].id != step.first || got[len(got)-1].id != step.last {
			t.Errorf("%+v: got %v, want the ids from first to last", step, got)
		}
	}
}

// TestOnlyExpiredProducersNeedTheNewFormat also truncates, which rebuilds the table.
func TestOnlyExpiredProducersNeedTheNewFormat(t *testing.T) {
	p := NewProducers()
	p.Update(Sequence{ProducerID: 1}, 0, 0, 1)
	p.Evict(1)
	if got, want := p.Encode(nil), []byte{0, 0, 0}; !slices.Equal(got, want) {
		t.Errorf("without a list: got %v, want %v", got, want)
	}
	p.Update(Sequence{ProducerID: 2, Epoch: 1, First: 3}, 1, 0, 1)
	expireAndRemember(p, 1, 10)
	m := Manifest{End: 2, Producers: p.Encode(nil)}
	err := m.Truncate(Truncation{End: 2})
	if want := []byte{1, 0, 1, 4, 2, 8, 0}; err != nil || !slices.Equal(m.Producers, want) {
		t.Errorf("with a list: got %v, %v, want %v", m.Producers, err, want)
	}
}

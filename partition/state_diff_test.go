package partition

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"
)

// TestStateDiffReproducesProducers lets the destination see some of the writes, as it does in the tail of a move.
func TestStateDiffReproducesProducers(t *testing.T) {
	const chunkBytes = 2000
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 0))
		source, copied := NewProducers(), &Log{producers: NewProducers(), shared: &Shared{}}
		copied.producers.Update(Sequence{ProducerID: 1 << 40}, 0, 0, 0) // left by an earlier mover
		copied.producers.expired = []expiredProducer{{id: 1 << 41}}
		var previous *StateImage
		for round := range 20 {
			for range []int{0, 1, 5, 600}[r.IntN(4)] {
				s := Sequence{ProducerID: r.Int64N(3000), Transactional: r.IntN(50) == 0}
				copied.end++
				source.Update(s, copied.end, 0, copied.end)
				if r.IntN(2) == 0 {
					copied.producers.Update(s, copied.end, 0, 0)
				}
			}
			copied.open = copied.producers.openTransactions()
			switch r.IntN(10) {
			case 0:
				source = NewProducers()
			case 1, 2:
				expireAndRemember(source, copied.end-r.Int64N(3)*300, 100)
			}
			current := &StateImage{Producers: source.Image()}
			diff := DiffState(previous, current, chunkBytes)
			for i := range diff.Chunks() {
				chunk := diff.Chunk(i, copied.end)
				_, applied, err := copied.ApplyState(chunk, nil)
				err = errors.Join(err, copied.producers.checkInvariants(), copied.checkTransactions())
				if !applied || err != nil || len(chunk) > 2*chunkBytes {
					t.Fatalf("seed %d: got %v, %v for %d bytes, want a small chunk applied", seed, applied, err, len(chunk))
				}
			}
			if !bytes.Equal(copied.producers.Encode(nil), source.Encode(nil)) {
				t.Fatalf("seed %d, round %d: got %v, want %v", seed, round, copied.producers.List(), source.List())
			}
			previous = current
		}
	}
}

func TestStateDiffFollowsTheChange(t *testing.T) {
	table := NewProducers()
	for id := range int64(20_000) {
		table.Update(Sequence{ProducerID: id}, id, 0, 0)
	}
	previous := &StateImage{Producers: table.Image()}
	table.Update(Sequence{ProducerID: 777, First: 1}, 20_000, 0, 0)
	diff := DiffState(previous, &StateImage{Producers: table.Image()}, 1000)
	if size := len(diff.Chunk(0, 5)); diff.Chunks() != 1 || size > 200 {
		t.Errorf("got %d chunks, the first of %d bytes; want one of at most 200", diff.Chunks(), size)
	}
	if _, applied, err := (&Log{end: 6}).ApplyState(diff.Chunk(0, 5), nil); applied || err != nil {
		t.Errorf("at a later log end: got %v, %v; want the chunk ignored", applied, err)
	}
}

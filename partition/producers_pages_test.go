package partition

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// TestPagesBehaveLikeAMap compares a table with a fork of an empty one, which never packs. Images must stay as they
// were.
func TestPagesBehaveLikeAMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p, model := NewProducers(), NewProducers().Fork()
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		ids, rare := rapid.Int64Range(1, 1000).Draw(t, "ids"), rapid.IntRange(10, 1000).Draw(t, "rare")
		image, encoded := p.Image(), p.Encode(nil)
		for wall := range int64(1500) {
			id := random.Int64N(ids) << 40
			s := Sequence{ProducerID: id, First: int32(wall), Transactional: random.IntN(10) == 0}
			switch random.IntN(rare) {
			case 0:
				cutoff, before := wall-random.Int64N(500), len(model.recent)
				maps.DeleteFunc(model.recent, func(_ int64, e *producer) bool {
					return e.wall <= cutoff && e.transactionStart < 0
				})
				if got, want := p.Evict(cutoff), before-len(model.recent); got != want {
					t.Fatalf("%d producers were evicted, want %d", got, want)
				}
			case 1:
				if !bytes.Equal(image.Encode(nil), encoded) {
					t.Fatal("an image has changed with its table")
				}
				image, encoded = p.Image(), p.Encode(nil)
			case 2:
				p.Undo(p.Update(s, wall, wall, wall))
			case 3:
				p.End(id, 0, 1, wall)
				model.End(id, 0, 1, wall)
			default:
				p.Update(s, wall, wall, wall)
				model.Update(s, wall, wall, wall)
			}
			if err := p.checkInvariants(); err != nil {
				t.Fatal(err)
			}
			if got, want := p.Of(id), model.Of(id); got != want || p.Len() != model.Len() {
				t.Fatalf("got %+v of %d producers, want %+v of %d", got, p.Len(), want, model.Len())
			}
		}
		again, err := DecodeProducers(p.Encode(nil))
		if want := model.List(); err != nil || !slices.Equal(p.List(), want) || !slices.Equal(again.List(), want) {
			t.Fatalf("got %v, error %v, want %v", p.List(), err, want)
		}
	})
}

func TestEvictionTakesTheOldestWithoutATransaction(t *testing.T) {
	tables := []*Producers{NewProducers(), NewProducers()}
	for i := range int64(100) {
		tables[i%2].Update(Sequence{ProducerID: 1000 - i, Transactional: i == 0}, i, 0, i)
	}
	images := []ProducersImage{tables[0].Image(), tables[1].Image()}
	if _, ok := EvictionCutoff(images, 100); ok {
		t.Error("got a cutoff for tables within their limit, want none")
	}
	cutoff, _ := EvictionCutoff(images, 30)
	if n := tables[0].Evict(cutoff) + tables[1].Evict(cutoff); cutoff != 70 || n != 70 {
		t.Errorf("got cutoff %d and %d evictions, want 70 and 70", cutoff, n)
	}
	if got := tables[0].OpenSince(1000); got != 0 {
		t.Errorf("the oldest producer's transaction is open since %d, want 0", got)
	}
}

func TestAProducerTakesLittleMemory(t *testing.T) {
	const n, now = 100_000, 1_800_000_000_000
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before, p, random := heap(), NewProducers(), rand.New(rand.NewPCG(1, 2))
	for i := range int64(n) {
		p.Update(Sequence{ProducerID: random.Int64()}, i, now+i, now+i)
	}
	if got := (heap() - before) / n; got > 50 || p.Len() != n {
		t.Errorf("got %d bytes for each of %d producers, want at most 50", got, p.Len())
	}
}

func TestActiveProducersStayDecoded(t *testing.T) {
	const n = 1000
	p, wall := NewProducers(), int64(0)
	round := func() {
		wall++
		for id := range int64(n) {
			p.Update(Sequence{ProducerID: id, First: int32(wall)}, wall, wall, wall)
		}
	}
	round()
	round()
	p.Image()
	if got := len(p.recent); got != n {
		t.Errorf("got %d decoded producers after a checkpoint, want %d", got, n)
	}
	if got := testing.AllocsPerRun(5, round); got != 0 {
		t.Errorf("got %v allocations for %d batches, want none", got, n)
	}
	p.Image()
	p.Image()
	if got := len(p.recent); got != 0 {
		t.Errorf("got %d decoded producers after two checkpoints without a write between them, want none", got)
	}
}

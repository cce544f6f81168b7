package partition

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"millrace/internal/base/level"
	"millrace/partition/remote"
)

// storedChain is a chain with its records.
type storedChain struct {
	chain CheckpointChain
	head  []byte
	parts map[int][]byte
}

// save stores a checkpoint, and returns the bytes that it has written.
func (s *storedChain) save(c Checkpoint, producers *Producers, at level.Level, wholeBytes int) int {
	u := s.chain.Next(ImageOf(c, producers.Image()), at, wholeBytes)
	s.head = u.Head
	written := len(u.Head)
	for i, part := range u.Parts {
		s.parts[u.First+i] = part
		if part == nil {
			delete(s.parts, u.First+i)
		}
		written += len(part)
	}
	return written
}

func (s *storedChain) load() (Checkpoint, *CheckpointChain, error) {
	return DecodeChain(s.head, func(n int) []byte { return s.parts[n] })
}

// agingLog is the state of a log, without files.
type agingLog struct {
	Checkpoint
	table *Producers
}

func newAgingLog(items int) *agingLog {
	l := &agingLog{Checkpoint{Generations: 1}, NewProducers()}
	for i := range items {
		l.grow(int64(i))
	}
	return l
}

// grow adds an element to each list, and a batch of a producer.
func (l *agingLog) grow(producer int64) {
	base := l.End
	l.End += 10
	l.Segments = append(l.Segments, SegmentInfo{Base: base, End: l.End, Bytes: 100})
	l.Aborted = append(l.Aborted, AbortedTransaction{ProducerID: producer, First: base, Marker: base + 1})
	l.Epochs = append(l.Epochs, EpochStart{int32(base), base})
	e := remote.Extent{Start: base, End: l.End, Parts: 1, Bytes: 100, IndexBytes: 10}
	l.Remote = remote.NewList(append(l.Remote.All(), e), producer%2 == 0)
	l.table.Update(Sequence{ProducerID: producer}, base, base, base)
}

// trim removes the first element of each list.
func (l *agingLog) trim() {
	l.Segments, l.Aborted, l.Epochs = l.Segments[1:], l.Aborted[1:], l.Epochs[1:]
	l.Remote = remote.NewList(l.Remote.All()[1:], false)
}

func (l *agingLog) change(random *rand.Rand) {
	switch random.IntN(8) {
	case 0, 1:
		l.grow(random.Int64N(300))
		l.trim()
	case 2:
		before := l.table.Image()
		l.table.Expire(l.End, random.Int64N(2000))
		if random.IntN(4) > 0 {
			l.table.RememberDiscarded(before, 1+random.IntN(60))
		}
	case 3:
		l.Segments = slices.Clone(l.Segments)
		s := &l.Segments[random.IntN(len(l.Segments))]
		s.pieces = s.pieces.with(pieceStart{s.Bytes, random.Uint32()}, 1)
		s.Bytes++
	case 4:
		l.Foreign = slices.DeleteFunc(slices.Clone(l.Aborted), func(AbortedTransaction) bool { return random.IntN(9) > 0 })
	default:
		l.grow(random.Int64N(300) - 5)
	}
}

func TestChainRestoresEveryCheckpoint(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		l, s := newAgingLog(1+random.IntN(100)), storedChain{parts: map[int][]byte{}}
		for step := range 40 {
			for range random.IntN(5) {
				l.change(random)
			}
			want := l.Checkpoint
			if random.IntN(20) == 0 { // as after a snapshot
				want = drawCheckpoint(t)
			}
			s.save(want, l.table, level.Eleven, 16<<random.IntN(8))
			want.Producers = l.table.Encode(nil)
			got, chain, err := s.load()
			if err != nil || !bytes.Equal(got.Encode(nil, level.Eleven), want.Encode(nil, level.Eleven)) {
				t.Fatalf("step %d: got %+v, %v, want %+v", step, got, err, want)
			}
			if len(s.parts) != chain.Parts() {
				t.Fatalf("step %d: got %d stored parts, want %d", step, len(s.parts), chain.Parts())
			}
			if random.IntN(5) == 0 { // a restart
				l.table, _ = DecodeProducers(got.Producers)
				chain.Resume(&Log{producers: l.table})
				s.chain = *chain
			}
		}
	})
}

func TestChainStoresOnlyTheChangesOfExpiredProducers(t *testing.T) {
	const limit = 2000
	l, s := newAgingLog(1), storedChain{parts: map[int][]byte{}}
	for id := range int64(2 * limit) {
		l.table.Update(Sequence{ProducerID: id}, 0, 0, id)
	}
	expireAndRemember(l.table, limit, limit)
	s.save(l.Checkpoint, l.table, level.Thirteen, 2<<10)
	for cutoff := range int64(10) {
		expireAndRemember(l.table, limit+cutoff, limit)
		if got := s.save(l.Checkpoint, l.table, level.Thirteen, 2<<10); got > 1<<10 {
			t.Errorf("got a checkpoint of %d bytes for one expiry, want at most 1 KiB", got)
		}
	}
}

func TestChainCostsFollowTheChanges(t *testing.T) {
	for _, items := range []int{200, 2000} {
		l, s := newAgingLog(items), storedChain{parts: map[int][]byte{}}
		whole, written := s.save(l.Checkpoint, l.table, level.Eleven, 2<<10), 0
		for i := range items {
			l.grow(int64(i * 7 % items))
			l.trim()
			written += s.save(l.Checkpoint, l.table, level.Eleven, 2<<10)
		}
		if got := written / items; got > 1<<10 {
			t.Errorf("%d items: got %d bytes for each checkpoint, want at most 1 KiB", items, got)
		}
		if got := s.chain.stored; got > 2*int64(whole) {
			t.Errorf("%d items: got %d stored bytes, want at most twice the first %d", items, got, whole)
		}
	}
}

func TestChainRejectsMissingAndTruncatedParts(t *testing.T) {
	l, s := newAgingLog(100), storedChain{parts: map[int][]byte{}}
	s.save(l.Checkpoint, l.table, level.Eleven, 16)
	for _, part := range [][]byte{s.parts[1][1:], bytes.Repeat([]byte{0xff}, len(s.parts[1])), nil} {
		s.parts[1] = part
		if _, _, err := s.load(); !errors.Is(err, ErrCorrupt) {
			t.Errorf("with a part of %d bytes: got %v, want %v", len(part), err, ErrCorrupt)
		}
	}
}

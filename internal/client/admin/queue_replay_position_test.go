package admin

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func letterAt(offset int64, topic string) *deadLetter {
	return &deadLetter{record: &kgo.Record{Offset: offset}, queue: queueID{"g", TopicPartition{topic, 0}}}
}

// Runs give random states to the letters of one group, among those of others, and stop anywhere.
func TestStoredPositionsKeepTheStateOfEachLetter(t *testing.T) {
	const end = 60
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		var letters []*deadLetter
		for offset := range int64(end) {
			if topic := random.IntN(3); topic > 0 {
				letters = append(letters, letterAt(offset, fmt.Sprint("t", topic)))
			}
		}
		want, offset, metadata := map[int64]letterState{}, int64(0), ""
		for range 6 {
			p, stop, state := parsePosition(offset, metadata, 0), random.Int64N(2*end), letterSettled
			from := p.firstUnsettled() * random.Int64N(2)
			for _, l := range letters {
				if random.IntN(3) == 0 {
					state = letterState(random.IntN(4))
				}
				if at := l.record.Offset; at >= from && at < stop {
					p.mark(l, state)
					want[at] = state
				}
			}
			if stop >= end {
				p.finish(end)
			}
			offset, metadata = p.commit()
			p = parsePosition(offset, metadata, 0)
			for _, l := range letters {
				at := l.record.Offset
				skipped := at < offset && (want[at] == letterWaiting || want[at] == letterOrphaned)
				if got := p.state(l); got != want[at] || skipped {
					t.Fatalf("seed %d: at %d with %q, got state %d of letter %d, want %d",
						seed, offset, metadata, got, at, want[at])
				}
			}
		}
	}
}

func TestScatteredUncopiedLettersFitTheMetadata(t *testing.T) {
	p := parsePosition(0, "", 0)
	for offset := range int64(5000) {
		p.mark(letterAt(offset, "t"), []letterState{letterUncopied, letterSettled}[offset%2])
	}
	offset, metadata := p.commit()
	if offset != 5000 || metadata != "uncopied 0 4999" {
		t.Errorf("got %d with %.100q, want 5000 with one range that is not exact", offset, metadata)
	}
}

func TestLettersOfOtherGroupsDoNotLengthenThePosition(t *testing.T) {
	p := parsePosition(0, "", 0)
	for offset := int64(1); offset < 5000; offset += 2 {
		p.mark(letterAt(offset, "t"), letterWaiting)
	}
	p.finish(6000)
	want := "waiting 1 5000;next 6000;last 4999 " + letterAt(4999, "t").mark().checksum
	if offset, metadata := p.commit(); offset != 1 || metadata != want {
		t.Errorf("got %d with %.100q, want 1 with %q", offset, metadata, want)
	}
}

package hosted

import (
	"fmt"
	"testing"

	"millrace/node/shard/internal/entry"
	"millrace/partition/batch"
)

func TestArrangeRuns(t *testing.T) {
	if err := arrangeBacklogs(); err != nil {
		t.Error(err)
	}
}

// In these backlogs a lower-case letter is a batch of partition 0, an upper-case one of partition 1, and ! is a marker.
func arrangeBacklogs() error {
	for _, c := range []struct{ backlog, want string }{
		{"AaBb", "abAB"},
		{"Aa!Bb", "aA!bB"},
		{"aABbCD", "abABCD"},
		{"aABCD!b", "aABCD!b"},
	} {
		a := Admitter{o: &Options{LargeBatch: 4}, inflight: &InflightBytes{limit: 100}}
		for _, letter := range []byte(c.backlog) {
			q := &Request{kind: entry.KindBatch, batch: batch.Info{Bytes: []byte{letter}}}
			if letter == '!' {
				q.marker = &Marker{}
			} else if letter < 'a' {
				q.partition.Index = 1
			}
			a.backlog = append(a.backlog, q)
		}
		a.SortRuns()
		var order []byte
		for _, q := range a.backlog {
			order = append(order, q.batch.Bytes...)
		}
		if string(order) != c.want {
			return fmt.Errorf("backlog %s: got %s, want %s", c.backlog, order, c.want)
		}
	}
	return nil
}

// TestShortRunsWaitForNoRound has ten bytes in flight, which is enough for the runs of ten partitions.
func TestShortRunsWaitForNoRound(t *testing.T) {
	for _, c := range []struct {
		beforeCheckpoint, since int
		want                    bool
	}{{0, 10, true}, {10, 0, true}, {10, 10, true}, {0, 11, false}, {11, 0, false}, {11, 1, false}} {
		a := Admitter{
			o: &Options{LargeBatch: saturatedDivisor}, inflight: &InflightBytes{bytes: 9},
			backlog: []*Request{{kind: entry.KindBatch, batch: batch.Info{Bytes: []byte{0}}}},
			partitions: &Partitions{
				lastCaptured: make([]*hostedPartition, c.beforeCheckpoint), changed: make([]*hostedPartition, c.since),
			},
		}
		if got := a.RunsCanGrow(); got != c.want {
			t.Errorf("%d partitions written before a checkpoint and %d since: got a wait: %t, want %t",
				c.beforeCheckpoint, c.since, got, c.want)
		}
	}
}

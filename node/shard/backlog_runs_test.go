package shard

import (
	"fmt"
	"testing"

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
		a := admitter{o: &Options{LargeBatch: 4}, inflight: &inflightBytes{limit: 100}}
		for _, letter := range []byte(c.backlog) {
			q := &request{kind: kindBatch, batch: batch.Info{Bytes: []byte{letter}}}
			if letter == '!' {
				q.marker = &Marker{}
			} else if letter < 'a' {
				q.partition.Index = 1
			}
			a.backlog = append(a.backlog, q)
		}
		a.sortRuns()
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

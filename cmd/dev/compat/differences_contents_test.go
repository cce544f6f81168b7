//go:build linux

package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestSenderComparesContents(t *testing.T) {
	s := &sender{id: "a", outcomes: []sendOutcome{acknowledged, acknowledged, undecided, discarded}}
	// A slash starts the next partition.
	for log, want := range map[string]discrepancies{
		"a:0: a:1:":        {},
		"a:1: a:2: / a:0:": {},
		"a:0: b:1:":        {lost: 1},
		"a:0: a:1: / a:0:": {repeated: 1},
		"a:1: a:0:":        {reordered: 1},
		"a:0: a:1: a:3:":   {aborted: 1},
	} {
		var records []*kgo.Record
		for partition, values := range strings.Split(log, "/") {
			for value := range strings.FieldsSeq(values) {
				records = append(records, &kgo.Record{Partition: int32(partition), Value: []byte(value)})
			}
		}
		if got := s.compare(records); got != want {
			t.Errorf("%s: got %+v, want %+v", log, got, want)
		}
		if err := s.verdict(records); (err == nil) != (want == discrepancies{}) {
			t.Errorf("%s: got the verdict %v, want one for %+v", log, err, want)
		}
	}
}

package tables

import (
	"slices"
	"testing"

	"millrace/partition/batch"
)

func TestOnlyTheLatestValueOfAKeyIsMissing(t *testing.T) {
	window := []expectedRow{{offset: 0}, {offset: 1}, {offset: 2}, {offset: 3}, {offset: 4}, {offset: 5, seen: true}}
	f, value := newCompactionFilter(window), []byte("v")
	for _, r := range []batch.Record{
		{Offset: 0, Key: []byte("a"), Value: value},
		{Offset: 1, Key: []byte("a"), Value: value},
		{Offset: 2, Key: []byte("deleted")},
		{Offset: 4, Key: []byte("b"), Value: value},
		{Offset: 5, Key: []byte("c"), Value: value},
		{Offset: 9, Key: []byte("b"), Value: value},
	} {
		if !f.visit(&r) {
			break
		}
	}
	if got := slices.DeleteFunc(window, func(r expectedRow) bool { return r.seen }); len(got) != 1 || got[0].offset != 1 {
		t.Errorf("got the missing records %v, want only offset 1", got)
	}
}

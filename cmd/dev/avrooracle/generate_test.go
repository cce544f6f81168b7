package main

import (
	"reflect"
	"testing"
)

func TestPairsDependOnlyOnTheSeed(t *testing.T) {
	for i := range uint64(200) {
		if first, second := generatePair(1, i), generatePair(1, i); !reflect.DeepEqual(first, second) {
			t.Fatalf("pair %d: got %+v, then %+v", i, first, second)
		}
	}
}

func TestEveryDisagreementIsADifference(t *testing.T) {
	accepted := parseResult{Canonical: `"int"`}
	ours := verdict{Old: accepted, New: accepted}
	if got := difference(pair{}, ours, ours); got != "" {
		t.Errorf("equal verdicts: got the difference %q, want none", got)
	}
	for _, java := range []verdict{
		{Old: parseResult{Refusal: "no"}, New: accepted},
		{Old: accepted, New: parseResult{Canonical: `"long"`}},
		{Old: accepted, New: accepted, Backward: "TYPE_MISMATCH"},
		{Old: accepted, New: accepted, Forward: "TYPE_MISMATCH"},
	} {
		if difference(pair{}, ours, java) == "" {
			t.Errorf("got no difference between %+v and %+v, want one", ours, java)
		}
	}
}

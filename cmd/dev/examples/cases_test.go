package main

import (
	"slices"
	"testing"

	"millrace/internal/testkit/verdict"
)

func TestSampleHasEachServiceAndBug(t *testing.T) {
	for base := range uint64(10) {
		cases, count := sample(base), map[string]int{}
		for _, c := range cases {
			count[c.bug]++
			count[c.service.language]++
		}
		if len(count) != 7 || count[noBug] != 3 || !slices.Equal(cases, sample(base)) {
			t.Errorf("base seed %d: got %v, want three correct services and three different bugs, the same each time", base, cases)
		}
	}
	if got := len(campaign(1, 20, 3)); got != 87 {
		t.Errorf("got %d cases for 20 and 3 seeds, want 87", got)
	}
}

func TestJudge(t *testing.T) {
	correct, buggy := services[0].correct(1), services[0].withBug(0, 1)
	lost := finding{Check: verdict.CheckLoss, Fails: true, Fix: "(" + buggy.setting + ")"}
	for name, test := range map[string]struct {
		c    testCase
		r    report
		want bool
	}{
		"slow pass":     {correct, report{Passed: true, Findings: []finding{{Check: verdict.CheckStall}}}, true},
		"false warning": {correct, report{Passed: true, Findings: []finding{{Check: verdict.CheckDuplicates}}}, false},
		"false alarm":   {correct, report{Passed: false, Findings: []finding{lost}}, false},
		"found":         {buggy, report{Passed: false, Findings: []finding{lost}}, true},
		"missed":        {buggy, report{Passed: true}, false},
		"wrong setting": {buggy, report{Passed: false, Findings: []finding{{Check: verdict.CheckLoss, Fails: true, Fix: "acks"}}}, false},
		"also a crash":  {buggy, report{Passed: false, Findings: []finding{lost, {Check: verdict.CheckProgram, Fails: true}}}, false},
	} {
		if err := test.c.judge(test.r); (err == nil) != test.want {
			t.Errorf("%s: got the error %v, want accepted %t", name, err, test.want)
		}
	}
}

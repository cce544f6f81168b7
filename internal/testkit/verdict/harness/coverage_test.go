package harness

import (
	"slices"
	"testing"

	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
)

func TestAnExitCountsOnlyAfterEveryErrorOfItsClass(t *testing.T) {
	s := step{kind: reject, on: request{produce, "out"}}
	for _, test := range []struct {
		outcomes []verdict.Outcome
		want     int
	}{
		{[]verdict.Outcome{verdict.Continued}, 1},
		{[]verdict.Outcome{verdict.NoProgress}, 0},
		{[]verdict.Outcome{verdict.ExitedAndResumed}, 0},
		{[]verdict.Outcome{verdict.ExitedAndResumed, ""}, 0},
		{[]verdict.Outcome{verdict.ExitedAndResumed, verdict.NoProgress}, 0},
		{[]verdict.Outcome{verdict.ExitedAndResumed, verdict.ExitedAndResumed}, 2},
	} {
		var e evidence
		for i, outcome := range test.outcomes {
			s.code = s.errorCodes()[i]
			e = e.with(s, outcome)
		}
		if got := e.times(); got != test.want {
			t.Errorf("after %q: got %d times, want %d", test.outcomes, got, test.want)
		}
	}
}

func TestEveryErrorIsOneThatItsAPIReturns(t *testing.T) {
	var c cycle
	for _, q := range []request{{produce, "out"}, {api: addPartitions}, {api: addOffsets}, {api: offsetCommit}, {api: acknowledge}, {api: endTxn}} {
		c = append(c, recurrence{request: q, interval: frequentInterval, measured: true})
	}
	o := &Options{Nodes: 3, Expect: verdict.Expectation{From: "in", To: "out"}}
	steps := plan(o, 0, status{consuming: true, heartbeat: classicHeartbeat}, c)
	for _, heartbeat := range []string{shareHeartbeat, "ConsumerGroupHeartbeat", "StreamsGroupHeartbeat"} {
		steps = append(steps, plan(o, 1, status{heartbeat: heartbeat}, append(c, recurrence{api: txnOffsetCommit}))...)
	}
	for _, s := range steps {
		for _, code := range s.errorCodes() {
			known, _ := faultrule.Errors(s.on.api)
			if code != "" && !slices.Contains(known, code) {
				t.Errorf("%s: got %s, want one of %v", s.name(), code, known)
			}
		}
	}
}

func TestReplayRequiresItsFaultsAndNoOthers(t *testing.T) {
	r := newRun(Options{Nodes: 1, Rounds: 1, Restart: true, Repeat: 3, Faults: []string{"kill-busy", "terminate-busy", "reject:typo"}})
	r.evidence["kill-busy"], r.evidence["terminate-busy"] = evidence{survived: 3}, evidence{survived: 2}
	r.noteCoverage()
	var missed []string
	for _, target := range r.history.Coverage {
		if target.Required && !target.Reached {
			missed = append(missed, target.Name)
		}
	}
	if want := []string{"terminate-busy", "reject:typo"}; !slices.Equal(missed, want) {
		t.Errorf("got missed %q, want %q", missed, want)
	}
	if left := r.remaining(0, nil); len(left) != 1 || left[0].kind != terminateBusy {
		t.Errorf("got remaining steps %v, want terminate-busy", left)
	}
}

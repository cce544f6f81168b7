//go:build unix

package main

import (
	"io"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"millrace/internal/testkit/verdict"
	"millrace/internal/testkit/verdict/harness"
)

// TestMain lets the test binary stand in for the service.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "--bug" {
		main()
		return
	}
	m.Run()
}

// TestChaos runs what `millrace chaos` runs. The runs mostly wait, so they overlap whatever -parallel is. They have
// only the faults that expose the bugs, which is not enough for a pass; `make examples` has all.
func TestChaos(t *testing.T) {
	var runs sync.WaitGroup
	for bug, want := range map[string]verdict.Check{"none": "", "commit-before-processing": verdict.CheckLoss,
		"no-idempotence": verdict.CheckDuplicates, "aborted-side-effects": verdict.CheckSideEffects} {
		runs.Go(func() {
			report, err := harness.Run(t.Context(), harness.Options{
				Command: []string{os.Args[0], "--bug", bug}, Seed: 1, Nodes: 1, Rounds: 1, Restart: true, Feed: true,
				Expect: verdict.Expectation{Guarantee: verdict.ExactlyOnce, From: "orders", To: "invoices"},
				Faults: []string{"lose-produce-response:invoices", "kill-before-output:invoices", "kill-before-commit:EndTxn", "reject:TxnOffsetCommit"},
				Topics: []string{"notifications"}, Partitions: 2, Patience: time.Minute, Output: io.Discard, Say: func(verdict.Time, string) {},
			})
			switch {
			case err != nil:
				t.Errorf("bug %s: %v", bug, err)
			case want == "" && (!report.Inconclusive || len(report.Faults) < 4):
				t.Errorf("without a bug: got %+v, want four faults and no failure; output:\n%s", report.Findings, report.Output)
			case want != "" && !slices.ContainsFunc(report.Findings, func(f verdict.Finding) bool { return f.Fails && f.Check == want }):
				t.Errorf("bug %s: got %+v, want a failure of %s; output:\n%s", bug, report.Findings, want, report.Output)
			}
		})
	}
	runs.Go(func() { replay(t) })
	runs.Wait()
}

// replay checks that a replay of a correct service passes, and has met each error of its fault.
func replay(t *testing.T) {
	report, err := harness.Run(t.Context(), harness.Options{
		Command: []string{os.Args[0], "--bug", "none"}, Seed: 1, Nodes: 1, Rounds: 1, Restart: true, Feed: true,
		Expect: verdict.Expectation{Guarantee: verdict.ExactlyOnce, From: "orders", To: "invoices"}, Faults: []string{"reject:invoices"}, Repeat: 3,
		Topics: []string{"notifications"}, Partitions: 2, Patience: time.Minute, Output: io.Discard, Say: func(verdict.Time, string) {},
	})
	if err != nil {
		t.Errorf("replay: %v", err)
		return
	}
	repeated := func(c verdict.Target) bool { return c.Required && c.Times >= 3 && len(c.Errors) == 2 }
	if !report.Passed || !slices.ContainsFunc(report.Coverage, repeated) {
		t.Errorf("replay: got %+v and %+v, want a pass after three faults with two errors", report.Findings, report.Coverage)
	}
}

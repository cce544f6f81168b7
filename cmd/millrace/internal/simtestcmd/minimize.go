package simtestcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/testkit/verdict"
	"millrace/internal/testkit/wasmtest"
)

// minimized is the run with the fewest faults that repeats a failure of millracetest.Chaos.
type minimized struct {
	Faults []string `json:"faults"`
	Output string   `json:"output"`
	Replay string   `json:"replay"`
}

// withFaults returns a case in which millracetest.Chaos injects only some faults.
func withFaults(test wasmtest.Case, faults []string) wasmtest.Case {
	const prefix = verdict.FaultsVariable + "="
	others := slices.DeleteFunc(slices.Clone(test.Env), func(v string) bool { return strings.HasPrefix(v, prefix) })
	test.Env = append(others, prefix+strings.Join(faults, ","))
	return test
}

// chaosFailures returns the failures of millracetest.Chaos in a run. A guest that has ended during a write leaves
// fewer.
func chaosFailures(result wasmtest.Result) (all []verdict.Failure) {
	for line := range bytes.Lines(result.Files[verdict.FailuresFile]) {
		var f verdict.Failure
		if json.Unmarshal(line, &f) == nil && len(f.Checks) > 0 {
			all = append(all, f)
		}
	}
	return all
}

// minimize reduces the first failure of millracetest.Chaos in the run that was reported last. Each attempt has a fresh
// guest, because the instances of an earlier one have left goroutines and package variables behind.
func (c *campaign) minimize(ctx context.Context, guest *wasmtest.Guest, o outcome) error {
	test, failures := o.test, chaosFailures(o.result)
	if len(failures) == 0 {
		c.Note("seed %d: %s has no faults of millracetest.Chaos to minimize", test.Seed, test.Test)
		return nil
	}
	first, outputs := failures[0], map[string][]byte{}
	faults, err := first.Minimize(func(faults []string) (verdict.Failure, error) {
		c.Note("seed %d: trying %s", test.Seed, strings.Join(faults, ", "))
		attempt, err := guest.Run(ctx, withFaults(test, faults))
		outputs[strings.Join(faults, ",")] = attempt.Output
		for _, f := range chaosFailures(attempt) {
			if f.Test == first.Test {
				return f, err
			}
		}
		return verdict.Failure{}, err
	})
	if err != nil {
		return err
	}
	if faults == nil {
		c.Note("seed %d: no smaller selection of faults repeats the failure", test.Seed)
		return nil
	}
	m := &minimized{faults, string(outputs[strings.Join(faults, ",")]),
		c.replayCommand(guest.Package, withFaults(test, faults))}
	if c.JSON {
		c.report.Runs[len(c.report.Runs)-1].Minimized = m
		return nil
	}
	c.print(fmt.Sprintf("seed %d minimized: %d of %s: %s\nreplay: %s\n\n",
		test.Seed, len(faults), human.Count(len(first.Injected), "fault"), strings.Join(faults, ", "), m.Replay))
	return nil
}

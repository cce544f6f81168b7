package millracetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/testkit/simguest"
	"millrace/internal/testkit/verdict"
	"millrace/internal/testkit/verdict/render"
)

// inGo replaces the command's terms in reports and errors by those of Program. A phrase precedes its own parts.
var inGo = strings.NewReplacer(
	"Exit with status 0 on SIGTERM.", "Return nil, or the context's error, when the context ends.",
	"until it gets SIGTERM", "until its context ends",
	"did not exit on SIGTERM", "did not return when its context ended",
	"the program got SIGTERM", "the program's context was cancelled",
	"also on SIGTERM", "also when the context ends",
	"exited (status 0)", "exited (without an error)",
	"MILLRACE_BROKERS, or pass {brokers} as an argument", "Instance.Brokers",
	"keep it in MILLRACE_STATE_DIR, or reset it with --setup", "reset it in Setup",
	"MILLRACE_INSTANCE", "Instance.Number",
	"the check command", "Check",
	", --to, and an --input other than none", " and To",
	", spread over the file", "",
	"--compare records", "Compare: CompareRecords", "--compare last", "Compare: CompareLast",
	"must be records or last", "must be CompareRecords or CompareLast",
	"--id value:FIELD", `ID: "value:FIELD"`, "--id header:NAME", `ID: "header:NAME"`,
	"--instances 2.", "Instances: 2.", "--rounds 2,", "Rounds: 2,",
	"--at-least-once", "AtLeastOnce", "--exactly-once", "ExactlyOnce",
	"--check", "Check", "--compare", "Compare", "--faults", "Faults", "--from", "From", "--id", "ID",
	"--ignore", "Ignore", "--input", "Input", "--instances", "Instances", "--nodes", "Brokers", "--ordered", "Ordered",
	"--outage", "Outage", "--partitions", "Partitions", "--patience", "Patience", "--rounds", "Rounds",
	"--setup", "Setup", "--topic", "Topics", "--to", "To",
)

func say(w io.Writer, at verdict.Time, text string) {
	fmt.Fprintf(w, "%6v  %s\n", at, human.OneLine(inGo.Replace(text)))
}

// publish logs the report of a pass, and fails the test with any other.
func publish(t TB, report *verdict.Report) {
	t.Helper()
	var b strings.Builder
	_ = render.Text(&b, report) // a builder does not fail
	text := inGo.Replace(b.String())
	switch {
	case report.Passed:
		fmt.Fprint(t.Output(), "\n", text)
	case report.Inconclusive:
		t.Errorf("nothing failed, but the run lacks the evidence for a pass\n\n%s", text)
	default:
		t.Errorf("%s\n\n%s%s", human.Count(report.Failures(), "failure"), text, nextSteps(t, report))
	}
}

// nextSteps says how to repeat a failure. `millrace sim test` prints that command itself.
func nextSteps(t TB, report *verdict.Report) string {
	name := ""
	if named, ok := t.(interface{ Name() string }); ok {
		name = named.Name()
	}
	if _, simulated := simguest.Seed(); simulated {
		return offerMinimizing(name, report)
	}
	words := []string{fmt.Sprintf("%s=%d", simguest.SeedVariable, report.Seed)}
	if len(report.Suspects) > 0 {
		faults := human.ShellArgument(strings.Join(report.Suspects, ","), "FAULTS")
		words = append(words, verdict.FaultsVariable+"="+faults)
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
	words = append(words, "go test -run", human.ShellArgument(pattern, "TEST"))
	return fmt.Sprintf("\nThis repeats the suspected faults, but not the scheduling, "+
		"which only `millrace sim test` does:\n  %s", strings.Join(words, " "))
}

// offerMinimizing leaves the failure where `millrace sim test` finds it.
func offerMinimizing(test string, report *verdict.Report) string {
	if len(report.Suspects) == 0 {
		return ""
	}
	failure := verdict.FailureOf(report)
	failure.Test = test
	if err := leave(failure); err != nil {
		return fmt.Sprintf("\nThe failure cannot be minimized: %v", err)
	}
	return fmt.Sprintf("\nSuspected faults: %s. --minimize finds the faults that the failure needs.",
		strings.Join(report.Suspects, ", "))
}

// leave adds a failure to the guest's results.
func leave(failure verdict.Failure) error {
	file, err := os.OpenFile("/millrace/"+verdict.FailuresFile, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(file).Encode(failure), file.Close())
}

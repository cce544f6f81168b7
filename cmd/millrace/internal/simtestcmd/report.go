package simtestcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/testkit/wasmtest"
)

// report is the output of --json.
type report struct {
	Seeds string `json:"seeds"`
	// OK is true if some test ran, and nothing failed.
	OK      bool        `json:"ok"`
	Passed  int         `json:"passed"`
	Failed  int         `json:"failed"`
	Skipped int         `json:"skipped"`
	Virtual seconds     `json:"virtual_seconds"`
	Runs    []runReport `json:"runs"`
	// BuildErrors are the packages whose tests do not compile.
	BuildErrors []buildReport `json:"build_errors,omitempty"`
	// Excluded are the test files whose build constraints leave them out of WebAssembly.
	Excluded []string `json:"excluded_files,omitempty"`

	// notes are those that were printed for tests that did not fail.
	notes []string
}

// runReport is one test with one seed. The test is empty if the package has failed before its tests.
type runReport struct {
	Package   string          `json:"package"`
	Test      string          `json:"test"`
	Seed      uint64          `json:"seed"`
	Status    wasmtest.Status `json:"status"`
	Cause     wasmtest.Cause  `json:"cause,omitempty"`
	Diagnosis string          `json:"diagnosis,omitempty"`
	Notes     []string        `json:"notes,omitempty"`
	Virtual   seconds         `json:"virtual_seconds"`
	Hash      string          `json:"hash"`
	Output    string          `json:"output,omitempty"`
	Replay    string          `json:"replay"`
	Minimized *minimized      `json:"minimized,omitempty"`
}

type buildReport struct {
	Package string   `json:"package"`
	Output  string   `json:"output"`
	Cgo     []string `json:"cgo,omitempty"`
}

// seconds is a duration that JSON has as a number of seconds.
type seconds time.Duration

func (s seconds) MarshalJSON() ([]byte, error) {
	return strconv.AppendFloat(nil, time.Duration(s).Seconds(), 'f', 3, 64), nil
}

// record counts a result, and prints it or keeps it for --json.
func (c *campaign) record(s suite, test wasmtest.Case, result wasmtest.Result) {
	r := runReport{
		Package: s.guest.Package.ImportPath, Test: test.Test, Seed: test.Seed, Status: result.Status,
		Cause: result.Cause, Diagnosis: result.Diagnosis, Notes: result.Notes, Virtual: seconds(result.Virtual),
		Hash: result.Hash, Replay: c.replayCommand(s.guest.Package, test),
	}
	c.report.Virtual += r.Virtual
	switch r.Status {
	case wasmtest.Passed:
		c.report.Passed++
	case wasmtest.Skipped:
		c.report.Skipped++
	case wasmtest.Failed:
		c.report.Failed++
		r.Notes = slices.Concat(r.Notes, s.cgoNotes)
	}
	isShown := c.verbose || r.Status == wasmtest.Failed
	if isShown {
		r.Output = string(result.Output)
	}
	switch {
	case c.JSON:
		c.report.Runs = append(c.report.Runs, r)
	case isShown:
		c.print(r.text())
	default:
		for _, note := range r.Notes {
			if line := "note: " + r.Test + ": " + note + "\n"; !slices.Contains(c.report.notes, line) {
				c.report.notes = append(c.report.notes, line)
				c.print(line)
			}
		}
	}
}

func (c *campaign) print(text string) { fmt.Fprint(c.BesideProgress(c.Out), text) }

// text formats a run with its output. It is the same whichever other runs the command has.
func (r runReport) text() string {
	var b strings.Builder
	name := strings.TrimSpace(r.Package + " " + r.Test)
	fmt.Fprintf(&b, "=== seed %d: %s\n%s", r.Seed, name, r.Output)
	if r.Output != "" && !strings.HasSuffix(r.Output, "\n") {
		b.WriteString("\n")
	}
	if r.Diagnosis != "" {
		b.WriteString(r.Diagnosis + "\n")
	}
	for _, note := range r.Notes {
		b.WriteString("note: " + note + "\n")
	}
	fmt.Fprintf(&b, "seed %d %s: %s, after %v of virtual time; hash %s\n", r.Seed, r.Status,
		cmp.Or(r.Test, "the start of the package"), time.Duration(r.Virtual).Round(time.Millisecond), r.Hash)
	if r.Status == wasmtest.Failed {
		b.WriteString("replay: " + r.Replay + "\n")
	}
	return b.String() + "\n"
}

// replayCommand returns the command line with everything that a case depends on. It works anywhere in the module.
func (c *campaign) replayCommand(p wasmtest.Package, test wasmtest.Case) string {
	words := []string{"millrace sim test", quote(p.ImportPath)}
	add := func(isNeeded bool, flag string, value any) {
		if isNeeded {
			words = append(words, flag, quote(fmt.Sprint(value)))
		}
	}
	add(test.Run != "", "--run", test.Run)
	add(true, "--seed", test.Seed)
	add(c.tool.Tags != "" || c.tags != nil, "--tags", c.tool.Tags)
	for _, variable := range test.Env {
		add(true, "--env", variable)
	}
	limits, defaults := test.Limits, wasmtest.DefaultLimits
	add(limits.Time != defaults.Time, "--time-limit", limits.Time)
	add(limits.Steps != defaults.Steps, "--step-limit", limits.Steps)
	add(limits.Memory != defaults.Memory, "--max-memory", limits.Memory)
	if len(test.Args) > 0 {
		words = append(words, "--")
	}
	for _, arg := range test.Args {
		words = append(words, quote(arg))
	}
	return strings.Join(words, " ")
}

// quote makes a text one word for a shell. A value may start with a dash, since its flag precedes it.
func quote(text string) string {
	withControls := "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	return strings.TrimPrefix(human.ShellArgument(text, withControls), "-- ")
}

func (c *campaign) recordBuildError(e *wasmtest.BuildError) {
	c.report.BuildErrors = append(c.report.BuildErrors, buildReport{e.Package, e.Output, e.Cgo})
	if !c.JSON {
		c.print(e.Error() + "\n\n")
	}
}

// conclude prints the summary, and returns the error that sets the exit code.
func (c *campaign) conclude(packages int) error {
	r := &c.report
	err := c.verdict(packages)
	r.OK = err == nil
	for _, file := range r.Excluded {
		c.Note("warning: the tests in %s have not run: its build constraints exclude GOOS=wasip1", file)
	}
	if c.JSON {
		return cmp.Or(c.PrintJSON(r), err)
	}
	seeds := "seeds " + r.Seeds
	if c.first == c.last {
		seeds = fmt.Sprint("seed ", c.first)
	}
	if runs := r.Passed + r.Failed + r.Skipped; runs > 0 {
		c.print(fmt.Sprintf("%s, %s: %d passed, %d failed, %d skipped\n",
			seeds, human.Count(runs, "run"), r.Passed, r.Failed, r.Skipped))
	}
	return err
}

func (c *campaign) verdict(packages int) error {
	r := &c.report
	noTest := func(hint string) error {
		return &cli.Failure{Exit: cli.ExitInconclusive, Message: "no test ran", Hint: hint}
	}
	switch {
	case len(r.BuildErrors) > 0:
		failure := &cli.Failure{
			Exit:    cli.ExitFailed,
			Message: "the tests of " + human.Count(len(r.BuildErrors), "package") + " do not compile",
		}
		if slices.ContainsFunc(r.BuildErrors, func(b buildReport) bool { return len(b.Cgo) > 0 }) {
			failure.Hint = "replace the package with cgo by one in pure Go or by a fake, or use `millrace chaos`"
		}
		return failure
	case r.Failed > 0:
		return &cli.Failure{Exit: cli.ExitFailed, Message: human.Count(r.Failed, "run") + " failed"}
	case r.Passed > 0:
		return nil
	case r.Skipped > 0:
		return noTest("each test was skipped, or has no subtest that --run selects; --verbose shows why")
	case packages == 0:
		return noTest("the packages have no test files whose build constraints allow GOOS=wasip1")
	case c.runText != "":
		return noTest("no test matches --run " + quote(c.runText))
	}
	return noTest("the test files have no test, or TestMain does not call m.Run")
}

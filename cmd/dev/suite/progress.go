package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"millrace/cmd/internal/gate"
)

// silenceLimit is the longest time without a line of output. The first packages take minutes to compile.
const silenceLimit = 30 * time.Second

// framing matches the lines with which go test announces its tests.
var framing = regexp.MustCompile(`^=== (RUN|PAUSE|CONT|NAME) `)

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// progress turns the events of go test into a line for each package, and the output of the tests that fail.
type progress struct {
	out   io.Writer
	total int
	// namesSkips is set under the CI runner, which lists the tests that skipped.
	namesSkips bool

	finished, passed, failed, skipped int
	failedPackages                    []string
	// output has the lines of the top-level tests that have not passed, by package and test. Those of the package
	// itself are under "".
	output map[string]map[string]*strings.Builder
}

// runWithProgress runs go test -json on so many packages.
func runWithProgress(c *exec.Cmd, packages int, out io.Writer) error {
	stdout, err := c.StdoutPipe()
	if err != nil {
		return err
	}
	began := time.Now()
	if err := c.Start(); err != nil {
		return err
	}
	fmt.Fprintf(out, "compiling and testing %d packages\n", packages)
	events := make(chan event, 1024)
	go readEvents(stdout, events)
	p := &progress{out: out, total: packages, namesSkips: os.Getenv(gate.CountsVariable) != ""}
	silence := time.NewTicker(silenceLimit)
	defer silence.Stop()
	for {
		select {
		case <-silence.C:
			fmt.Fprintf(out, "[%3d/%d] %d tests passed in %v\n", p.finished, p.total, p.passed, since(began))
		case e, more := <-events:
			if !more {
				p.printSummary(since(began))
				gate.Report(gate.Counts{Passed: p.passed, Failed: p.failed})
				return c.Wait()
			}
			if p.handle(e) {
				silence.Reset(silenceLimit)
			}
		}
	}
}

func since(began time.Time) time.Duration { return time.Since(began).Round(time.Second) }

// readEvents sends every line as an event. A line that is no JSON comes from the go command, like a compiler's.
func readEvents(in io.Reader, events chan<- event) {
	defer close(events)
	for r := bufio.NewReader(in); ; {
		line, err := r.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) != nil {
			e = event{Action: "build-output", Output: string(line)}
		}
		events <- e
		if err != nil {
			return
		}
	}
}

// handle processes an event, and reports whether it finished a package.
func (p *progress) handle(e event) bool {
	top, _, isSubtest := strings.Cut(e.Test, "/")
	switch {
	case e.Action == "build-output":
		fmt.Fprint(p.out, e.Output)
	case e.Action == "output":
		p.keepOutput(e.Package, top, e.Output)
	case isSubtest || (e.Action != "pass" && e.Action != "fail" && e.Action != "skip"):
	case top == "":
		p.finishPackage(e)
		return true
	default:
		p.finishTest(e)
	}
	return false
}

func (p *progress) keepOutput(pkg, test, text string) {
	if framing.MatchString(text) {
		return
	}
	if p.output == nil {
		p.output = map[string]map[string]*strings.Builder{}
	}
	if p.output[pkg] == nil {
		p.output[pkg] = map[string]*strings.Builder{}
	}
	if p.output[pkg][test] == nil {
		p.output[pkg][test] = new(strings.Builder)
	}
	p.output[pkg][test].WriteString(text)
}

func (p *progress) finishTest(e event) {
	switch e.Action {
	case "pass":
		p.passed++
	case "skip":
		p.skipped++
		if p.namesSkips {
			fmt.Fprintf(p.out, "%s%s %s\n", gate.SkippedPrefix, e.Package, e.Test)
		}
	case "fail":
		p.failed++
		if text := p.output[e.Package][e.Test]; text != nil {
			fmt.Fprint(p.out, text)
		}
	}
	delete(p.output[e.Package], e.Test)
}

func (p *progress) finishPackage(e event) {
	p.finished++
	verdict, took := "ok  ", fmt.Sprintf("%.1fs", e.Elapsed)
	if own := p.output[e.Package][""]; own != nil && strings.Contains(own.String(), "\t(cached)") {
		took = "(cached)"
	}
	if e.Action == "fail" {
		verdict = "FAIL"
		p.failedPackages = append(p.failedPackages, e.Package)
		for _, text := range p.output[e.Package] { // a timeout or a panic leaves tests without a verdict
			fmt.Fprint(p.out, text)
		}
	}
	delete(p.output, e.Package)
	fmt.Fprintf(p.out, "[%3d/%d] %s %s %s\n", p.finished, p.total, verdict, e.Package, took)
}

// printSummary counts at least one failure for each package that failed, since one may not even have compiled.
func (p *progress) printSummary(took time.Duration) {
	fmt.Fprintf(p.out, "%d of %d packages finished in %v\n", p.finished, p.total, took)
	if p.failedPackages != nil {
		fmt.Fprintln(p.out, "packages that failed:", strings.Join(p.failedPackages, " "))
	}
	fmt.Fprintf(p.out, "%d passed, %d failed, %d skipped\n", p.passed, max(p.failed, len(p.failedPackages)), p.skipped)
}

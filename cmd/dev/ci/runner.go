//go:build unix

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"millrace/cmd/internal/gate"
)

// logTail is how many lines of a failed section's log are printed.
const logTail = 120

// runner runs sections and sums up their results.
type runner struct {
	dir       string // for logs and counts
	env       []string
	keepGoing bool
	resized   bool      // see options.resized
	leftOut   []section // named in the summary
	failures  failureMemory
	out       io.Writer

	mu              sync.Mutex
	sum             gate.Counts
	cpu             float64
	failed, skipped []string
}

// run runs the sections, prints the sum, and reports whether all passed.
func (r *runner) run(ctx context.Context, sections []section) bool {
	began := time.Now()
	lanes, stop := context.WithCancel(ctx)
	defer stop()
	runLane := func(list []section, l lane) {
		for _, s := range list {
			if s.lane != l || lanes.Err() != nil {
				continue
			}
			passed := r.section(lanes, s)
			if !passed && !r.keepGoing {
				stop()
			}
		}
	}
	split := slices.IndexFunc(sections, func(s section) bool { return s.lane == background })
	if split < 0 {
		split = len(sections)
	}
	runLane(sections[:split], foreground)
	var wg sync.WaitGroup
	wg.Go(func() { runLane(sections[split:], foreground) })
	wg.Go(func() { runLane(sections, background) })
	wg.Wait()
	runLane(sections, alone)
	printLeftOut(r.out, r.leftOut)
	fmt.Fprintf(r.out, "all sections: %v\n", cost{time.Since(began).Seconds(), r.cpu})
	if r.skipped != nil {
		fmt.Fprintln(r.out, "sections that skipped:", strings.Join(r.skipped, " "))
	}
	if r.failed != nil {
		fmt.Fprintln(r.out, "sections that failed:", strings.Join(r.failed, " "))
	}
	fmt.Fprintf(r.out, "%d passed, %d failed\n", r.sum.Passed, r.sum.Failed)
	return r.failed == nil && r.sum.Passed > 0 && ctx.Err() == nil
}

// section runs one section and prints its result. One that was interrupted has none.
func (r *runner) section(ctx context.Context, s section) (passed bool) {
	path := filepath.Join(r.dir, s.name)
	result, err := r.steps(ctx, s, path+".log")
	skipped := result.Passed == 0 && result.Skipped > 0
	result.Representative = err == nil && !skipped && !r.resized
	encoded, _ := json.Marshal(result) // it has no value that can fail
	err = errors.Join(err, os.WriteFile(path+".json", encoded, 0o644))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cpu += result.CPU
	if ctx.Err() != nil {
		fmt.Fprintf(r.out, "== %s: interrupted\n", s.name)
		return false
	}
	verdict := "passed"
	if err != nil {
		verdict = "FAILED"
		result.Failed = max(result.Failed, 1)
		r.failed = append(r.failed, s.name)
		fmt.Fprintf(r.out, "-- from %s.log\n%s\n%v\n", path, excerpt(path+".log"), err)
	} else if skipped {
		verdict = "skipped"
		r.skipped = append(r.skipped, s.name)
	}
	if !skipped || err != nil {
		r.failures.record(s, err != nil, r.out)
	}
	r.sum.Add(result.Counts)
	fmt.Fprintf(r.out, "== %s: %s, %d passed, %d failed, %v\n", s.name, verdict, result.Passed, result.Failed, result.cost)
	repeatLines(r.out, path+".log", append([]string{gate.SkippedPrefix}, s.shown...))
	return err == nil
}

// repeatLines prints the lines of a log that have one of the prefixes.
func repeatLines(w io.Writer, path string, prefixes []string) {
	text, _ := os.ReadFile(path) // a log that could not be created has failed its section
	for line := range strings.Lines(string(text)) {
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(line, prefix) }) {
			fmt.Fprintln(w, "  ", strings.TrimSpace(line))
		}
	}
}

func (r *runner) steps(ctx context.Context, s section, logPath string) (sum record, err error) {
	log, err := os.Create(logPath)
	if err != nil {
		return sum, err
	}
	defer log.Close()
	env := r.env
	if s.repeats != nil {
		env = append(slices.Clone(env), fmt.Sprint("RAPID_SEED=", s.repeats.seed)) // the last value counts
	}
	for _, one := range s.steps {
		began := time.Now()
		sh := &shell{env: env, lowPriority: s.lane == background}
		counts, err := one.run(ctx, sh, log)
		took := cost{time.Since(began).Seconds(), sh.cpu.Seconds()}
		fmt.Fprintln(log, "took", took)
		sum.Wall += took.Wall
		sum.CPU += took.CPU
		sum.Add(counts)
		if err != nil {
			return sum, err
		}
	}
	return sum, nil
}

// excerpt is the end of a log, after those earlier lines that speak of a failure.
func excerpt(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	cut := max(len(lines)-logTail, 0)
	earlier := slices.DeleteFunc(slices.Clone(lines[:cut]), func(line string) bool {
		return !strings.Contains(line, "FAIL") && !strings.Contains(line, "_test.go:")
	})
	return strings.Join(append(earlier[:min(len(earlier), logTail)], lines[cut:]...), "\n")
}

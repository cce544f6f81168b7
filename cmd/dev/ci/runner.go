//go:build unix

package main

import (
	"cmp"
	"context"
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

// cost is the time that something took.
type cost struct{ wall, cpu time.Duration }

func (c cost) String() string {
	return fmt.Sprintf("%.0f s, %.0f s of CPU", c.wall.Seconds(), c.cpu.Seconds())
}

// runner runs sections and sums up their results.
type runner struct {
	dir       string // for logs
	env       []string
	keepGoing bool
	records   records
	out       io.Writer

	mu              sync.Mutex
	sum             gate.Counts
	cpu             time.Duration
	failed, skipped []string
}

// resume prints the sections that have passed on this commit, adds their counts to the sum, and returns the others.
func (r *runner) resume(sections []section) (remaining []section) {
	if r.records.commit == "" {
		fmt.Fprintln(r.out, "the working tree differs from its commit: no earlier result counts, and none is recorded")
		return sections
	}
	var passed []string
	for _, s := range sections {
		counts, found := r.records.passed(s.name)
		if found {
			passed = append(passed, s.name)
			r.sum.Add(counts)
		} else {
			remaining = append(remaining, s)
		}
	}
	fmt.Fprintf(r.out, "passed on %.8s, %d of %d sections: %s\n",
		r.records.commit, len(passed), len(sections), cmp.Or(strings.Join(passed, " "), "none"))
	return remaining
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
	fmt.Fprintf(r.out, "all sections: %v\n", cost{time.Since(began), r.cpu})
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
	logPath := filepath.Join(r.dir, s.name+".log")
	var took cost
	counts, err := r.records.around(s.name, func() (counts gate.Counts, err error) {
		counts, took, err = r.steps(ctx, s, logPath)
		return counts, errors.Join(err, ctx.Err())
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cpu += took.cpu
	if ctx.Err() != nil {
		fmt.Fprintf(r.out, "== %s: interrupted\n", s.name)
		return false
	}
	verdict := "passed"
	if err != nil {
		verdict = "FAILED"
		counts.Failed = max(counts.Failed, 1)
		r.failed = append(r.failed, s.name)
		fmt.Fprintf(r.out, "-- from %s\n%s\n%v\n", logPath, excerpt(logPath), err)
	} else if counts.Passed == 0 && counts.Skipped > 0 {
		verdict = "skipped"
		r.skipped = append(r.skipped, s.name)
	}
	r.sum.Add(counts)
	fmt.Fprintf(r.out, "== %s: %s, %d passed, %d failed, %v\n", s.name, verdict, counts.Passed, counts.Failed, took)
	repeatLines(r.out, logPath, append([]string{gate.SkippedPrefix}, s.shown...))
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

func (r *runner) steps(ctx context.Context, s section, logPath string) (sum gate.Counts, total cost, err error) {
	log, err := os.Create(logPath)
	if err != nil {
		return sum, total, err
	}
	defer log.Close()
	for _, one := range s.steps {
		began := time.Now()
		sh := &shell{env: r.env, lowPriority: s.lane == background}
		counts, err := one.run(ctx, sh, log)
		took := cost{time.Since(began), sh.cpu}
		fmt.Fprintln(log, "took", took)
		total = cost{total.wall + took.wall, total.cpu + took.cpu}
		sum.Add(counts)
		if err != nil {
			return sum, total, err
		}
	}
	return sum, total, nil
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

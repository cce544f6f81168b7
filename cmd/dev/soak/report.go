//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

func (r *run) printDay(day int, restart string) {
	s := r.samples
	fmt.Printf("%7v day %2d: heap %s MiB, goroutines %s, descriptors %s, disk %s + WAL %s MiB, idle I/O %s KiB/s; %s\n", time.Since(r.began).Round(time.Second),
		day, s.latest(heap), s.latest(goroutines), s.latest(descriptors), s.latest(diskUsage), s.latest(walUsage), s.latest(idleIO), restart)
}

// report prints the tables, saves the samples, and returns the problems that they show.
func (r *run) report(completed bool) error {
	if len(r.history) == 0 {
		return errors.New("no day was completed")
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	problems := slices.Concat(r.reportTrends(table), r.reportFreeSpace(table), r.reportProgress(table))
	if err := errors.Join(table.Flush(), r.saveSamples()); err != nil {
		return err
	}
	if len(problems) > 0 {
		return errors.New(strings.Join(problems, "\n"))
	}
	if completed {
		fmt.Printf("\nsoak: passed: %d days in %v\n", len(r.history), time.Since(r.began).Round(time.Second))
	}
	return nil
}

func (r *run) reportTrends(table *tabwriter.Writer) (problems []string) {
	if days := len(r.history); days < warmUpDays+minSamples {
		return []string{fmt.Sprintf("too few samples: %d days were completed, and a verdict needs %d", days, warmUpDays+minSamples)}
	}
	fmt.Fprintln(table, "\nmedian of each third\t\tearly\tmiddle\tlate\tverdict")
	for _, s := range r.samples {
		t := judge(s.values[warmUpDays:], s.limits)
		fmt.Fprintf(table, "%s\t%s\t%.1f\t%.1f\t%.1f\t%s\n", s.owner, s.name, t.early, t.middle, t.late, cmp.Or(t.problem, "ok"))
		if t.problem != "" {
			problems = append(problems, fmt.Sprintf("%s: %s: %s", s.owner, s.name, t.problem))
		}
	}
	return problems
}

func (r *run) reportFreeSpace(table *tabwriter.Writer) (problems []string) {
	fmt.Fprintln(table, "\nlowest free space\tMiB")
	for _, n := range r.cluster.nodes {
		free := n.disk.minFree.Load()
		fmt.Fprintf(table, "%s\t%d\n", n.Name, free/mib)
		if free < minFreeBytes {
			problems = append(problems, fmt.Sprintf("%s: free space fell to %d MiB, want at least %d", n.Name, free/mib, minFreeBytes/mib))
		}
	}
	return problems
}

// reportProgress requires every counter to advance in the second half of the run, so that work that stops midway is noticed.
func (r *run) reportProgress(table *tabwriter.Writer) (problems []string) {
	halfway, last := r.history[(len(r.history)-1)/2], r.history[len(r.history)-1]
	fmt.Fprintln(table, "\nprogress\thalfway\tat the end")
	for _, name := range slices.Sorted(maps.Keys(last)) {
		fmt.Fprintf(table, "%s\t%d\t%d\n", name, halfway[name], last[name])
	}
	for _, name := range stalled(halfway, last) {
		problems = append(problems, "no progress in the second half: "+name)
	}
	return problems
}

// saveSamples writes one line for each series, with a column for each day.
func (r *run) saveSamples() error {
	var text strings.Builder
	for _, s := range r.samples {
		fmt.Fprintf(&text, "%s\t%s", s.owner, s.name)
		for _, value := range s.values {
			fmt.Fprintf(&text, "\t%.1f", value)
		}
		text.WriteByte('\n')
	}
	return os.WriteFile(filepath.Join(r.cluster.dir, "samples.tsv"), []byte(text.String()), 0o644)
}

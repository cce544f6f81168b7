//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"millrace/cmd/internal/oldrelease"
)

// regressionRun is one run of `bench regression`.
type regressionRun struct {
	testbedOptions
	rounds   int
	duration time.Duration
	// against names the other builds, and binaries has this build and then those.
	against, binaries []string
}

func runRegression(ctx context.Context, args []string) error {
	var r regressionRun
	flags := flag.NewFlagSet("regression", flag.ExitOnError)
	r.register(flags)
	against := flags.String("against", oldrelease.Last, "commits, or paths of binaries with a slash")
	names := flags.String("loads", "", "loads (default all)")
	flags.IntVar(&r.rounds, "rounds", 5, "runs of each load on each build")
	flags.DurationVar(&r.duration, "duration", 5*time.Second, "measured time of a run")
	reportOnly := flags.Bool("report-only", false, "exit with 0 even if a load is worse")
	flags.Parse(args) //nolint:errcheck // it exits
	if r.rounds < minRounds || r.duration < time.Second {
		return fmt.Errorf("want at least --rounds %d and --duration 1s", minRounds)
	}
	loads, err := selectRegressionLoads(*names)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "millrace-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	r.against, r.binaries = strings.Split(*against, ","), []string{r.binary}
	for _, other := range r.against {
		if !strings.Contains(other, "/") {
			progress("building %s", other)
			if other, err = oldrelease.Build(ctx, other, dir); err != nil {
				return err
			}
		}
		r.binaries = append(r.binaries, other)
	}
	worse, err := r.compareAll(ctx, loads)
	switch {
	case err != nil:
		return err
	case len(worse) == 0:
		fmt.Println("\nNo measured load is worse beyond its noise.")
		return nil
	}
	fmt.Printf("\nWorse beyond the noise: %s.\n", strings.Join(worse, "; "))
	if *reportOnly {
		return nil
	}
	return errors.New("this build is slower")
}

func selectRegressionLoads(names string) (loads []regressionLoad, err error) {
	if names == "" {
		return regressionLoads, nil
	}
	var known []string
	for _, l := range regressionLoads {
		known = append(known, l.name)
	}
	for name := range strings.SplitSeq(names, ",") {
		i := slices.Index(known, name)
		if i < 0 {
			return nil, fmt.Errorf("unknown load %q: want one of %s", name, strings.Join(known, ", "))
		}
		loads = append(loads, regressionLoads[i])
	}
	return loads, nil
}

// compareAll prints a row for each load and other build, and returns those in which this build is worse.
func (r *regressionRun) compareAll(ctx context.Context, loads []regressionLoad) (worse []string, err error) {
	fmt.Println("| load | unit | against | there | here | gain | 95 % interval | verdict |")
	fmt.Println("|---|---|---|---:|---:|---:|---:|---|")
	for _, l := range loads {
		if l.needs == needsRoot && os.Geteuid() != 0 {
			fmt.Printf("| %s | | | | | | | not measured: needs root |\n", l.name)
			continue
		}
		figures, err := r.inTurns(ctx, l)
		if err != nil {
			return nil, fmt.Errorf("load %s: %w", l.name, err)
		}
		for i, name := range r.against {
			here, there := figures[0], figures[i+1]
			g := gainOf(here, there)
			if l.unit == milliseconds || l.unit == tailMilliseconds || l.unit == cpuMicroseconds {
				g = gainOf(there, here)
			}
			fmt.Printf("| %s | %s | %s | %.4g | %.4g | %.2f | %.2f to %.2f | %s |\n",
				l.name, l.unit, name, median(there), median(here), g.mean, g.low, g.high, g.verdict())
			if g.verdict() == verdictWorse {
				worse = append(worse, fmt.Sprintf("%s (%.2f of %s)", l.name, g.mean, name))
			}
		}
	}
	return worse, nil
}

// inTurns returns each build's figure of each round. Every run has new brokers, and every round begins with another build.
func (r *regressionRun) inTurns(ctx context.Context, l regressionLoad) ([][]float64, error) {
	figures := make([][]float64, len(r.binaries))
	for round := range r.rounds {
		for turn := range r.binaries {
			i := (round + turn) % len(r.binaries)
			syncDisks()
			var figure float64
			options := testbedOptions{binary: r.binaries[i], parent: r.parent, tls: l.needs == needsTLS}
			err := options.with(ctx, l.nodes, func(t *testbed) (err error) {
				figure, err = l.measure(ctx, t, r.duration)
				return err
			})
			if err != nil {
				return nil, fmt.Errorf("%s: %w", r.binaries[i], err)
			}
			if figure <= 0 {
				return nil, fmt.Errorf("%s made no progress", r.binaries[i])
			}
			progress("%s, round %d, %s: %.4g %s", l.name, round+1, r.binaries[i], figure, l.unit)
			figures[i] = append(figures[i], figure)
		}
	}
	return figures, nil
}

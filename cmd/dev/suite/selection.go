package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// samples has the packages whose tests start processes or run whole simulated clusters. The short suite runs only their
// tests whose names begin like these.
var samples = map[string][]string{
	"cmd/millrace": {
		"TestKilledLeaderLosesNothing", "TestProduceAndConsume", "TestConsumeInGroup", "TestTopics", "TestSuggestions",
		"TestWrongUsage", "TestDocs", "TestCLIReference",
	},
	"sim/trial": {"TestSeeds", "TestSameSeedSameRun", "TestPageOf"},
}

// slowest are the packages that start first, so that none is left to run alone at the end. The go command starts
// packages in the order of its arguments.
var slowest = []string{
	"node/store", "node/simtest", "node", "cmd/millrace", "sim/trial", "node/store/internal/reassign",
	"node/store/internal/repair", "node/shard", "partition", "wal",
}

// isTool reports whether a package is only for Millrace's developers. The binary contains three of cmd/internal.
func isTool(dir string) bool {
	if slices.Contains([]string{"cmd/internal/broker", "cmd/internal/cputime", "cmd/internal/kafka"}, dir) {
		return false
	}
	return strings.HasPrefix(dir, "cmd/dev/") || strings.HasPrefix(dir, "cmd/internal/")
}

// selection is what one run of go test is given.
type selection struct {
	packages []string
	short    bool
	// filter is the value of the flag filterFlag, "run" or "skip". It applies to all packages, so a name that occurs
	// in several selects each of them.
	filterFlag, filter string
}

func (s selection) arguments() (args []string) {
	if s.short {
		args = append(args, "-short")
	}
	if s.filter != "" {
		args = append(args, "-"+s.filterFlag, s.filter)
	}
	for _, dir := range s.packages {
		args = append(args, "./"+dir)
	}
	return args
}

// selectTests returns the tests of a suite among the packages.
func selectTests(suite string, packages []testPackage) (s selection, err error) {
	if !slices.Contains([]string{"short", "all", "rest"}, suite) {
		return s, fmt.Errorf("there is no suite %q: want short, all or rest", suite)
	}
	skipped := outsideSamples(packages)
	var rest []string
	for _, p := range packages {
		var remaining []string
		for _, name := range p.tests {
			if isTool(p.dir) || slices.Contains(p.shortened, name) || slices.Contains(skipped, name) {
				remaining = append(remaining, name)
			}
		}
		rest = append(rest, remaining...)
		included := map[string]bool{"all": true, "short": !isTool(p.dir), "rest": remaining != nil}
		if included[suite] { // a package without tests must still compile
			s.packages = append(s.packages, p.dir)
		}
	}
	if s.packages == nil {
		return s, fmt.Errorf("the suite %s has no test in these packages; make test-all runs every test", suite)
	}
	slices.SortStableFunc(s.packages, func(a, b string) int { return cmp.Compare(startRank(a), startRank(b)) })
	switch suite {
	case "short":
		s.short, s.filterFlag, s.filter = true, "skip", anyOf(skipped)
	case "rest":
		s.filterFlag, s.filter = "run", anyOf(rest)
	}
	return s, nil
}

// outsideSamples returns the tests of the sampled packages that the short suite skips.
func outsideSamples(packages []testPackage) (skipped []string) {
	for _, p := range packages {
		sample, sampled := samples[p.dir]
		for _, name := range p.tests {
			inSample := slices.ContainsFunc(sample, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
			if sampled && !inSample {
				skipped = append(skipped, name)
			}
		}
	}
	return skipped
}

func startRank(dir string) int {
	if i := slices.Index(slowest, dir); i >= 0 {
		return i
	}
	return len(slowest)
}

// anyOf returns the pattern for exactly these top-level tests, or "" if there is none.
func anyOf(names []string) string {
	if names == nil {
		return ""
	}
	return "^(" + strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), "|") + ")$"
}

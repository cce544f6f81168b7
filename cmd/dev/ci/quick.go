//go:build unix

package main

import (
	"maps"
	"slices"
	"strings"
)

var (
	// quickPackages have only tests that compare pages, lists and imports with the code.
	quickPackages = []string{
		"./cmd/dev/ci", "./cmd/dev/configpage", "./cmd/dev/dashboards", "./cmd/dev/doclists",
		"./cmd/dev/hostcheck", "./cmd/dev/protocolpage", "./cmd/dev/suite", "./cmd/internal/plant",
	}
	// quickTests are such tests in packages that also have slow ones, by the beginnings of their names.
	quickTests = map[string][]string{
		"./cmd/dev/dist": {"TestLicences", "TestDockerfile", "TestArchivesShip", "TestPackagesShip"},
		"./cmd/millrace": {"TestDocs", "TestCLIReference", "TestMetricsAreDocumented", "TestMetricsOfDashboard", "TestTroubleshootingQuotes",
			"TestReliabilityNames", "TestRequestPathsNames", "TestExitCodes"},
		"./sim/trial": {"TestPageOf", "TestPlansAreCompact", "TestPairsName"},
	}
)

// quickSection finds forgotten bookkeeping. It is in no list, because the gate includes all of it.
func quickSection() section {
	packages := slices.Sorted(maps.Keys(quickTests))
	var names []string
	for _, p := range packages {
		names = append(names, quickTests[p]...)
	}
	return section{name: "quick", steps: []step{
		{command: "make vet"},
		tests("go test " + testFlags + " " + strings.Join(quickPackages, " ")),
		tests("go test " + testFlags + " -run '^(" + strings.Join(names, "|") + ")' " + strings.Join(packages, " ")),
	}}
}

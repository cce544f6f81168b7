package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/cmd/internal/gate"
	"millrace/internal/testkit/verdict"
)

const (
	outDir = "build/examples"
	noBug  = "none"
)

// service is the example in one language.
type service struct {
	language string
	build    [][]string
	command  []string
	// settings has, for each of bugs, what the fix must name.
	settings [len(bugs)]string
}

var services = []service{
	{"go", [][]string{{"go", "build", "-o", outDir + "/billing", "./examples/go"}},
		[]string{outDir + "/billing"},
		[...]string{"franz-go: commit or mark records after", "franz-go: remove kgo.DisableIdempotentWrite", "franz-go: kgo.TransactionalID"}},
	{"python", [][]string{{"python3", "-m", "venv", outDir + "/venv"}, {outDir + "/venv/bin/pip", "install", "--quiet", "-r", "examples/python/requirements.txt"}},
		[]string{outDir + "/venv/bin/python", "-B", "examples/python/main.py"},
		[...]string{"librdkafka: commit or store offsets after", "librdkafka: enable.idempotence=true", "librdkafka: transactional.id"}},
	{"java", [][]string{{"mvn", "--quiet", "--batch-mode", "--file", "examples/java", "package"}},
		[]string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xshare:auto", "-Xmx256m", "-jar", "examples/java/target/billing.jar"},
		[...]string{"Java: commit after", "Java: enable.idempotence=true", "Java: transactional.id"}},
}

// bugs are the values of --bug, with the check that finds each and the fault that exposes it.
var bugs = [...]struct {
	name  string
	check verdict.Check
	fault string
}{
	{"commit-before-processing", verdict.CheckLoss, "kill-before-output"},
	{"no-idempotence", verdict.CheckDuplicates, "lose-produce-response"},
	{"aborted-side-effects", verdict.CheckSideEffects, "kill-before-commit:EndTxn"},
}

// testCase is one run. A correct service has no check and no setting.
type testCase struct {
	service *service
	bug     string
	seed    uint64
	check   verdict.Check
	setting string
	// repeats is how often the run is repeated if the bug did not show.
	repeats int
	// short limits the run to the fault that exposes its bug, or to those that a pass requires.
	short bool
}

func (c testCase) flags() []string {
	if !c.short {
		return nil
	}
	for _, bug := range bugs {
		if bug.name == c.bug {
			return []string{"--faults", bug.fault}
		}
	}
	return []string{"--quick", "--outage", "1s"}
}

func (c testCase) String() string { return fmt.Sprintf("%s-%s-%d", c.service.language, c.bug, c.seed) }

func (s *service) correct(seed uint64) testCase { return testCase{service: s, bug: noBug, seed: seed} }

func (s *service) withBug(n int, seed uint64) testCase {
	return testCase{service: s, bug: bugs[n].name, seed: seed, check: bugs[n].check, setting: s.settings[n]}
}

// campaign alternates the languages, so that few JVMs start at once.
func campaign(first uint64, seeds, bugSeeds int) []testCase {
	var cases []testCase
	for n := range max(seeds, bugSeeds) {
		seed := first + uint64(n)
		for i := 0; n < seeds && i < len(services); i++ {
			cases = append(cases, services[i].correct(seed))
		}
		for bug := 0; n < bugSeeds && bug < len(bugs); bug++ {
			for i := range services {
				cases = append(cases, services[i].withBug(bug, seed))
			}
		}
	}
	return cases
}

// sample has each correct service, and each bug in another language. A seed does not repeat the scheduling, so on an overloaded
// machine a fault can miss the moment in which a bug shows. Such a run is repeated; a false alarm never is.
func sample(base uint64) []testCase {
	var cases []testCase
	shift := gate.Pick(base, "examples bug", len(bugs))
	for i := range services {
		s := &services[i]
		seed := uint64(1 + gate.Pick(base, "examples "+s.language, 1_000_000))
		buggy := s.withBug((i+shift)%len(bugs), seed)
		correct := s.correct(seed)
		buggy.repeats, buggy.short, correct.short = 2, true, true
		cases = append(cases, correct, buggy)
	}
	return cases
}

// report is the part of the output of `millrace chaos --json` that is judged.
type report struct {
	Passed       bool
	Findings     []finding
	Inconclusive bool
}

type finding struct {
	Check                      verdict.Check
	Fails                      bool
	Title, Example, Cause, Fix string
}

var errMissed = errors.New("the bug was not found")

// judge returns an error unless the report is what the case expects. An overloaded machine can stall a correct service and make
// its group rebalance, so these two warnings are accepted.
func (c testCase) judge(r report) error {
	has := func(match func(finding) bool) bool { return slices.ContainsFunc(r.Findings, match) }
	switch {
	case c.bug == noBug:
		if !r.Passed || has(func(f finding) bool { return f.Check != verdict.CheckStall && f.Check != verdict.CheckRebalances }) {
			return fmt.Errorf("got %+v, want a pass without findings", r)
		}
	case r.Passed || !has(func(f finding) bool { return f.Fails && f.Check == c.check && strings.Contains(f.Fix, c.setting) }):
		return fmt.Errorf("%w: got %+v, want a failure of %s that names %q", errMissed, r, c.check, c.setting)
	case has(func(f finding) bool { return f.Fails && f.Check != c.check && f.Check != verdict.CheckDuplicates }):
		return fmt.Errorf("got %+v, want no failures but %s and duplicates", r, c.check)
	}
	return nil
}

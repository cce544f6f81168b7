//go:build unix

package main

import (
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"millrace/cmd/internal/oldrelease"
)

const root = "../../.."

var someOptions = options{seed: 7, freshSeed: 4321, freshSeeds: 600, limit: 2000, jobs: 2}

func commandsOf(sections []section) (lines []string) {
	for _, s := range sections {
		for _, one := range s.steps {
			lines = append(lines, one.command)
		}
	}
	return lines
}

// filesWith returns the repository's files that match both a regular expression and the pathspecs.
func filesWith(t *testing.T, pattern string, pathspecs ...string) []string {
	t.Helper()
	if _, err := os.Stat(root + "/.git"); err != nil {
		t.Skip("not in a git repository: ", err)
	}
	c := exec.Command("git", append([]string{"-C", root, "grep", "--untracked", "-lE", pattern, "--"}, pathspecs...)...)
	out, err := c.Output()
	if err != nil {
		t.Errorf("got %v, want a file of %v with %s", err, pathspecs, pattern)
	}
	return strings.Fields(string(out))
}

func chosen(line string) ([]string, error) {
	req, err := parseRequest(strings.Fields(line))
	if err != nil {
		return nil, err
	}
	sections, err := req.choose(someOptions)
	return names(sections), err
}

func TestRequests(t *testing.T) {
	gate := strings.Fields("lint install generated seeds replay durability power-cuts scripts test test-rest importing upgrade clients")
	for line, want := range map[string][]string{
		"":                gate,
		"release":         slices.Concat(gate, names(someOptions.release())),
		"--list explore":  names(someOptions.explore()),
		"fuzz soak quick": {"quick", "soak", "fuzz"},
	} {
		if got, err := chosen(line); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %v and error %v, want %v", line, got, err, want)
		}
	}
	for _, line := range []string{"--since main", "lints", "release soak", "release explore"} {
		if got, err := chosen(line); err == nil {
			t.Errorf("%q: got %v, want an error", line, got)
		}
	}
}

func TestNothingRunsTwice(t *testing.T) {
	all := someOptions.all()
	seen := map[string]bool{releaseList: true, exploreList: true}
	for _, text := range slices.Concat(names(all), commandsOf(all)) {
		prepares := strings.HasPrefix(text, ".ci/install") || strings.HasPrefix(text, "go build ")
		if seen[text] && !prepares {
			t.Errorf("got %q twice, want each section and each check in one place", text)
		}
		seen[text] = true
	}
	last := -1
	seedRanges := regexp.MustCompile(`--seeds (\d+)-(\d+)`)
	for _, m := range seedRanges.FindAllStringSubmatch(strings.Join(commandsOf(all), "\n"), -1) {
		from, _ := strconv.Atoi(m[1])
		if from <= last {
			t.Errorf("got %s after seed %d, want ranges that do not overlap", m[0], last)
		}
		last, _ = strconv.Atoi(m[2])
	}
}

func TestOnlyExploreHasFreshCases(t *testing.T) {
	other := someOptions
	other.freshSeed, other.freshSeeds, other.limit = 5678, 10, 10
	fixed := func(o options) []string { return commandsOf(slices.Concat(o.gate(), o.release())) }
	if got, want := fixed(other), fixed(someOptions); !slices.Equal(got, want) {
		t.Errorf("got %q with explore's options changed, want %q", got, want)
	}
	if got := commandsOf(other.explore())[1]; !strings.HasSuffix(got, "--seeds 5678000000-5678000001 --twice") {
		t.Errorf("got %q, want a fifth of ten seeds, from the fresh seed on", got)
	}
}

func TestGateCommands(t *testing.T) {
	got := commandsOf(someOptions.gate())
	for _, want := range []string{
		"make test",
		"build/ci/millrace sim --json --jobs 2 --seeds 7000000-7000029 --twice",
		"make upgrade UPGRADE='--limit 2h --from " + oldrelease.Last + "'",
	} {
		if !slices.Contains(got, want) {
			t.Errorf("got the commands %q, want %q among them", got, want)
		}
	}
}

// TestRaceCoversGoroutines requires that the race detector runs in each package of the product whose code or tests
// start goroutines.
func TestRaceCoversGoroutines(t *testing.T) {
	whole := slices.Concat(brokerPackages, clientPackages, cliPackages, helperPackages)
	const startsGoroutine = `^[[:space:]]*go [[:alnum:].]+\(|\.Go\(func`
	for _, file := range filesWith(t, startsGoroutine, "*.go", ":!.ci", ":!cmd/dev", ":!cmd/internal") {
		covers := func(pattern string) bool {
			prefix, below := strings.CutSuffix(path.Clean(pattern), "...")
			return prefix == path.Dir(file) || (below && strings.HasPrefix(file, prefix))
		}
		isStorageTest := strings.HasSuffix(file, "_test.go") && slices.ContainsFunc(storagePackages, covers)
		if !isStorageTest && !slices.ContainsFunc(whole, covers) {
			t.Errorf("%s starts goroutines: want its package in a list of race.go", file)
		}
	}
}

// TestNamedTestsExist finds a renamed test, which -run would silently leave out.
func TestNamedTestsExist(t *testing.T) {
	for dir, prefixes := range quickTests {
		for _, prefix := range prefixes {
			filesWith(t, "^func "+prefix, dir+"/*_test.go")
		}
	}
	named := regexp.MustCompile(`\bTest[A-Z]\w+`).FindAllString(strings.Join(commandsOf(someOptions.release()), " "), -1)
	for _, name := range named {
		filesWith(t, "^func "+name, "*_test.go")
	}
}

// TestUpdateCoversEveryPackage compares the packages whose tests have the flag -update with the recipe of `make update`.
func TestUpdateCoversEveryPackage(t *testing.T) {
	makefile, err := os.ReadFile(root + "/Makefile")
	if err != nil {
		t.Fatal(err)
	}
	_, recipe, _ := strings.Cut(string(makefile), "\nupdate:")
	recipe, _, _ = strings.Cut(recipe, "\n\n")
	var got, want []string
	for _, m := range regexp.MustCompile(`test -vet=off \./(\S+)`).FindAllStringSubmatch(recipe, -1) {
		got = append(got, m[1])
	}
	// The catalog's flag rewrites expected behaviour, which is a decision and not bookkeeping.
	for _, file := range filesWith(t, `flag\.Bool\("update"`, "*_test.go", ":!.ci", ":!node/catalog") {
		want = append(want, path.Dir(file))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("make update runs the tests of %v, want those of %v", got, want)
	}
}

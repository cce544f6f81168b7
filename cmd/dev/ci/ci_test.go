//go:build unix

package main

import (
	"os"
	"os/exec"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"millrace/cmd/internal/gate"
)

func commandsOf(o options) (lines []string) {
	for _, s := range o.sections() {
		for _, one := range s.steps {
			lines = append(lines, one.command)
		}
	}
	return lines
}

func TestSeedDecidesTheCases(t *testing.T) {
	o := options{seed: 7, rotation: turns + 1, seeds: 1000, limit: 2000, jobs: 2}
	got := commandsOf(o)
	for _, want := range []string{"7000000-7000049 --twice", "7000050-7000249", "7000250-7000262 --tiering --mirror",
		"7000263-7000412 --twice", "7000413-7001012", "7001013-7001050 --tiering --mirror", "7001051-7001150 --beyond", "--some 10 --seed 21", "--seed 2 --rotate",
		"7001151-7001151 --nodes 30 --scenario all", "-short' PACKAGES='./node/shard'"} {
		if !slices.ContainsFunc(got, func(line string) bool { return strings.Contains(line, want) }) {
			t.Errorf("got commands %q, want one with %q", got, want)
		}
	}
	o.mode = exploreMode
	for _, line := range commandsOf(o) {
		if strings.Contains(line, "--some") || strings.Contains(line, "--rotate") || strings.Contains(line, "PACKAGES='./node/shard'") {
			t.Errorf("explore runs %q, want no sample", line)
		}
	}
}

func TestEverySectionHasItsTurn(t *testing.T) {
	first := options{rotation: 1}
	all, runs := first.sections(), map[string]int{}
	for r := range rotation(turns) {
		chosen, leftOut, err := options{rotation: r + 1}.choose(nil)
		if err != nil || len(chosen)+len(leftOut) != len(all) {
			t.Fatalf("got %d chosen, %d left out and error %v, want %d sections", len(chosen), len(leftOut), err, len(all))
		}
		for _, s := range chosen {
			runs[s.name]++
		}
	}
	for _, s := range all {
		want := len(s.turns)
		inEveryGate := s.turns == nil && s.from == gateMode
		if inEveryGate || slices.Contains([]string{"lint", "scripts", "test", "seeds", "portable", "durability"}, s.name) {
			want = turns
		}
		if runs[s.name] != want {
			t.Errorf("section %s runs in %d of %d gates, want %d", s.name, runs[s.name], turns, want)
		}
		if named, _, err := first.choose([]string{s.name}); err != nil || len(named) != 1 {
			t.Errorf("naming %s gives %d sections and error %v, want one section", s.name, len(named), err)
		}
	}
}

func TestReleaseRunsEverySection(t *testing.T) {
	o := options{mode: releaseMode, rotation: 1}
	chosen, leftOut, err := o.choose(nil)
	if err != nil || leftOut != nil || len(chosen) != len(o.sections()) {
		t.Errorf("got %d sections, %v left out and error %v, want all sections", len(chosen), names(leftOut), err)
	}
}

func TestBuildSettings(t *testing.T) {
	got := strings.Join(buildSettings("-p=1"), " ")
	if !strings.HasPrefix(got, "GOFLAGS=-p=1 ") {
		t.Errorf("got %s, want the caller's flags kept", got)
	}
	for _, setting := range []string{"-trimpath", "CGO_ENABLED=0", "github.com/aws/...=-l"} {
		if !strings.Contains(got, setting) {
			t.Errorf("got %s, want %s in it", got, setting)
		}
	}
}

func TestParseRequest(t *testing.T) {
	for line, want := range map[string]request{
		"":                     {},
		"quick":                {names: []string{"quick"}},
		"--since main --list":  {since: "main", list: true},
		"--since release":      {since: "release"},
		"--list release soak":  {mode: releaseMode, list: true, names: []string{"soak"}},
		"explore seeds beyond": {mode: exploreMode, names: []string{"seeds", "beyond"}},
	} {
		if got, err := parseRequest(strings.Fields(line)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v and error %v, want %+v", line, got, err, want)
		}
	}
	for _, line := range []string{"--since", "--since main lint", "release --since main"} {
		if got, err := parseRequest(strings.Fields(line)); err == nil {
			t.Errorf("%q: got %+v, want an error", line, got)
		}
	}
}

func TestRotationFollowsTheTree(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	commit := func(contents string) rotation {
		c := exec.Command("sh", "-ec", `git init -q; echo "$0" >file; git add file
git -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m change`, contents)
		c.Dir = dir
		c.Env = []string{"PATH=" + os.Getenv("PATH")} // without the user's git configuration
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		r, err := treeRotation(dir)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	if a, again, b := commit("a"), commit("a"), commit("b"); a != again || a == b {
		t.Errorf("got rotations %d, %d and %d, want a change only with the third commit's new tree", a, again, b)
	}
}

// TestRaceCoversGoroutines requires that the sections race and race-clients have the product's packages that start goroutines.
func TestRaceCoversGoroutines(t *testing.T) {
	if _, err := os.Stat("../../../.git"); err != nil {
		t.Skip("not in a git repository: ", err)
	}
	files, err := exec.Command("git", "-C", "../../..", "grep", "-lE", `^[[:space:]]*go [[:alnum:].]+\(|\.Go\(func`, "--",
		"*.go", ":!*_test.go", ":!.ci", ":!cmd/dev", ":!cmd/internal", ":!cmd/millrace/internal/simcmd").Output()
	if err != nil {
		t.Fatal(err)
	}
	for file := range strings.FieldsSeq(string(files)) {
		covers := func(pattern string) bool {
			prefix, below := strings.CutSuffix(path.Clean(pattern), "...")
			return prefix == path.Dir(file) || (below && strings.HasPrefix(file, prefix))
		}
		if !slices.ContainsFunc(slices.Concat(brokerPackages, clientPackages), covers) {
			t.Errorf("%s starts goroutines: want its package in brokerPackages or clientPackages", file)
		}
	}
}

func TestRunner(t *testing.T) {
	report := step{command: `echo '{"passed":5}' >>"$` + gate.CountsVariable + `"`}
	failing := section{name: "bad", steps: commands("echo the reason; false", "true")}
	control := func(command string) []section {
		return []section{{name: "x", steps: []step{{command: command, wantFailure: "\nRACE"}}}}
	}
	leftOut := []section{{name: "slow", turns: []int{2, 5}}}
	good := section{name: "good", steps: []step{report, {command: "true"}}}
	for _, c := range []struct {
		name      string
		sections  []section
		keepGoing bool
		passes    bool
		want      []string
	}{
		{"both lanes", []section{{name: "sim", lane: background, steps: commands("true")}, good}, false, true, []string{"\n7 passed, 0 failed\n"}},
		{"the gate stops", []section{failing, good}, false, false, []string{"the reason", "sections that failed: bad\n0 passed, 1 failed\n"}},
		{"explore goes on", []section{failing, good}, true, false, []string{"\n6 passed, 1 failed\n"}},
		{"a failure ends the other lane", []section{{name: "sim", lane: background, steps: commands("sleep 600")}, failing}, false, false,
			[]string{"sections that failed: bad\n0 passed, 1 failed\n"}},
		{"a reported failure", []section{{name: "x", steps: []step{{command: `echo '{"failed":2}'`, read: readSeeds}}}}, false, false, []string{"0 passed, 2 failed\n"}},
		{"a control that fails", control("echo RACE; false"), false, true, []string{"\n1 passed, 0 failed\n"}},
		{"a control that passes", control("echo RACE"), false, false, []string{"want a failure"}},
		{"a control that fails for another reason", control("false"), false, false, []string{"want a failure"}},
		{"skipped and left out", []section{{name: "x", steps: commands("echo skipped: a TestSlow")}}, false, true,
			[]string{"   skipped: a TestSlow\n", "left out [turns]: slow [2 5]\n"}},
		{"a section that cannot run", []section{good, {name: "x", steps: commands(`echo skipped: no root; echo '{"skipped":1}' >>"$` + gate.CountsVariable + `"`)}},
			false, true, []string{"== x: skipped, 0 passed, 0 failed", "   skipped: no root\n", "\n6 passed, 0 failed\n"}},
		{"an unmet requirement", []section{good, {name: "x", steps: []step{requiring("false", requirement{"true", "a"}, requirement{"false", "no history"})}}},
			false, true, []string{"   skipped: no history\n", "sections that skipped: x\n6 passed, 0 failed\n"}},
		{"a met requirement", []section{{name: "x", steps: []step{requiring("false", requirement{"true", "a"})}}}, false, false, []string{"0 passed, 1 failed\n"}},
		{"a section that runs alone is last", []section{{name: "x", lane: alone, steps: commands("true")}, {name: "sim", lane: background, steps: commands("false")}},
			true, false, []string{"of CPU\n== x: passed"}},
		{"no test ran", []section{{name: "x", steps: []step{{command: "true", read: readTests}}}}, false, false, []string{"no check ran"}},
	} {
		var out strings.Builder
		r := &runner{dir: t.TempDir(), keepGoing: c.keepGoing, leftOut: leftOut, out: &out}
		if got := r.run(t.Context(), c.sections); got != c.passes {
			t.Errorf("%s: passed is %v, want %v", c.name, got, c.passes)
		}
		for _, want := range c.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: got output\n%s\nwant %q in it", c.name, &out, want)
			}
		}
	}
}

func TestReadTests(t *testing.T) {
	const events = `{"Action":"output","Package":"a","Test":"TestGood","Output":"noise\n"}
{"Action":"pass","Package":"a","Test":"TestGood/sub"}
{"Action":"skip","Package":"a","Test":"TestGood/root"}
{"Action":"pass","Package":"a","Test":"TestGood"}
{"Action":"skip","Package":"a","Test":"TestSlow"}
{"Action":"skip","Package":"untested"}
{"Action":"output","Package":"a","Test":"TestBad/sub","Output":"got 1, want 2\n"}
{"Action":"fail","Package":"a","Test":"TestBad/sub"}
{"Action":"fail","Package":"a","Test":"TestBad"}
{"Action":"fail","Package":"a"}
{"Action":"output","Package":"b","Test":"TestHangs","Output":"panic: test timed out\n"}
{"Action":"fail","Package":"b"}
`
	var log strings.Builder
	got, err := readTests(strings.NewReader(events), &log)
	if want := (gate.Counts{Passed: 1, Failed: 2}); got != want || err != nil {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if want := "skipped: a TestGood/root\nskipped: a TestSlow\ngot 1, want 2\npanic: test timed out\n"; log.String() != want {
		t.Errorf("got log %q, want %q", &log, want)
	}
}

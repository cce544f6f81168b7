//go:build unix

package main

import (
	"strings"
	"testing"

	"millrace/cmd/internal/gate"
)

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

func TestRunner(t *testing.T) {
	report := step{command: `echo '{"passed":5}' >>"$` + gate.CountsVariable + `"`}
	failing := section{name: "bad", steps: commands("echo the reason; false", "true")}
	control := func(command string) []section {
		return []section{{name: "x", steps: []step{{command: command, wantFailure: "\nRACE"}}}}
	}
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
		{"a test that skips", []section{{name: "x", steps: commands("echo skipped: a TestSlow")}}, false, true,
			[]string{"   skipped: a TestSlow\n"}},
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
		dir := t.TempDir()
		r := &runner{dir: dir, records: records{dir: dir}, keepGoing: c.keepGoing, out: &out}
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

// TestAFailureInAnySectionFailsItsList keeps the names and lanes of the real lists, and replaces their commands.
func TestAFailureInAnySectionFailsItsList(t *testing.T) {
	for _, req := range []request{{}, {list: exploreList}, {list: releaseList}} {
		list, err := req.choose(options{})
		if err != nil {
			t.Fatal(err)
		}
		tried := map[lane]bool{}
		for _, bad := range list {
			if req.list != "" && tried[bad.lane] {
				continue // of the long lists, one section of each lane
			}
			tried[bad.lane] = true
			var sections []section
			for _, s := range list {
				s.steps = nil
				if s.name == bad.name {
					s.steps = commands("true", "false")
				}
				sections = append(sections, s)
			}
			var out strings.Builder
			dir := t.TempDir()
			r := &runner{dir: dir, records: records{dir: dir}, keepGoing: req.list != "", out: &out}
			passed := r.run(t.Context(), sections)
			want := "sections that failed: " + bad.name + "\n1 passed, 1 failed\n"
			if passed || !strings.HasSuffix(out.String(), want) {
				t.Errorf("got passed = %v and\n%s\nwant a failure that ends with %q", passed, &out, want)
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

package main

import (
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
	o := options{seed: 7, seeds: 1000, limit: 2000, jobs: 2}
	got := commandsOf(o)
	for _, want := range []string{"7000000-7000199 --twice", "7000200-7000999", "7001000-7001049 --tiering --mirror", "7001050-7001149 --beyond", "--some 10 --seed 7", "--seed 7 --rotate",
		"EXCEPT='node node/store partition sim/trial wal cmd/millrace'", "EXCEPT='node/shard node'"} {
		if !slices.ContainsFunc(got, func(line string) bool { return strings.Contains(line, want) }) {
			t.Errorf("got commands %q, want one with %q", got, want)
		}
	}
	o.explore = true
	for _, line := range commandsOf(o) {
		if strings.Contains(line, "--some") || strings.Contains(line, "--rotate") || strings.Contains(line, "EXCEPT") {
			t.Errorf("explore runs %q, want no sample", line)
		}
	}
}

func TestEverySectionHasItsTurn(t *testing.T) {
	runs := map[string]int{}
	for seed := range uint64(turns) {
		chosen, err := options{seed: seed}.choose(nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range chosen {
			runs[s.name]++
		}
	}
	for _, s := range (options{}).sections() {
		want := turns
		if s.turn != 0 {
			want = 1
		}
		if runs[s.name] != want {
			t.Errorf("section %s runs in %d of %d gates, want %d", s.name, runs[s.name], turns, want)
		}
		if named, err := (options{}).choose([]string{s.name}); err != nil || len(named) != 1 {
			t.Errorf("naming %s gives %d sections and error %v, want one section", s.name, len(named), err)
		}
	}
}

func TestRunner(t *testing.T) {
	report := step{command: `echo '{"passed":5}' >>"$` + gate.CountsVariable + `"`}
	failing := section{name: "bad", steps: commands("echo the reason; false", "true")}
	good := section{name: "good", steps: []step{report, {command: "true"}}}
	for _, c := range []struct {
		name      string
		sections  []section
		keepGoing bool
		passes    bool
		want      []string
	}{
		{"both lanes", []section{{name: "sim", background: true, steps: commands("true")}, good}, false, true, []string{"\n7 passed, 0 failed\n"}},
		{"the gate stops", []section{failing, good}, false, false, []string{"the reason", "sections that failed: bad\n0 passed, 1 failed\n"}},
		{"explore goes on", []section{failing, good}, true, false, []string{"\n6 passed, 1 failed\n"}},
		{"a failure ends the other lane", []section{{name: "sim", background: true, steps: commands("sleep 600")}, failing}, false, false,
			[]string{"sections that failed: bad\n0 passed, 1 failed\n"}},
		{"a reported failure", []section{{name: "x", steps: []step{{command: `echo '{"failed":2}'`, read: readSeeds}}}}, false, false, []string{"0 passed, 2 failed\n"}},
		{"no test ran", []section{{name: "x", steps: []step{{command: "true", read: readTests}}}}, false, false, []string{"no check ran"}},
	} {
		var out strings.Builder
		r := &runner{dir: t.TempDir(), keepGoing: c.keepGoing, out: &out}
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
{"Action":"pass","Package":"a","Test":"TestGood"}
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
	if want := "got 1, want 2\npanic: test timed out\n"; log.String() != want {
		t.Errorf("got log %q, want %q", &log, want)
	}
}

//go:build unix

package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// clone is a repository with one commit, and the directory of its runner's results.
type clone struct {
	t            *testing.T
	dir, results string
}

func newClone(t *testing.T) clone {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	c := clone{t, t.TempDir(), t.TempDir()}
	c.shell("git init -q; echo a >file; git add file; " + commitAll)
	return c
}

const commitAll = "git -c user.name=test -c user.email=test@example.com commit -qam change"

func (c clone) shell(script string) {
	c.t.Helper()
	command := exec.Command("sh", "-ec", script)
	command.Dir = c.dir
	command.Env = []string{"PATH=" + os.Getenv("PATH")} // without the user's git configuration
	if out, err := command.CombinedOutput(); err != nil {
		c.t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// runner returns a runner as it starts now, and its output.
func (c clone) runner(seed uint64) (*runner, *strings.Builder) {
	out := new(strings.Builder)
	return &runner{dir: c.results, keepGoing: true, records: openRecords(c.dir, c.results, seed), out: out}, out
}

func TestReleaseContinues(t *testing.T) {
	c := newClone(t)
	sections := []section{
		{name: "gate", steps: commands("true", "true")},
		{name: "sim", lane: background, steps: commands("true")},
		{name: "needs-a-fix", steps: commands("test -e " + c.results + "/fixed")},
	}
	gate, _ := c.runner(1)
	gate.run(t.Context(), sections[:1])
	for _, want := range []struct {
		passes            bool
		passedBefore, sum string
	}{
		{false, "1 of 3 sections: gate\n", "\n3 passed, 1 failed\n"},
		{true, "2 of 3 sections: gate sim\n== needs-a-fix: passed", "\n4 passed, 0 failed\n"},
		{true, "3 of 3 sections: gate sim needs-a-fix\nall sections:", "\n4 passed, 0 failed\n"},
	} {
		r, out := c.runner(1)
		passed := r.run(t.Context(), r.resume(sections))
		printed := strings.Contains(out.String(), want.passedBefore) && strings.HasSuffix(out.String(), want.sum)
		if passed != want.passes || !printed {
			t.Errorf("got passed = %v and\n%s\nwant %#v", passed, out, want)
		}
		c.shell("touch " + c.results + "/fixed")
	}
}

func TestWhatCountsAsPassedOnACommit(t *testing.T) {
	const edit, undo = "echo b >file", "git checkout -q file"
	for name, x := range map[string]struct {
		before, during, after string
		skips, counts         bool
		otherSeed             uint64
	}{
		"the same commit":         {counts: true},
		"an edit that is undone":  {after: edit + ";" + undo, counts: true},
		"another commit":          {after: edit + ";" + commitAll},
		"another seed":            {otherSeed: 1},
		"an edit afterwards":      {after: edit},
		"a new file afterwards":   {after: "touch new"},
		"a run with an edit":      {before: edit, after: undo},
		"an edit during the run":  {during: edit, after: undo},
		"a commit during the run": {during: edit + ";" + commitAll, after: "git checkout -q HEAD~"},
		"a failure":               {during: "false"},
		"a skipped step":          {skips: true},
	} {
		c := newClone(t)
		sections := []section{{name: "x", steps: commands("true")}}
		earlier, _ := c.runner(1) // its pass must not outlast the next run
		earlier.run(t.Context(), sections)
		sections[0].steps = commands("cd " + c.dir + "\n" + x.during)
		if x.skips {
			sections[0].steps = append(sections[0].steps, requiring("true", requirement{"false", "never"}))
		}
		c.shell(x.before)
		r, _ := c.runner(1)
		r.env = []string{"GIT_CONFIG_GLOBAL=" + os.DevNull}
		r.run(t.Context(), sections)
		c.shell(x.after)
		next, out := c.runner(1 + x.otherSeed)
		if got := next.resume(sections) == nil; got != x.counts {
			t.Errorf("%s: the section counts as passed: got %v, want %v; output: %s", name, got, x.counts, out)
		}
	}
}

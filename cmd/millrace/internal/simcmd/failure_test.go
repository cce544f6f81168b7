package simcmd

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"millrace/sim/story"
	"millrace/sim/trial"
)

// wantScreen checks that the output of a failure fits on a screen and has some texts. Lines with a file name may be
// longer, since a command must stay on one line.
func wantScreen(t *testing.T, code int, output string, texts ...string) {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(output), "\n")
	wide := slices.ContainsFunc(lines, func(line string) bool {
		return utf8.RuneCountInString(line) > 120 && !strings.Contains(line, "plan")
	})
	if code != 1 || len(lines) > 40 || wide {
		t.Errorf("got exit code %d and\n%s\nwant 1, and at most 40 lines of 120 columns", code, output)
	}
	for _, text := range texts {
		if !strings.Contains(output, text) {
			t.Errorf("got\n%s\nwant %q in it", output, text)
		}
	}
}

func TestFailureFitsOnScreen(t *testing.T) {
	t.Setenv("MILLRACE_TEST_MAIN", "1")
	p := trial.DrawNodes(1, 7)
	p.World.Steps = 20_000
	file := save(t, p.String())[0]
	for _, mode := range []string{"--seed=5", "--seeds=5-5"} {
		args := []string{"--plan", file, "--plans", t.TempDir(), mode}
		code, out, errs := execute(t, false, args...)
		wantScreen(t, code, errs+out, "Check D17 failed", "ACTIVE FAULTS", "millrace sim --seed 5 "+planFlag(file))
		if _, out, _ = execute(t, true, args...); !strings.Contains(out, `"report`) {
			t.Errorf("%s: got %s, want JSON with a report", mode, out)
		}
	}
}

func TestFailureOfShardFitsOnScreen(t *testing.T) {
	long := slices.Repeat([]string{strings.Repeat("é", 500), strings.Repeat("a word ", 500)}, 100)
	r := story.Report{Message: "lost\n" + strings.Join(long, "\n")}
	for i := range 5 {
		r.State = append(r.State, story.Section{Title: fmt.Sprint("SECTION ", i), Lines: long})
	}
	r.State = append(r.State, story.Section{Title: "ACTIVE FAULTS", Lines: []string{"link cut"}})
	text, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	const flags, withMutant = `"nodes":3`, `"nodes":3,"mutant":"bug"`
	code, out, errs := merge(t, false, seedShard(1, flags, withMutant), seedShard(2, flags, withMutant,
		`"passed":2,"failures":{}`, `"passed":1,"failures":{"4":"lost"},"reports":{"4":`+string(text)+`}`))
	wantScreen(t, code, errs+out, "SECTION 4", "link cut", "millrace sim --seed 4 --nodes 3 --mutant bug")
}

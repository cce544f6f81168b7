package simtestcmd

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/testkit/wasmtest"
)

// The replay is pasted into a shell, in a copy of the module, with other GOFLAGS.
func TestAFailureReplaysElsewhere(t *testing.T) {
	t.Parallel()
	batch := command(t, "--run", "Random|Skips", "--seeds", "1-3",
		"--env", "CUSTOMER=Ann O'Hara", "--time-limit", "20m")
	first := expect(t, batch, cli.ExitFailed, "the order of Ann O'Hara is lost",
		"6 runs: 2 passed, 1 failed, 3 skipped")
	failure, _, _ := strings.Cut(first.out, "seeds 1-3")
	_, line, _ := strings.Cut(failure, "replay: millrace ")

	elsewhere := t.TempDir()
	if err := os.CopyFS(elsewhere, os.DirFS(module)); err != nil {
		t.Fatal(err)
	}
	replay := exec.CommandContext(t.Context(), "sh", "-c", `"$0" `+line, batch.Path)
	replay.Dir = filepath.Join(elsewhere, "notests")
	replay.Env = append(batch.Env,
		"GOFLAGS=-race -cover '-ldflags=-s -w' -gcflags=all=-N -json -mod=mod", "TZ=Asia/Tokyo")
	again, _, _ := strings.Cut(expect(t, replay, cli.ExitFailed).out, "seed 2, 1 run")
	if again != failure {
		t.Errorf("got the replay\n%s\nwant\n%s", again, failure)
	}
}

func TestSeedsDifferAndRepeat(t *testing.T) {
	t.Parallel()
	args := []string{"--run", "Random", "--seeds", "1-6", "--json", "--verbose"}
	first := expect(t, command(t, append(args, "--jobs", "1")...), cli.ExitFailed)
	if second := run(t, command(t, append(args, "--jobs", "4", "--twice")...)); second != first {
		t.Errorf("got %v\nwant %v", second, first)
	}
	r, outputs := first.report(t), map[string]bool{}
	for i, got := range r.Runs {
		outputs[got.Output] = true
		isFailure := got.Status == "failed" && got.Cause == "test"
		if got.Seed != uint64(i+1) || isFailure != (got.Seed == 2 || got.Seed == 4) || got.Virtual < 10 {
			t.Errorf("got %+v, want seed %d with minutes of virtual time, and failures of 2 and 4", got, i+1)
		}
	}
	if r.OK || r.Passed != 4 || r.Failed != 2 || len(outputs) != 6 {
		t.Errorf("got %+v, want 4 passes and 2 failures, all with different output", r)
	}
}

func TestOrdinaryTestsWorkInIsolation(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "written")
	c := command(t, "--run", "Works", "--seeds", "1-2", "--env", "MACHINE_FILE="+file)
	c.Env = append(c.Env, "MACHINE_SECRET=1")
	expect(t, c, cli.ExitOK, "16 runs: 16 passed, 0 failed, 0 skipped")
	for _, name := range []string{file, filepath.Join(module, "new.txt")} {
		if _, err := os.Stat(name); err == nil {
			t.Errorf("got the file %s, want none", name)
		}
	}
}

func TestSubtestsAreSelected(t *testing.T) {
	t.Parallel()
	expect(t, command(t, "--run", "Subtests/good"), cli.ExitOK, "--- PASS: TestSubtests/good")
	expect(t, command(t, "--run", "Subtests/bad"), cli.ExitFailed, "--run '^TestSubtests$/bad' --seed 1")
}

func TestDifference(t *testing.T) {
	result := func(output, hash string) wasmtest.Result { return wasmtest.Result{Output: []byte(output), Hash: hash} }
	for want, second := range map[string]wasmtest.Result{
		"":                                 result("a\nb", "1"),
		"from line 2:\n  <   b\n  >   c":   result("a\nc", "2"),
		"  <   b\n  >   (the output ends)": result("a", "2"),
		"the hashes are 1 and 2":           result("a\nb", "2"),
	} {
		got := difference(result("a\nb", "1"), second)
		if !strings.HasSuffix(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want it to end in %q", got, want)
		}
	}
}

//go:build unix

package children

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// family is a shell with a child that it does not wait for. Both hold their standard output open while they live.
const family = "sleep 3600 & echo started; exec sleep 3600"

// awaitEnd starts a command, calls end once it has printed a line, and waits until no process has its output open.
func awaitEnd(t *testing.T, c *exec.Cmd, end func()) {
	t.Helper()
	pipe, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	out := bufio.NewReader(pipe)
	if line, err := out.ReadString('\n'); line != "started\n" {
		t.Fatalf("got the line %q and the error %v, want started", line, err)
	}
	end()
	if rest, err := io.ReadAll(out); err != nil || len(rest) > 0 {
		t.Errorf("got the output %q and the error %v, want its end", rest, err)
	}
	if err := c.Wait(); err == nil {
		t.Error("got exit status 0, want a killed process")
	}
}

func TestKillEndsDescendants(t *testing.T) {
	g, c := Of(t), exec.Command("sh", "-c", family)
	g.Add(c)
	awaitEnd(t, c, g.Kill)
}

func TestKilledTestLeavesNoProcess(t *testing.T) {
	const variable = "MILLRACE_TEST_VICTIM"
	if os.Getenv(variable) != "" {
		c := exec.Command("sh", "-c", family)
		c.Stdout = os.Stdout
		Of(t).Add(c)
		t.Fatal(c.Run())
	}
	victim := exec.Command(os.Args[0], "-test.run=^TestKilledTestLeavesNoProcess$")
	victim.Env = append(os.Environ(), variable+"=1", "TMPDIR="+t.TempDir())
	Of(t).Add(victim)
	awaitEnd(t, victim, func() {
		if err := victim.Process.Kill(); err != nil {
			t.Error(err)
		}
	})
}

// TestReportsAreErrors writes where the race detector would. CI's section race-cli plants a real race.
func TestReportsAreErrors(t *testing.T) {
	g, err := Open()
	if err != nil {
		t.Fatal(err)
	}
	c := exec.Command("sh", "-c", `eval "$GORACE"; echo 'WARNING: DATA RACE' >"$log_path.1"`)
	g.Add(c)
	if err := c.Run(); err != nil {
		t.Error(err)
	}
	if err := g.Close(); err == nil || !strings.Contains(err.Error(), "DATA RACE") {
		t.Errorf("got the error %v, want the report", err)
	}
}

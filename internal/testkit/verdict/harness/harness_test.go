//go:build unix

package harness

import (
	"io"
	"strings"
	"testing"
	"time"

	"millrace/internal/testkit/verdict"
)

func TestIdleAndFailingProgramsFail(t *testing.T) {
	for script, want := range map[string]string{"echo {brokers}": "never connected", "echo $MILLRACE_BROKERS; exit 3": "exit status 3"} {
		report, err := Run(t.Context(), Options{Command: []string{"sh", "-c", script}, Nodes: 1, Rounds: 1, Patience: time.Minute,
			Output: io.Discard, Say: func(verdict.Time, string) {}})
		if err != nil {
			t.Fatal(err)
		}
		if report.Passed || !strings.Contains(report.Findings[0].Title, want) || !strings.HasPrefix(report.Output, "127.0.0.1:") {
			t.Errorf("%s: got %+v, want the failure %q and an address in the output", script, report, want)
		}
	}
}

// Closing the watchdog's input is what the kernel does when the harness is killed.
func TestWatchdogKillsDescendants(t *testing.T) {
	started, output := io.Pipe()
	p, err := startProcess([]string{"sh", "-c", "trap '' TERM; sleep 600 & echo; wait"}, nil, output)
	if err != nil {
		t.Fatal(err)
	}
	defer p.kill()
	if _, err := started.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	p.lifeline.Close()
	select {
	case <-p.drained:
	case <-time.After(time.Minute):
		t.Error("a descendant still has the output open, want it killed")
	}
}

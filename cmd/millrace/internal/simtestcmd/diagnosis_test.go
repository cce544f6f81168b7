package simtestcmd

import (
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
)

func TestFailuresSayWhy(t *testing.T) {
	t.Parallel()
	want := map[string]struct{ cause, text string }{
		"TestSpins":     {"never-blocks", "never blocks, in example.com/shop.spin at " + markedPlace(t, "TestSpins")},
		"TestPolls":     {"never-blocks", "a loop never blocks, in example.com/shop.TestPolls at "},
		"TestHangs":     {"time-limit", "example.com/shop.awaitOrder\n        " + markedPlace(t, "TestHangs")},
		"TestLeaks":     {"memory", markedPlace(t, "TestLeaks")},
		"TestFillsDisk": {"memory", "out of memory"},
		"TestRecurses":  {"memory", "example.com/shop.recurse"},
		"TestPanics":    {"exit", "panic: no such order"},
		"TestWild":      {"exit", "trace:\n\t.example.com_shop.read(i32) i32\n\t.example.com_shop.TestWild"},
		"TestExits":     {"exit", "unexpected call to os.Exit(0)"},
	}
	args := []string{
		"--run", "Spins|Polls|Hangs|Leaks|FillsDisk|Recurses|Panics|Wild|Exits", "--json", "--twice",
		"--step-limit", "50000000", "--max-memory", "64MiB", "--time-limit", "45m",
	}
	r := expect(t, command(t, args...), cli.ExitFailed).report(t)
	if r.Failed != len(want) {
		t.Errorf("got %d failures, want %d", r.Failed, len(want))
	}
	for _, got := range r.Runs {
		if w := want[got.Test]; got.Cause != w.cause || !strings.Contains(got.Output+got.Diagnosis, w.text) {
			t.Errorf("%s: got %s and\n%s%s\nwant %s and %q",
				got.Test, got.Cause, got.Output, got.Diagnosis, w.cause, w.text)
		}
		if strings.Contains(got.Diagnosis, "runtime.") || strings.Contains(got.Diagnosis, "testing.") {
			t.Errorf("%s: got\n%s\nwant no frames of the runtime or of package testing", got.Test, got.Diagnosis)
		}
		if !strings.HasSuffix(got.Replay, "--time-limit 45m0s --step-limit 50000000 --max-memory 67108864") {
			t.Errorf("got the replay %q, want all limits in it", got.Replay)
		}
	}
}

func TestAFailedStartIsAFailure(t *testing.T) {
	t.Parallel()
	expect(t, command(t, "--env", "PANIC_IN_INIT=1"), cli.ExitFailed, "panic: no configuration",
		"replay: millrace sim test example.com/shop --seed 1 --env 'PANIC_IN_INIT=1'")
}

// dialFromGuest lets a guest dial a server of this test, which it must not reach.
func dialFromGuest(t *testing.T, listenAt, host, note string) {
	t.Helper()
	server, err := net.Listen("tcp", listenAt)
	if err != nil {
		t.Skip(err)
	}
	defer server.Close()
	_, port, _ := net.SplitHostPort(server.Addr().String())
	expect(t, command(t, "--run", "Dials", "--env", "SERVER="+net.JoinHostPort(host, port)), cli.ExitFailed, note)
	server.(*net.TCPListener).SetDeadline(time.Now().Add(10 * time.Millisecond))
	if c, err := server.Accept(); err == nil {
		t.Errorf("got a connection from %s, want none", c.RemoteAddr())
	}
}

func TestAGuestReachesNoServerOfTheMachine(t *testing.T) {
	t.Parallel()
	t.Run("loopback", func(t *testing.T) { dialFromGuest(t, "127.0.0.1:0", "localhost", "refused") })
	t.Run("name", func(t *testing.T) {
		name, err := os.Hostname()
		if err != nil || strings.HasSuffix(name, "localhost") {
			t.Skip("this machine has no name of its own")
		}
		dialFromGuest(t, name+":0", name, "note: the test has dialled the outside host "+name)
	})
	t.Run("interface", func(t *testing.T) {
		addresses, _ := net.InterfaceAddrs()
		for _, a := range addresses {
			if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
				ip := n.IP.String()
				dialFromGuest(t, net.JoinHostPort(ip, "0"), ip, "note: the test has dialled the outside host ")
				return
			}
		}
		t.Skip("this machine has only loopback addresses")
	})
}

// The guest's network is in memory, so these names reach no resolver.
func TestAnIgnoredDialOfAnOutsideHostIsNoPass(t *testing.T) {
	t.Parallel()
	ignoring := func(server string, more ...string) *exec.Cmd {
		return command(t, append(more, "--run", "IgnoresErrors", "--seeds", "1-2", "--env", "SERVER="+server)...)
	}
	for _, got := range expect(t, ignoring("db.test:5432", "--json"), cli.ExitFailed).report(t).Runs {
		if got.Cause != "outside-host" || !strings.Contains(got.Diagnosis, "the outside host db.test,") {
			t.Errorf("got %s and %q, want outside-host and the host's name", got.Cause, got.Diagnosis)
		}
	}
	expect(t, ignoring("192.0.2.1:5432"), cli.ExitFailed, "the outside host 192.0.2.1:5432", "replay: ")
	expect(t, ignoring("db.test:5432", "--env", "SKIP=1"), cli.ExitInconclusive, "the outside host db.test,")
	expect(t, ignoring("db.invalid:5432"), 0, "the outside host db.invalid,", "2 passed")
	expect(t, ignoring("localhost:14500"), 0, "2 passed")
}

func TestExcludedTestFilesAreNamed(t *testing.T) {
	t.Parallel()
	expect(t, command(t, "./mixed"), 0, "1 passed", "the tests in example.com/shop/mixed/host_test.go have not run")
}

func TestCgoIsNamed(t *testing.T) {
	t.Parallel()
	expect(t, command(t, "./withcgo"), cli.ExitFailed, "WebAssembly has no cgo",
		"example.com/shop/driver, imported by example.com/shop/withcgo", "millrace chaos")
}

func TestNoTestIsNoPass(t *testing.T) {
	t.Parallel()
	for hint, args := range map[string][]string{
		"no test matches --run Nothing": {"--run", "Nothing"},
		"each test was skipped":         {"--run", "Skips"},
		"no subtest that --run selects": {"--run", "Subtests/nothing"},
		"no test files":                 {"./notests"},
	} {
		expect(t, command(t, args...), cli.ExitInconclusive, "no test ran", hint)
	}
}

func TestUsage(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{
		{"--seeds", "3-1"}, {"--seeds", "1-2", "--seed", "1"}, {"--run", "("}, {"--jobs", "0"}, {"--env", "NAME"},
		{"--env", "MILLRACE_SEED=1"}, {"--max-memory", "5GiB"}, {"--time-limit", "0"}, {"--step-limit", "0"},
	} {
		expect(t, command(t, args...), cli.ExitUsage, args[0])
	}
}

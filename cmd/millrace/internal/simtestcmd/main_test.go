package simtestcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
)

const (
	mainVariable = "MILLRACE_TEST_MAIN"
	module       = "testdata/shop"
)

// TestMain lets the test binary stand in for millrace, also as the second process of --twice.
func TestMain(m *testing.M) {
	if os.Getenv(mainVariable) == "" {
		os.Exit(m.Run())
	}
	s := cli.NewSession(cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr})
	root, sim := &cobra.Command{Use: "millrace"}, &cobra.Command{Use: "sim"}
	root.AddCommand(sim)
	sim.AddCommand(Command(s))
	s.ConfigureRoot(root)
	os.Exit(s.Execute(context.Background(), root, os.Args[1:]))
}

// ended is the result of a command.
type ended struct {
	out, messages string
	exit          int
}

func (e ended) String() string {
	return fmt.Sprintf("exit code %d and\n%s%s", e.exit, e.out, e.messages)
}

// compileOnce keeps parallel tests from compiling the same guest.
var compileOnce sync.Once

// command returns `millrace sim test` in the module.
func command(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	if testing.Short() {
		t.Skip("compiles the standard library for WebAssembly")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	build := func(args ...string) *exec.Cmd {
		c := exec.CommandContext(t.Context(), self, append([]string{"sim", "test"}, args...)...)
		c.Dir, c.Env = module, append(os.Environ(), mainVariable+"=1", "GOWORK=off")
		return c
	}
	compileOnce.Do(func() { run(t, build("--run", "TestSkips")) })
	return build(args...)
}

func run(t *testing.T, c *exec.Cmd) ended {
	t.Helper()
	var out, messages bytes.Buffer
	c.Stdout, c.Stderr = &out, &messages
	err := c.Run()
	if c.ProcessState == nil {
		t.Fatal(err)
	}
	return ended{out.String(), messages.String(), c.ProcessState.ExitCode()}
}

// expect runs a command, and checks its exit code and some of what it prints.
func expect(t *testing.T, c *exec.Cmd, exit int, texts ...string) ended {
	t.Helper()
	e := run(t, c)
	if e.exit != exit {
		t.Fatalf("got %v\nwant exit code %d", e, exit)
	}
	for _, text := range texts {
		if !strings.Contains(e.out+e.messages, text) {
			t.Errorf("got %v\nwant %q in it", e, text)
		}
	}
	return e
}

// jsonReport is the output of --json as a script reads it.
type jsonReport struct {
	OK                      bool
	Passed, Failed, Skipped int
	Runs                    []struct {
		Package, Test, Status, Cause, Diagnosis, Hash, Output, Replay string
		Seed                                                          uint64
		Virtual                                                       float64 `json:"virtual_seconds"`
	}
}

func (e ended) report(t *testing.T) (r jsonReport) {
	t.Helper()
	if err := json.Unmarshal([]byte(e.out), &r); err != nil {
		t.Fatalf("got %v\nwant JSON: %v", e, err)
	}
	return r
}

// markedPlace returns the file and line that a comment marks for a test of the module.
func markedPlace(t *testing.T, test string) string {
	t.Helper()
	source, err := os.ReadFile(filepath.Join(module, "broken_test.go"))
	before, _, found := strings.Cut(string(source), "// the place of "+test)
	if !found {
		t.Fatalf("got no marked place of %s, want one: %v", test, err)
	}
	return fmt.Sprint("example.com/shop/broken_test.go:", strings.Count(before, "\n")+1)
}

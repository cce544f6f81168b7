//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"millrace/cmd/internal/buildflags"
)

// resultsDir has each section's log and record.
const resultsDir = "build/ci"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	passed, err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "ci:", err)
		os.Exit(2)
	}
	if !passed {
		os.Exit(1)
	}
}

// request is the parsed command line.
type request struct {
	mode  mode
	list  bool
	since string
	names []string
}

func parseRequest(args []string) (r request, err error) {
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "--list" {
			r.list = true
		} else if arg == "--since" {
			i++
			if i == len(args) || args[i] == "" {
				return r, errors.New("--since needs a revision")
			}
			r.since = args[i]
		} else if m, isMode := modeNames[arg]; isMode && r.mode == gateMode {
			r.mode = m
		} else {
			r.names = append(r.names, arg)
		}
	}
	selectsOtherwise := r.mode != gateMode || r.names != nil
	if r.since != "" && selectsOtherwise {
		return r, errors.New("--since selects the sections itself: give it no mode and no names")
	}
	return r, nil
}

// buildSettings returns the environment variables for every go command. Like the Makefile, they compile as a release
// does, so that one compilation serves the tests, the static binary and every copy of the tree.
func buildSettings(flags string) []string {
	// A larger heap makes the compiler and the linker faster, and leaves their output the same.
	flags = strings.TrimSpace(flags + " '-toolexec=env GOGC=400' " + buildflags.Release())
	return []string{"GOFLAGS=" + flags, "CGO_ENABLED=0"}
}

func run(ctx context.Context, args []string) (bool, error) {
	if len(args) == 1 && args[0] == "times" {
		return true, publishTimes(resultsDir, timesPage, os.Stdout)
	}
	req, err := parseRequest(args)
	if err != nil {
		return false, err
	}
	o, err := readOptions(req.mode)
	if err != nil {
		return false, err
	}
	var sections, leftOut []section
	if req.since != "" {
		sections, leftOut, err = o.chooseSince(req.since, os.Stdout)
	} else {
		sections, leftOut, err = o.choose(req.names)
	}
	if err != nil {
		return false, err
	}
	fmt.Printf("base seed %d, rotation %d (turn %d of %d)\n", o.seed, o.rotation, o.rotation.turn(), turns)
	failures := openFailures(o)
	isGate := req.mode == gateMode && req.since == "" && req.names == nil
	sections, leftOut = failures.repeat(o, sections, leftOut, isGate, os.Stdout)
	if req.list {
		printCommands(os.Stdout, sections)
		printLeftOut(os.Stdout, leftOut)
		return true, nil
	}
	env := append(buildSettings(os.Getenv("GOFLAGS")), "CI=true", fmt.Sprint("RAPID_SEED=", o.seed))
	r := &runner{
		dir: resultsDir, env: env, keepGoing: o.mode != gateMode, resized: o.resized(), leftOut: leftOut,
		failures: failures, out: os.Stdout,
	}
	if err := os.MkdirAll(r.dir, 0o755); err != nil {
		return false, err
	}
	// The Makefile and millrace chaos have a SEED of their own.
	os.Unsetenv("SEED")
	return r.run(ctx, sections), nil
}

func readOptions(m mode) (options, error) {
	stored, err := os.ReadFile(".ci/seed")
	base := strings.TrimSpace(string(stored))
	if m == exploreMode {
		base = fmt.Sprint(1_000 + rand.Uint64N(1_000_000))
	}
	number := func(name, otherwise string) int {
		text := os.Getenv(name)
		if text == "" {
			text = otherwise
		}
		n, bad := strconv.Atoi(text)
		if bad != nil || n < 1 {
			err = errors.Join(err, fmt.Errorf("%s is %q, want a positive number", name, text))
		}
		return n
	}
	o := options{mode: m, jobs: runtime.NumCPU()}
	o.chosenCases = os.Getenv("ROTATION") != "" || os.Getenv("SEED") != ""
	o.seed = uint64(number("SEED", base))
	o.seeds = number("SEEDS", strconv.Itoa(defaultSeeds))
	o.limit = number("LIMIT", strconv.Itoa(defaultLimit))
	if os.Getenv("ROTATION") != "" {
		o.rotation = rotation(number("ROTATION", ""))
	} else if err == nil {
		o.rotation, err = treeRotation(".")
	}
	return o, err
}

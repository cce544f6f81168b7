//go:build unix

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"runtime"
	"slices"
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
	// list is "release", "explore", or empty for the gate and for named sections.
	list      string
	names     []string
	printOnly bool
}

func parseRequest(args []string) (r request, err error) {
	for _, arg := range args {
		if arg == "--list" {
			r.printOnly = true
		} else {
			r.names = append(r.names, arg)
		}
	}
	i := slices.IndexFunc(r.names, func(name string) bool { return name == releaseList || name == exploreList })
	if i < 0 {
		return r, nil
	}
	if len(r.names) > 1 {
		return r, fmt.Errorf("%s is a whole list: give either that, or the names of sections", r.names[i])
	}
	r.list, r.names = r.names[i], nil
	return r, nil
}

// choose returns the sections of the request, in the order of the lists.
func (r request) choose(o options) ([]section, error) {
	switch {
	case r.list == releaseList:
		return slices.Concat(o.gate(), o.release()), nil
	case r.list == exploreList:
		return o.explore(), nil
	case r.names == nil:
		return o.gate(), nil
	}
	all := o.all()
	for _, name := range r.names {
		if !slices.Contains(names(all), name) {
			return nil, fmt.Errorf("there is no section %q: want %s, %s, or some of %s",
				name, releaseList, exploreList, strings.Join(names(all), " "))
		}
	}
	return slices.DeleteFunc(all, func(s section) bool { return !slices.Contains(r.names, s.name) }), nil
}

// buildSettings returns the environment variables for every go command. Like the Makefile, they compile as a release
// does, so that one compilation serves the tests, the static binary and every copy of the tree.
func buildSettings(flags string) []string {
	// A larger heap makes the compiler and the linker faster, and leaves their output the same.
	flags = strings.TrimSpace(flags + " '-toolexec=env GOGC=400' " + buildflags.Release())
	return []string{"GOFLAGS=" + flags, "CGO_ENABLED=0"}
}

func run(ctx context.Context, args []string) (bool, error) {
	req, err := parseRequest(args)
	if err != nil {
		return false, err
	}
	o, err := readOptions()
	if err != nil {
		return false, err
	}
	sections, err := req.choose(o)
	if err != nil {
		return false, err
	}
	if req.list == exploreList {
		fmt.Println("fresh seed", o.freshSeed)
	} else {
		fmt.Println("base seed", o.seed)
	}
	// With -count=1 the README's `make test` takes no result from the cache of go test.
	env := append(buildSettings(os.Getenv("GOFLAGS")), "CI=true", "TESTFLAGS=-count=1", fmt.Sprint("RAPID_SEED=", o.seed))
	r := &runner{
		dir: resultsDir, env: env, keepGoing: req.list != "", out: os.Stdout,
		records: openRecords(".", resultsDir, o.seed),
	}
	if req.list == releaseList {
		sections = r.resume(sections)
	}
	if req.printOnly {
		printCommands(os.Stdout, sections)
		return true, nil
	}
	if err := os.MkdirAll(r.dir, 0o755); err != nil {
		return false, err
	}
	// The Makefile and millrace chaos have a SEED of their own.
	os.Unsetenv("SEED")
	return r.run(ctx, sections), nil
}

func readOptions() (options, error) {
	stored, err := os.ReadFile(".ci/seed")
	if err != nil {
		return options{}, err
	}
	number := func(name, otherwise string) int {
		text := cmp.Or(os.Getenv(name), otherwise)
		n, bad := strconv.Atoi(text)
		if bad != nil || n < 1 {
			err = cmp.Or(err, fmt.Errorf("%s is %q, want a positive number", name, text))
		}
		return n
	}
	o := options{
		seed:       uint64(number("SEED", strings.TrimSpace(string(stored)))),
		freshSeed:  uint64(number("SEED", fmt.Sprint(1_000+rand.IntN(1_000_000)))),
		freshSeeds: number("SEEDS", "600"),
		limit:      number("LIMIT", "2000"),
		jobs:       runtime.NumCPU(),
	}
	return o, err
}

func printCommands(w io.Writer, sections []section) {
	for _, s := range sections {
		fmt.Fprintln(w, s.name)
		for _, one := range s.steps {
			fmt.Fprintln(w, "   ", one.command)
		}
	}
}

package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

func main() {
	patterns := flag.String("packages", "./...", "the packages to test, as patterns of the go command")
	except := flag.String("except", "", "the packages to leave out")
	jobs := flag.Int("jobs", runtime.NumCPU(), "the number of cores to use")
	flag.Parse()
	if flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "usage: suite [-packages PATTERNS] [-except PATTERNS] short|all|rest [flags of go test]")
		os.Exit(2)
	}
	err := run(flag.Arg(0), *patterns, *except, *jobs, flag.Args()[1:])
	if _, failed := errors.AsType[*exec.ExitError](err); failed {
		os.Exit(1) // the go command has printed the reason
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
		os.Exit(2)
	}
}

func run(suite, patterns, except string, jobs int, flags []string) error {
	packages, err := loadPackages(".", patterns, except)
	if err != nil {
		return err
	}
	s, err := selectTests(suite, packages)
	if err != nil {
		return err
	}
	if s.filter != "" && hasFlag(flags, s.filterFlag) {
		return fmt.Errorf("the suite %s has its own -%s: use make test-all", suite, s.filterFlag)
	}
	// Vet is part of `make lint`. Many tests wait for brokers, so two packages run on each core. The timeout is for
	// hangs, and no busy machine reaches it.
	args := slices.Concat([]string{"test", "-vet=off", "-p", strconv.Itoa(2 * jobs), "-timeout", "2h"}, s.arguments(), flags)
	c := exec.Command("go", args...)
	c.Stderr = os.Stderr
	if hasFlag(flags, "json") || hasFlag(flags, "v") {
		c.Stdout = os.Stdout
		return c.Run()
	}
	c.Args = slices.Insert(c.Args, 2, "-json")
	return runWithProgress(c, len(s.packages), os.Stdout)
}

// hasFlag reports whether the arguments of go test have the named flag.
func hasFlag(args []string, name string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		given, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		return strings.HasPrefix(arg, "-") && given == name
	})
}

package simtestcmd

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/testkit/wasmtest"
)

// campaign is one run of the command.
type campaign struct {
	*cli.Session
	plan
	tool   *wasmtest.Tool
	cache  wasmtest.Cache
	report report
}

// suite is a package whose tests are ready to run.
type suite struct {
	guest *wasmtest.Guest
	// file is the linked WebAssembly.
	file string
	// cgoNotes explain failures of packages that compile without their cgo, but then do not work.
	cgoNotes []string
}

func (c *campaign) run(ctx context.Context) (err error) {
	c.tool, err = wasmtest.NewTool(ctx, "", c.tags)
	if errors.Is(err, wasmtest.ErrNoGo) {
		return &cli.Failure{Exit: cli.ExitFailed, Message: err.Error(), Hint: "install Go: it compiles the tests"}
	}
	if err != nil {
		return err
	}
	packages, err := c.tool.Find(ctx, c.patterns...)
	if err != nil {
		return err
	}
	if c.cache, err = wasmtest.UserCache(); err != nil {
		c.Note("the compiled tests cannot be kept: %v", err)
		dir, err := os.MkdirTemp("", "millrace-sim-test-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		c.cache = wasmtest.Cache(dir)
	}
	// An earlier trim could remove the code of a package that is yet to run. File times may be coarse.
	defer c.cache.Trim(time.Now().Add(-2 * time.Second))
	c.report = report{Seeds: fmt.Sprintf("%d-%d", c.first, c.last), Runs: []runReport{}}
	if c.report.Excluded, err = c.tool.Excluded(ctx, c.patterns...); err != nil {
		return err
	}
	for _, p := range packages {
		err := c.runPackage(ctx, p)
		if failure, ok := errors.AsType[*wasmtest.BuildError](err); ok {
			c.recordBuildError(failure)
		} else if err != nil {
			return err
		}
	}
	return c.conclude(len(packages))
}

func (c *campaign) runPackage(ctx context.Context, p wasmtest.Package) error {
	s, err := c.prepare(ctx, p)
	if err != nil {
		return err
	}
	defer s.guest.Close()
	listing := c.common
	listing.Seed, listing.Run = c.first, c.runText
	names, failure, err := s.guest.Tests(ctx, listing)
	if err != nil {
		return err
	}
	if failure != nil {
		c.record(s, listing, *failure)
		return nil
	}
	var tests []wasmtest.Case
	for _, name := range names {
		test := c.common
		test.Test, test.Run = name, c.selection.Narrow(name)
		if test.Run != "" {
			tests = append(tests, test)
		}
	}
	if len(tests) == 0 {
		return nil
	}
	return c.runTests(ctx, s, tests)
}

// prepare compiles a package's tests.
func (c *campaign) prepare(ctx context.Context, p wasmtest.Package) (s suite, err error) {
	began := time.Now()
	c.Note("compiling %s", p.ImportPath)
	if s.file, err = c.tool.Link(ctx, c.cache, p); err != nil {
		return s, err
	}
	users, err := c.tool.CgoUsers(ctx, p)
	if err != nil {
		return s, err
	}
	for _, chain := range users {
		s.cgoNotes = append(s.cgoNotes, "WebAssembly has no cgo, so this package may not work: "+chain)
	}
	if s.guest, err = wasmtest.Load(ctx, c.cache, p, s.file); err != nil {
		return s, err
	}
	c.Note("compiled in %v", time.Since(began).Round(100*time.Millisecond))
	return s, nil
}

// runTests runs each test with each seed, and reports the results in order.
func (c *campaign) runTests(ctx context.Context, s suite, tests []wasmtest.Case) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	run := s.guest.Run
	if c.twice {
		second, err := startSecondProcess(ctx, c.cache, s)
		if err != nil {
			return err
		}
		defer second.stop()
		run = second.comparedWith(run)
	}
	progress := c.startProgress(len(tests))
	defer progress.stop()
	for o := range inOrder(ctx, c.jobs, c.cases(tests), run) {
		if o.err != nil {
			return o.err
		}
		c.record(s, o.test, o.result)
		progress.add(o.result)
		if o.result.Status != wasmtest.Failed || !c.minimizes {
			continue
		}
		if err := c.minimize(ctx, s.guest, o); err != nil {
			return err
		}
	}
	progress.finish()
	return ctx.Err()
}

// cases yields all tests of a seed before the next seed, so that each test has an early verdict.
func (c *campaign) cases(tests []wasmtest.Case) iter.Seq[wasmtest.Case] {
	return func(yield func(wasmtest.Case) bool) {
		for seed := c.first; ; seed++ {
			for _, test := range tests {
				test.Seed = seed
				if !yield(test) {
					return
				}
			}
			if seed == c.last {
				return
			}
		}
	}
}

package simtestcmd

import (
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/testkit/simguest"
	"millrace/internal/testkit/wasmtest"
)

// flags are the flags of the command.
type flags struct {
	seed           uint64
	seeds          string
	run, tags      string
	jobs           int
	twice, verbose bool
	minimize       bool
	env            []string
	timeLimit      time.Duration
	stepLimit      int64
	maxMemory      string
	worker         bool
}

// Command returns `millrace sim test`.
func Command(s *cli.Session) *cobra.Command {
	f := &flags{}
	c := &cobra.Command{
		Use:   "test [PACKAGES] [-- TEST-FLAGS]",
		Short: "Run your own Go tests deterministically, in virtual time, under many seeds",
		Long: "Compile the tests of Go packages to WebAssembly, and run each test once for each seed. The seed " +
			"decides all randomness, and the delays of timers and of millracetest's brokers and network, " +
			"so a failure prints a command that replays it exactly. The tests reach no real socket and write no real " +
			"file. It needs the go command. The exit code is 8 if no test ran. See docs/testing/replay.md.\n\n" +
			"  millrace sim test --seeds 1-200          the package in this directory\n" +
			"  millrace sim test --run Orders --seed 7  one seed, with its output\n" +
			"  millrace sim test ./... --twice          all packages, in two processes",
		Args:        cobra.ArbitraryArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			if f.worker {
				return serveSecondRuns(c.Context(), s.In, cli.Unescaped(s.Out))
			}
			p, err := f.plan(c, args)
			if err != nil {
				return cli.Usage(c, err)
			}
			return (&campaign{Session: s, plan: p}).run(c.Context())
		},
	}
	fl := c.Flags()
	fl.Uint64Var(&f.seed, "seed", 1, "the seed of a single run")
	fl.StringVar(&f.seeds, "seeds", "", "run many seeds, as FIRST-LAST")
	fl.StringVar(&f.run, "run", "", "run only the tests and subtests that match a `PATTERN`, as with go test -run")
	fl.IntVar(&f.jobs, "jobs", 0, "tests that run at once (default: the number of cores)")
	fl.BoolVar(&f.twice, "twice", false,
		"run each seed again in a second process, and compare the output and the hashes")
	fl.BoolVarP(&f.verbose, "verbose", "v", false, "also print the output of tests that pass (default with one seed)")
	fl.BoolVar(&f.minimize, "minimize", false,
		"after a failure of millracetest.Chaos, run its seed again with fewer faults to find those that cause it")
	fl.StringVar(&f.tags, "tags", "", "build `TAGS`, separated by commas (default: those of GOFLAGS)")
	fl.StringArrayVar(&f.env, "env", nil, "environment variable of the tests as `NAME=VALUE`; repeatable")
	fl.DurationVar(&f.timeLimit, "time-limit", wasmtest.DefaultLimits.Time, "virtual time that a test may take")
	fl.Int64Var(&f.stepLimit, "step-limit", wasmtest.DefaultLimits.Steps,
		"steps that a test may take without blocking: one for each round of a loop, two for each call")
	fl.StringVar(&f.maxMemory, "max-memory", "2GiB", "memory that a test may use, up to 4GiB")
	fl.BoolVar(&f.worker, "worker", false, "read the second runs of --twice from standard input")
	if err := fl.MarkHidden("worker"); err != nil {
		panic(err)
	}
	return c
}

// plan is a checked command line.
type plan struct {
	patterns    []string
	first, last uint64
	// selection is the parsed form of runText.
	selection wasmtest.Pattern
	runText   string
	// tags is nil without the flag.
	tags           *string
	jobs           int
	twice, verbose bool
	minimizes      bool
	// common has what all cases share.
	common wasmtest.Case
}

func (f *flags) plan(c *cobra.Command, args []string) (p plan, err error) {
	given := c.Flags().Changed
	p = plan{
		patterns: args, first: f.seed, last: f.seed, runText: f.run, jobs: f.jobs, twice: f.twice, verbose: f.verbose,
	}
	if dash := c.ArgsLenAtDash(); dash >= 0 {
		p.patterns, p.common.Args = args[:dash], args[dash:]
	}
	if given("seed") && given("seeds") {
		return p, errors.New("--seed and --seeds exclude each other")
	}
	if given("seeds") {
		if p.first, p.last, err = ParseSeeds(f.seeds); err != nil {
			return p, err
		}
	}
	if p.selection, err = wasmtest.ParsePattern(f.run); err != nil {
		return p, fmt.Errorf("--run %w", err)
	}
	if given("tags") {
		p.tags = &f.tags
	}
	if !given("verbose") {
		p.verbose = p.first == p.last
	}
	if !given("jobs") {
		p.jobs = runtime.GOMAXPROCS(0)
	}
	if p.jobs < 1 {
		return p, errors.New("--jobs must be at least 1")
	}
	for _, variable := range f.env {
		if name, _, ok := strings.Cut(variable, "="); !ok || name == "" || name == simguest.SeedVariable {
			return p, fmt.Errorf("--env %q: expected NAME=VALUE, other than %s", variable, simguest.SeedVariable)
		}
	}
	p.minimizes, p.common.Env = f.minimize, f.env
	p.common.Limits, err = f.limits()
	return p, err
}

// maxTimeLimit keeps the guest's clock far from overflowing.
const maxTimeLimit = 100 * 365 * 24 * time.Hour

func (f *flags) limits() (wasmtest.Limits, error) {
	memory, err := human.ParseSize(f.maxMemory)
	switch {
	case err != nil:
		err = fmt.Errorf("--max-memory: %w", err)
	case memory < 1 || memory > wasmtest.MaxMemory:
		err = errors.New("--max-memory must be positive and at most 4GiB, which is all that WebAssembly can address")
	case f.timeLimit <= 0 || f.timeLimit > maxTimeLimit:
		err = errors.New("--time-limit must be positive and at most 100 years")
	case f.stepLimit <= 0:
		err = errors.New("--step-limit must be positive")
	}
	return wasmtest.Limits{Time: f.timeLimit, Steps: f.stepLimit, Memory: int64(memory)}, err
}

// ParseSeeds reads the value of --seeds, for all forms of `millrace sim`.
func ParseSeeds(text string) (from, to uint64, err error) {
	a, b, ok := strings.Cut(text, "-")
	if !ok {
		b = a
	}
	from, err1 := strconv.ParseUint(a, 10, 64)
	to, err2 := strconv.ParseUint(b, 10, 64)
	if err1 != nil || err2 != nil || to < from {
		return 0, 0, fmt.Errorf("--seeds %q: expected FIRST-LAST, such as 1-1000", text)
	}
	return from, to, nil
}

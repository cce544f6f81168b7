//go:build unix

package chaoscmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/testkit/verdict"
	"millrace/internal/testkit/verdict/harness"
	"millrace/internal/testkit/verdict/render"
	"millrace/internal/testkit/verdict/render/reportfile"
	"millrace/node/config"
)

const programHelp = "With a COMMAND after --, test that program instead. It finds a cluster in MILLRACE_BROKERS and " +
	"KAFKA_BOOTSTRAP_SERVERS, or in an argument {brokers}. Faults are aimed at its requests, and the report lists lost, duplicated and " +
	"reordered records, open transactions, rebalance storms and stalls, each with its likely cause. Exit code 1 means that a " +
	"declared guarantee was broken, or that the program failed or did nothing; 8 means that the run lacks the evidence for a pass. " +
	"The seed repeats the fault plan, but not the " +
	"program's scheduling. This mode takes --seed, --nodes, --calm and the flags marked COMMAND. See docs/testing/chaos.md.\n\n" +
	"  millrace chaos --exactly-once --from in --to out -- ./service"

// programFlags are the flags of `chaos -- COMMAND`.
type programFlags struct {
	set                               *pflag.FlagSet
	atLeastOnce, exactlyOnce, ordered bool
	restart, quick, minimize          bool
	from, id, input, compare          string
	setup, check                      string
	to, ignore, faults                []string
	topics, overrides                 []string
	partitions                        int32
	rounds, repeat, instances, keys   int
	patience, outage                  time.Duration
	junit, html, output               string
}

func (p *programFlags) register(c *cobra.Command) {
	fl := pflag.NewFlagSet("", pflag.ContinueOnError)
	fl.BoolVar(&p.atLeastOnce, "at-least-once", false, "require that no record is lost: by --id, --compare or --check")
	fl.BoolVar(&p.exactlyOnce, "exactly-once", false, "require that no record is lost or duplicated: by --id, --compare or --check")
	fl.BoolVar(&p.ordered, "ordered", false, "also require that the output keeps the order of each input partition")
	fl.StringVar(&p.from, "from", "", "input `TOPIC`, which is created and fed")
	fl.StringSliceVar(&p.to, "to", nil, "output `TOPIC`, which is created; several imply --compare records")
	fl.StringVar(&p.id, "id", "key", "where records have their id: key, header:NAME, or value:FIELD of a JSON value")
	fl.StringVar(&p.compare, "compare", "", "compare the output with that of a run without faults: records, or last (value of each key)")
	fl.StringSliceVar(&p.ignore, "ignore", nil, "`FIELD` of a JSON value that --compare leaves out, or key or value; repeatable")
	fl.StringVar(&p.setup, "setup", "", "shell `COMMAND` to run on each new cluster, before the program")
	fl.StringVar(&p.check, "check", "", "shell `COMMAND` that judges the result, after the program has caught up and stopped")
	fl.IntVar(&p.keys, "keys", 0, "number of different keys in generated input (default: each record has its own)")
	fl.IntVar(&p.instances, "instances", 1, "processes of the program; with several, one is paused past its session, and one is killed")
	fl.StringSliceVar(&p.faults, "faults", nil, "inject only these faults, by kind or by the `NAME` in a report")
	fl.IntVar(&p.repeat, "repeat", 0, "replay: inject each of --faults until it was reached `N` times, and pass without the other faults")
	fl.BoolVar(&p.quick, "quick", false, "inject only the faults that a guarantee requires")
	fl.BoolVar(&p.minimize, "minimize", false, "after a failure, run again with fewer faults to find those that cause it")
	fl.DurationVar(&p.outage, "outage", harness.DefaultOutage, "length of the outage, which should exceed the program's timeouts")
	fl.StringVar(&p.input, "input", "generate", "records for --from: generate, none (the program writes them), or a `FILE` as consume --json prints it")
	fl.StringSliceVar(&p.topics, "topic", nil, "another `TOPIC` to create; repeatable")
	fl.Int32Var(&p.partitions, "partitions", harness.DefaultPartitions, "partitions of each created topic")
	fl.BoolVar(&p.restart, "restart", false, "also kill the program, and restart it after any exit (default with a guarantee or --check)")
	fl.IntVar(&p.rounds, "rounds", 1, "how often each class of fault is injected")
	fl.DurationVar(&p.patience, "patience", harness.DefaultPatience, "how long the program may make no progress, beyond its session and transaction timeouts")
	fl.StringArrayVar(&p.overrides, "override", nil, "broker config as `NAME=VALUE`; repeatable")
	fl.StringVar(&p.junit, "junit", "", "write the report as JUnit XML to this `FILE`")
	fl.StringVar(&p.html, "html", "", "write the report with a timeline as HTML to this `FILE`")
	fl.StringVar(&p.output, "output", "", "write the program's standard output and error to this `FILE`")
	fl.VisitAll(func(f *pflag.Flag) { f.Usage = "COMMAND: " + f.Usage })
	p.set = fl
	c.Flags().AddFlagSet(fl)
}

// checkMode refuses arguments before --, and the flags of the other mode.
func (p *programFlags) checkMode(c *cobra.Command, args []string) (err error) {
	switch dash := c.ArgsLenAtDash(); {
	case len(args) > 0 && dash != 0:
		return fmt.Errorf("unexpected argument %q: a program to test follows --", args[0])
	case len(args) == 0 && dash == 0:
		return errors.New("a command must follow --")
	}
	c.Flags().Visit(func(f *pflag.Flag) {
		shared := slices.Contains([]string{"seed", "nodes", "calm"}, f.Name) || c.InheritedFlags().Lookup(f.Name) != nil
		switch own := p.set.Lookup(f.Name) != nil; {
		case own && len(args) == 0:
			err = fmt.Errorf("--%s requires a program to test: add -- COMMAND", f.Name)
		case !own && !shared && len(args) > 0:
			err = fmt.Errorf("--%s does not apply to a test of a program", f.Name)
		}
	})
	return err
}

// expectation checks and returns what the user has declared.
func (p *programFlags) expectation() (verdict.Expectation, error) {
	d := harness.Declaration{From: p.from, To: p.to, ID: p.id, Compare: verdict.Comparison(p.compare), Ignore: p.ignore,
		Check: p.check, Ordered: p.ordered, Keys: p.keys}
	switch {
	case p.atLeastOnce && p.exactlyOnce:
		return verdict.Expectation{}, errors.New("--at-least-once and --exactly-once exclude each other")
	case p.atLeastOnce:
		d.Guarantee = verdict.AtLeastOnce
	case p.exactlyOnce:
		d.Guarantee = verdict.ExactlyOnce
	}
	if p.input == "none" {
		d.Source = harness.FromProgram
	} else if p.input != "generate" {
		d.Source = harness.FromUser
	}
	e, err := d.Expectation()
	if err == nil && p.set.Changed("input") && e.From == "" { // also if it names the default
		err = errors.New("--input requires --from")
	}
	return e, err
}

// properties checks and returns the broker configs of --override.
func (p *programFlags) properties() (map[string]string, error) {
	pairs, err := cli.ParsePairs("--override", p.overrides)
	if err != nil {
		return nil, err
	}
	properties := map[string]string{}
	for _, pair := range pairs {
		if properties[pair.Name], err = human.ConfigValue(pair.Name, pair.Value); err != nil {
			return nil, err
		}
		// The brokers check the values, together with their other configs.
		_, unknown, err := config.CheckProperties(map[string]string{pair.Name: properties[pair.Name]})
		if len(unknown) > 0 && err == nil {
			return nil, fmt.Errorf("--override %s: not a broker config of Millrace", pair.Name)
		}
	}
	return properties, nil
}

// options checks the flags and converts them.
func (p *programFlags) options(f *chaosFlags, command []string) (o harness.Options, err error) {
	o = harness.Options{Command: command, Seed: f.seed, Nodes: f.nodes, Rounds: p.rounds, Restart: p.restart, Topics: p.topics,
		Partitions: p.partitions, Patience: p.patience, Feed: p.from != "" && p.input != "none",
		Faults: p.faults, Repeat: p.repeat, Quick: p.quick, Outage: p.outage, Instances: p.instances, Setup: p.setup, Keys: p.keys}
	if err := o.CheckLimits(); err != nil {
		return o, err
	}
	switch {
	case p.set.Changed("repeat") && (p.repeat < 1 || p.repeat > 1000):
		return o, fmt.Errorf("--repeat %d: must be 1 to 1000", p.repeat)
	case p.repeat > 0 && (len(p.faults) == 0 || p.set.Changed("rounds")):
		return o, errors.New("--repeat requires --faults, and excludes --rounds")
	case f.calm && (p.restart || slices.ContainsFunc([]string{"rounds", "faults", "outage", "quick", "minimize"}, p.set.Changed)):
		return o, errors.New("--calm excludes --restart and --rounds, and --faults, --outage, --quick and --minimize")
	case f.calm:
		o.Rounds = 0
	}
	if o.Properties, err = p.properties(); err != nil {
		return o, err
	}
	if o.Expect, err = p.expectation(); err != nil {
		return o, err
	}
	if !p.set.Changed("restart") {
		o.Restart = o.Expect.Declared() && !f.calm
	}
	if _, err := exec.LookPath(command[0]); err != nil {
		return o, fmt.Errorf("cannot run %q: %w", command[0], human.RootCause(err))
	}
	if o.Feed && p.input != "generate" {
		o.Input, err = readInput(p.input, &o.Expect)
	}
	return o, err
}

// runProgram is `chaos -- COMMAND`.
func runProgram(c *cobra.Command, s *cli.Session, f *chaosFlags, p *programFlags, command []string) (err error) {
	o, err := p.options(f, command)
	if err != nil {
		return cli.Usage(c, err)
	}
	// The files are created first, so that a wrong path fails at once and no report of an earlier run remains.
	files := []io.Writer{io.Discard, io.Discard, io.Discard}
	for i, name := range []string{p.junit, p.html, p.output} {
		if name == "" {
			continue
		}
		file, createErr := os.Create(name)
		if createErr != nil {
			return createErr
		}
		defer func() {
			closeErr := file.Close()
			if err == nil {
				err = closeErr
			}
		}()
		files[i] = file
	}
	junit, html := files[0], files[1]
	o.Output = files[2]
	o.Say = func(at verdict.Time, text string) { s.Note("%6v  %s", at, human.OneLine(text)) }
	s.Note("seed %d, %s", o.Seed, human.Count(o.Nodes, "broker"))
	report, err := harness.Run(c.Context(), o)
	if err == nil && report.Failures() > 0 {
		err = p.addReplay(c, o, report)
	}
	if err != nil {
		return cmp.Or(c.Context().Err(), error(&cli.Failure{Exit: cli.ExitFailed, Message: err.Error()}))
	}
	s.Note("")
	err = errors.Join(s.Print(report, func() error { return render.Text(s.Out, report) }),
		reportfile.JUnit(junit, report), reportfile.HTML(html, report))
	if err != nil || report.Passed {
		return err
	}
	if report.Inconclusive {
		return &cli.Failure{Exit: cli.ExitInconclusive, Message: "inconclusive: nothing failed, but the run lacks the evidence for a pass",
			Hint: "the report says what to change"}
	}
	return &cli.Failure{Exit: cli.ExitFailed, Message: fmt.Sprintf("%s with seed %d", human.Count(report.Failures(), "failure"), o.Seed),
		Hint: fmt.Sprintf("--seed %d repeats the fault plan, but not the program's scheduling", o.Seed)}
}

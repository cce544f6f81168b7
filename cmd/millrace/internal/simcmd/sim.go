package simcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/simtestcmd"
	"millrace/node/host/mutant"
	"millrace/sim/trial"
)

// simFlags are the flags of the sim command.
type simFlags struct {
	seed      uint64
	seeds     string
	shardText string
	shard     shard // parsed from shardText
	jobs      int
	twice     bool
	mutant    string
	mutants   bool
	starts    int
	limit     int
	some      int
	markdown  string
	counters  bool
	generator
	printPlan bool
	plans     string
	shrink    bool
	timeLimit time.Duration
	trace     string
	traceFrom uint64
	log       string
	history   string
	html      string
	maxMemory string
	worker    bool
	tell      bool
}

// simulation is one run of the sim command.
type simulation struct {
	*cli.Session
	*simFlags
}

// Command returns `millrace sim`.
func Command(s *cli.Session) *cobra.Command {
	f := &simFlags{}
	c := &cobra.Command{
		Use:   "sim",
		Short: "Run brokers and clients in a deterministic simulator with fault injection",
		Long: "Run any number of brokers with their disks, network and clients in one thread under a seeded scheduler, inject " +
			"faults, and check everything that the clients observed. A seed is deterministic: the trace hash covers every scheduling " +
			"decision and the content and time of all I/O. See docs/simulation.md.\n\n" +
			"  millrace sim --seed 7                 one run, with a summary\n" +
			"  millrace sim --seeds 1-1000 --jobs 4  many runs, in several processes\n" +
			"  millrace sim --seeds 1-1000 --twice   each seed twice: the hashes must match\n" +
			"  millrace sim --seeds 1-8 --shard 2/4  a quarter of the seeds\n" +
			"  millrace sim merge *.json             combine the shards' --json output\n" +
			"  millrace sim --plan FILE              replay the plan of a failure\n" +
			"  millrace sim --plan FILE --shrink     minimize a failing plan\n" +
			"  millrace sim --plan FILE --html PAGE  rehearse maintenance\n" +
			"  millrace sim why FILE                 explain the failure\n" +
			"  millrace sim test --seeds 1-200       run your own Go tests under seeds",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE:        func(c *cobra.Command, _ []string) error { return (&simulation{s, f}).sim(c) },
	}
	fl := c.Flags()
	fl.Uint64Var(&f.seed, "seed", 1, "the seed of a single run")
	fl.StringVar(&f.seeds, "seeds", "", "run many seeds, as FIRST-LAST")
	fl.StringVar(&f.shardText, "shard", "", "with --seeds or --mutants: run only part I of N, as I/N; sim merge combines the parts' --json output")
	fl.IntVar(&f.jobs, "jobs", 2, "worker processes for --seeds and --mutants")
	fl.BoolVar(&f.twice, "twice", false, "run each seed in two processes that differ in GOGC and GOMAXPROCS, and compare the hashes")
	fl.BoolVar(&f.counters, "counters", false, "with --seeds: "+countersHelp)
	fl.IntVar(&f.nodes, "nodes", 0, "number of brokers: 1, or 3 to 1000; 0 lets the seed choose, up to 7")
	fl.IntVar(&f.racks, "racks", 0, "with --nodes: number of racks; 0 derives it from the seed, or is 3 with --scenario")
	fl.StringSliceVar(&f.scenarios, "scenario", nil, "with --nodes: run cluster scenarios instead of random faults, and report their costs: "+
		strings.Join(trial.Scenarios(), ", ")+", or "+allScenarios)
	fl.BoolVar(&f.beyond, "beyond", false, "end with an unrecoverable loss, after which no response may be wrong")
	fl.BoolVar(&f.transactions, "transactions", false, "include transactional producers in every run")
	fl.BoolVar(&f.moves, "moves", false, "include reassignments and membership changes in every run")
	fl.BoolVar(&f.queues, "queues", false, "include share groups in every run")
	fl.BoolVar(&f.routes, "routes", false, "replicate through a bucket in every run")
	fl.BoolVar(&f.tables, "tables", false, "include Iceberg tables in every run")
	fl.BoolVar(&f.rest, "rest", false, "check in every run that the cluster comes to rest")
	fl.BoolVar(&f.tiering, "tiering", false, "include tiered storage and backups in every run")
	fl.BoolVar(&f.mirror, "mirror", false, "include a mirroring cluster in every run")
	fl.BoolVar(&f.printPlan, "print-plan", false, "print the plan of --seed instead of running it")
	fl.StringVar(&f.plan, "plan", "", "run the plan in a file instead of generating one from a seed")
	fl.StringVar(&f.html, "html", "", "with a rehearsal: draw the results over time in a standalone HTML page")
	fl.StringVar(&f.maxMemory, "max-memory", "8GB", "with a rehearsal: the memory that it may use")
	fl.StringVar(&f.plans, "plans", filepath.Join("build", "plans"), "directory for the plans of failed runs")
	fl.BoolVar(&f.shrink, "shrink", false, "remove faults, crashes and actors from a failing plan while it still fails in the same way")
	fl.DurationVar(&f.timeLimit, "shrink-time", 2*time.Minute, "time limit for shrinking")
	fl.StringVar(&f.trace, "trace", "", "write every event of --seed to a file")
	fl.Uint64Var(&f.traceFrom, "trace-from", 0, "start the trace at this event")
	fl.StringVar(&f.log, "log", "", "write the broker log of --seed to a file, with a failure's full report and tasks")
	fl.StringVar(&f.history, "history", "", "write the operations that are checked for linearizability to a file, as JSON lines")
	fl.StringVar(&f.mutant, "mutant", "", "enable a planted bug (requires a build with the tag mutants)")
	fl.BoolVar(&f.mutants, "mutants", false, "enable each planted bug in turn and count the seeds until it is found")
	fl.IntVar(&f.starts, "starts", 1, "with --mutants: searches per bug, from different seeds; the median counts")
	fl.IntVar(&f.limit, "limit", 2000, "with --mutants: seeds within which a bug must be found")
	fl.IntVar(&f.some, "some", 0, "with --mutants: sample size, chosen by --seed or else at random; 0 for all")
	fl.StringVar(&f.markdown, "markdown", "", "with --mutants: also write the results to a file as a Markdown table")
	fl.BoolVar(&f.worker, "worker", false, "read seeds from standard input, write results to standard output")
	fl.BoolVar(&f.tell, "tell", false, "read a plan from standard input, write its event timeline")
	for _, name := range []string{"worker", "tell"} {
		if err := fl.MarkHidden(name); err != nil {
			panic(err)
		}
	}
	c.AddCommand(whyCommand(s), mergeCommand(s), simtestcmd.Command(s))
	return c
}

// sim dispatches on the flags.
func (s *simulation) sim(c *cobra.Command) error {
	if s.mutant != "" {
		if err := enableMutant(s.mutant); err != nil {
			return cli.Usage(c, err)
		}
	}
	if err := s.check(); err != nil {
		return cli.Usage(c, err)
	}
	if err := s.setShard(c.Flags().Changed); err != nil {
		return cli.Usage(c, err)
	}
	var planText []byte
	if s.plan != "" && !s.worker && !s.tell && !s.mutants {
		var err error
		if planText, err = readPlanFile(s.plan); err != nil {
			return err
		}
		if isRehearsal(planText) {
			return s.rehearse(c, planText)
		}
	}
	if err := checkRehearsalFlags(c, false); err != nil {
		return err
	}
	if err := s.checkUnusedFlags(c.Flags().Changed); err != nil && !s.worker {
		return cli.Usage(c, err)
	}
	switch {
	case s.worker:
		return simWorker(s.In, cli.Unescaped(s.Out), s.generator)
	case s.tell:
		return serveRecording(s.In, cli.Unescaped(s.Out))
	case s.mutants:
		if !c.Flags().Changed("seed") {
			s.seed = rand.Uint64()
		}
		return s.simMutants(c.Context())
	}
	if s.plan != "" {
		if err := s.loadPlan(c, planText); err != nil {
			return err
		}
	}
	from, to := s.seed, s.seed
	if s.seeds != "" {
		var err error
		if from, to, err = simtestcmd.ParseSeeds(s.seeds); err != nil {
			return cli.Usage(c, err)
		}
	}
	switch {
	case s.printPlan:
		return s.printPlans(c.Context(), from, to)
	case s.seeds != "":
		return s.simMany(c.Context(), from, to)
	case s.shrink:
		return s.simShrink(c.Context(), s.generate(s.seed))
	default:
		return s.simOne(c.Context(), s.generate(s.seed))
	}
}

// checkUnusedFlags rejects a flag that has no meaning in the mode that the others select.
func (s *simulation) checkUnusedFlags(given func(name string) bool) error {
	const ofRuns = " twice counters trace trace-from log history"
	for _, mode := range []struct {
		applies      bool
		name, unused string
	}{
		{s.mutants, "with --mutants", "seeds plan print-plan shrink" + ofRuns},
		{!s.mutants, "without --mutants", "starts limit some markdown"},
		{s.printPlan, "with --print-plan", "shrink" + ofRuns},
		{s.seeds != "", "with --seeds", "seed"},
		{s.seeds == "" && s.shrink, "with --shrink", ofRuns},
		{s.seeds == "", "without --seeds", "counters"},
		{s.nodes == 1, "with --nodes 1", "beyond moves"},
	} {
		for name := range strings.FieldsSeq(mode.unused) {
			if mode.applies && given(name) {
				return fmt.Errorf("--%s has no effect %s", name, mode.name)
			}
		}
	}
	if s.beyond && s.moves && !s.worker {
		fmt.Fprintln(s.Err, "warning: with --beyond, --moves adds reassignments but no membership changes")
	}
	return nil
}

func (s *simulation) printPlans(ctx context.Context, from, to uint64) error {
	for seed := from; ctx.Err() == nil; seed++ {
		if _, err := fmt.Fprintln(s.Out, s.generate(seed)); err != nil || seed == to {
			return err
		}
	}
	return ctx.Err()
}

// enableMutant plants a bug, if this build has it.
func enableMutant(name string) error {
	known := slices.ContainsFunc(mutant.All(), func(m mutant.Mutant) bool { return m.Name == name })
	switch {
	case !mutant.Built:
		return errNoMutants
	case !known:
		return fmt.Errorf("unknown planted bug %q", name)
	}
	mutant.Enable(name)
	return nil
}

// loadPlan parses the text of --plan. The plan's own seed is the default of --seed.
func (f *simFlags) loadPlan(c *cobra.Command, text []byte) (err error) {
	if f.stored, err = trial.ReadPlan(text); err != nil {
		return err
	}
	if !c.Flags().Changed("seed") {
		f.seed = f.stored.Seed
	}
	if err := f.checkStored(); err != nil {
		return cli.Usage(c, err)
	}
	return nil
}

// savePlan writes a failing plan to a file and returns its name. The file still replays after the plan generator has changed.
func (s *simulation) savePlan(p *trial.Plan, suffix string) string {
	name := filepath.Join(s.plans, fmt.Sprintf("%d-nodes-seed-%d%s.plan", p.Nodes, p.Seed, suffix))
	err := os.MkdirAll(s.plans, 0o777)
	if err == nil {
		err = os.WriteFile(name, []byte(p.String()+"\n"), 0o666)
	}
	if err != nil {
		s.Note("the plan cannot be written: %v", err)
		return name
	}
	s.Note("the plan is in %s", name)
	return name
}

// runRecorded runs a plan in this process, and writes the files of --trace, --log and --history.
func (s *simulation) runRecorded(p *trial.Plan) (trial.Result, error) {
	o := trial.Options{Plan: p}
	o.TraceFrom = s.traceFrom
	for _, x := range []struct {
		name string
		to   *io.Writer
	}{{s.trace, &o.Trace}, {s.log, &o.Log}, {s.history, &o.History}} {
		if x.name == "" {
			continue
		}
		file, err := os.Create(x.name)
		if err != nil {
			return trial.Result{}, err
		}
		defer file.Close()
		*x.to = file
	}
	return trial.Run(p.Seed, o), nil
}

// simOne runs one plan and prints the result.
func (s *simulation) simOne(ctx context.Context, p *trial.Plan) error {
	r, err := s.runRecorded(p)
	if err != nil {
		return err
	}
	if s.twice {
		r.Err = errors.Join(r.Err, s.repeat(ctx, report(r)))
	}
	if r.Err != nil {
		s.printFailure(p.Seed, r.Err.Error(), r.Report)
		if s.plan == "" {
			s.savePlan(p, "")
		}
	}
	if s.JSON {
		if err := s.PrintJSON(report(r)); err != nil {
			return err
		}
	} else {
		s.printTrial(r)
	}
	switch {
	case r.Err == nil:
		return nil
	case s.JSON:
		return fmt.Errorf("seed %d failed: %w", p.Seed, r.Err)
	}
	return &cli.Failure{Exit: cli.ExitFailed, Message: fmt.Sprintf("seed %d failed", p.Seed)}
}

// printTrial prints the summary of a run. That of a failed run is short, to leave the screen to its report.
func (s *simulation) printTrial(r trial.Result) {
	out := s.Out
	if r.Err != nil {
		fmt.Fprintf(out, "seed %d, %d nodes: %d records acknowledged, %d events\ntrace hash %016x\n",
			r.Seed, r.Plan.Nodes, r.Acked, r.Events, r.Hash)
		return
	}
	fmt.Fprintf(out, "seed %d, %d nodes: %d records acknowledged, %d read, %d crashes, %d segment rolls, %d checkpoints, %d operations checked\n",
		r.Seed, r.Plan.Nodes, r.Acked, r.Read, r.Crashes, r.Rolls, r.Checkpoints, r.Operations)
	fmt.Fprintf(out, "%v simulated in %v (%.0f times real time), %d yields, %d events\n", r.Virtual.Round(time.Millisecond),
		r.Real.Round(time.Millisecond), r.Virtual.Seconds()/max(1e-9, r.Real.Seconds()), r.Steps, r.Events)
	fmt.Fprintf(out, "faults: %s\n", faults(r.Fired))
	printCosts(out, r.Costs)
	fmt.Fprintf(out, "trace hash %016x\n", r.Hash)
}

func printCosts(out io.Writer, costs []trial.Cost) {
	if len(costs) == 0 {
		return
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "SCENARIO\tTIME\tBROKERS\tCONNECTIONS\tMESSAGES\tBYTES\tYIELDS\tCONTROLLER: MESSAGES\tBYTES\tYIELDS")
	for _, c := range costs {
		fmt.Fprintf(table, "%s\t%.1fs\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%d\n", c.Scenario, c.Duration.Seconds(), c.Brokers, c.Connections,
			c.Total.Messages, c.Total.Bytes, c.Total.Yields, c.Controller.Messages, c.Controller.Bytes, c.Controller.Yields)
	}
	table.Flush()
}

func faults(fired map[string]int) string {
	var list []string
	for _, kind := range slices.Sorted(maps.Keys(fired)) {
		if fired[kind] > 0 {
			list = append(list, fmt.Sprintf("%s %d", kind, fired[kind]))
		}
	}
	return strings.Join(list, ", ")
}

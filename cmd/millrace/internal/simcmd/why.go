package simcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/sim/story"
	"millrace/sim/trial"
)

// whyCommand returns `millrace sim why`.
func whyCommand(s *cli.Session) *cobra.Command {
	f := &simFlags{}
	var html string
	c := &cobra.Command{
		Use:   "why PLAN",
		Short: "Explain why a plan fails",
		Long: "Shrink a failing plan (a file or a seed), find the time at which the failure becomes inevitable by reseeding the run " +
			"from different points, and print a one-page report: the violation, the relevant faults, the first bad event, and the " +
			"state of each replica at that time. --html also writes it as a timeline with lanes for nodes, clients, disks and links.",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			if f.mutant != "" {
				if err := enableMutant(f.mutant); err != nil {
					return cli.Usage(c, err)
				}
			}
			if err := f.check(); err != nil {
				return cli.Usage(c, err)
			}
			return (&simulation{s, f}).why(c.Context(), args[0], html)
		},
	}
	fl := c.Flags()
	fl.StringVar(&html, "html", "", "write the report as a standalone HTML page")
	fl.DurationVar(&f.timeLimit, "time", 3*time.Minute, "time limit for the analysis")
	fl.IntVar(&f.jobs, "jobs", 2, "worker processes")
	fl.IntVar(&f.nodes, "nodes", 0, "number of brokers if PLAN is a seed; 0 derives it from the seed")
	fl.StringVar(&f.plans, "plans", filepath.Join("build", "plans"), "directory for the shrunk plan")
	fl.StringVar(&f.mutant, "mutant", "", "enable a planted bug (requires a build with the tag mutants)")
	return c
}

// whyPlan is the plan that an argument names: a file, or a seed.
func whyPlan(arg string, nodes int) (*trial.Plan, error) {
	text, err := readPlanFile(arg)
	if err == nil {
		return trial.ReadPlan(text)
	}
	if seed, number := strconv.ParseUint(arg, 10, 64); number == nil {
		return trial.DrawNodes(seed, nodes), nil
	}
	return nil, err
}

// why shrinks and analyzes a failing plan, and prints the report.
func (s *simulation) why(ctx context.Context, arg, html string) error {
	p, err := whyPlan(arg, s.nodes)
	if err != nil {
		return err
	}
	began := time.Now()
	shrinking, stop := context.WithTimeout(ctx, s.timeLimit*2/3)
	defer stop()
	x := newShrinker(shrinking, workerKind{mutant: s.mutant}, s.jobs, s.Note)
	defer x.close()
	v := &story.Verdict{Before: sizeOf(p)}
	if p, err = x.begin(p); err != nil {
		return err
	}
	p = x.shrink(p)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	v.After = sizeOf(p)
	tale, err := recordRun(ctx, s.mutant, p, nil)
	if err != nil {
		return err
	}
	bisecting, stop2 := context.WithDeadline(ctx, began.Add(s.timeLimit))
	defer stop2()
	v.Odds = x.odds(bisecting, p, tale.Times())
	looks := tale.Moments(80)
	for i := range time.Duration(40) {
		looks = append(looks, tale.End/40*i)
	}
	if from, to, ok := v.Decided(); ok {
		looks = append(looks, from, to)
	}
	slices.Sort(looks)
	if tale, err = recordRun(ctx, s.mutant, p, looks); err != nil {
		return err
	}
	name := s.savePlan(p, "-small")
	v.Runs, v.Took = x.runs, time.Since(began)
	v.Command = "millrace sim " + planFlag(name)
	if s.mutant != "" {
		v.Command += " --mutant " + s.mutant
	}
	if html != "" {
		var b bytes.Buffer
		if err := story.HTML(&b, tale, v); err != nil {
			return err
		}
		if err := os.WriteFile(html, b.Bytes(), 0o666); err != nil {
			return err
		}
		s.Note("the page is in %s", html)
	}
	if s.JSON {
		return s.PrintJSON(map[string]any{"verdict": v, "tale": tale})
	}
	return story.Page(cli.Unescaped(s.Out), tale, v)
}

func sizeOf(p *trial.Plan) story.Size {
	return story.Size{Faults: p.Strikes(), Clients: len(p.Actors), Topics: len(p.Topics), Nodes: p.Nodes}
}

// The failure probability curve has up to oddsPoints points of oddsTries runs each.
const (
	oddsTries  = 8
	oddsPoints = 14
)

// odds reseeds the run at times between events, and measures how often it still fails. It bisects where the curve rises most.
func (x *shrinker) odds(ctx context.Context, p *trial.Plan, times []time.Duration) []story.Odds {
	index := func(at time.Duration) int {
		i, _ := slices.BinarySearch(times, at)
		return i
	}
	curve := []story.Odds{x.oddsAt(ctx, p, 0), {At: times[len(times)-1], Tries: 1, Failed: 1}}
	for len(curve) < oddsPoints && ctx.Err() == nil {
		best, rise := 0, -1.0
		for i := 1; i < len(curve); i++ {
			a, b := curve[i-1], curve[i]
			r := float64(b.Failed)/float64(b.Tries) - float64(a.Failed)/float64(a.Tries)
			wide := index(b.At) - index(a.At)
			if wide < 2 {
				continue
			}
			if r > rise || (r == rise && wide > index(curve[best].At)-index(curve[best-1].At)) {
				best, rise = i, r
			}
		}
		if best == 0 || (rise < 0.2 && len(curve) > 5) {
			break
		}
		// Just before an event, so that the event is reseeded too.
		o := x.oddsAt(ctx, p, times[(index(curve[best-1].At)+index(curve[best].At))/2])
		if o.Tries == 0 {
			break
		}
		curve = append(curve[:best], append([]story.Odds{o}, curve[best:]...)...)
	}
	if curve[0].Tries == 0 {
		return nil
	}
	return curve
}

// oddsAt measures one point of the curve. It has no tries if ctx has ended.
func (x *shrinker) oddsAt(ctx context.Context, p *trial.Plan, at time.Duration) story.Odds {
	o := story.Odds{At: at}
	results := make(chan bool)
	for i := range uint64(oddsTries) {
		go func() { results <- x.same(x.run(ctx, p.Reseeded(trial.ReseedPlan{At: at, Number: i + 1}))) }()
	}
	for range oddsTries {
		o.Tries++
		if <-results {
			o.Failed++
		}
	}
	if ctx.Err() != nil {
		return story.Odds{At: at}
	}
	x.note("reseeded from %v: %d of %d runs fail", at.Round(time.Microsecond), o.Failed, o.Tries)
	return o
}

// recordRequest is the input of `sim --tell`.
type recordRequest struct {
	Plan  *trial.Plan
	Looks []time.Duration
}

// recordRun replays a plan in a subprocess and returns its timeline.
func recordRun(ctx context.Context, mutant string, p *trial.Plan, looks []time.Duration) (*story.Tale, error) {
	in, err := json.Marshal(recordRequest{p, looks})
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithTimeout(ctx, scaled(seedTime, p.Nodes))
	defer stop()
	args := []string{"sim", "--tell"}
	if mutant != "" {
		args = append(args, "--mutant", mutant)
	}
	c := exec.CommandContext(ctx, self, args...)
	var errors bytes.Buffer
	c.Stdin, c.Stderr = bytes.NewReader(in), &errors
	out, err := c.Output()
	if err != nil {
		return nil, fmt.Errorf("recording the run: %w: %.2000s", err, errors.String())
	}
	t := new(story.Tale)
	if err := json.Unmarshal(out, t); err != nil {
		return nil, fmt.Errorf("recording the run: %w", err)
	}
	return t, nil
}

// serveRecording implements `sim --tell`.
func serveRecording(in io.Reader, out io.Writer) error {
	var q recordRequest
	if err := json.NewDecoder(in).Decode(&q); err != nil {
		return err
	}
	if q.Plan == nil {
		return errors.New("the input contains no plan")
	}
	x := &trial.Recorder{InspectAt: q.Looks}
	r := trial.Run(q.Plan.Seed, trial.Options{Plan: q.Plan, Recorder: x})
	if r.Err != nil {
		x.Tale.Failure, _, _ = strings.Cut(r.Err.Error(), "\n")
		x.Tale.Detail, x.Tale.Check = r.Err.Error(), r.Check
	}
	if r.Report != nil {
		x.Tale.State = r.Report.State
	}
	return json.NewEncoder(out).Encode(x.Tale)
}

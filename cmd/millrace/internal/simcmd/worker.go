package simcmd

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"time"

	"millrace/cmd/millrace/internal/rusage"
	"millrace/sim/story"
	"millrace/sim/trial"
)

// simReport is a result as a worker reports it.
type simReport struct {
	Seed        uint64         `json:"seed"`
	Nodes       int            `json:"nodes"`
	Error       string         `json:"error,omitempty"`
	Check       string         `json:"check,omitempty"` // the id of the violated check
	Class       string         `json:"class,omitempty"` // failures of one class probably share a cause
	Report      *story.Report  `json:"report,omitempty"`
	Empty       bool           `json:"empty,omitempty"` // the run reached too little to show anything
	Hash        string         `json:"hash"`
	Events      uint64         `json:"events"`
	Yields      uint64         `json:"yields"`
	Acked       int            `json:"acked"`
	Read        int            `json:"read"`
	Crashes     int            `json:"crashes"`
	Rolls       int            `json:"rolls"`
	Checkpoints int            `json:"checkpoints"`
	Operations  int            `json:"operations"`
	Answered    int            `json:"answered"`
	Virtual     time.Duration  `json:"virtual_ns"`
	Real        time.Duration  `json:"real_ns"`
	CPU         time.Duration  `json:"cpu_ns"`
	Fired       map[string]int `json:"fired"`
	Reached     map[string]int `json:"reached"`
	Features    []string       `json:"features"` // those of the plan that took effect
	Costs       []trial.Cost   `json:"costs,omitempty"`
	Trail       []uint64       `json:"trail,omitempty"`

	Exemptions map[string]trial.ExemptionCount `json:"exemptions,omitempty"`
}

func report(r trial.Result) simReport {
	x := simReport{Seed: r.Seed, Nodes: r.Plan.Nodes, Hash: fmt.Sprintf("%016x", r.Hash), Events: r.Events, Yields: r.Steps, Acked: r.Acked, Read: r.Read,
		Crashes: r.Crashes, Rolls: r.Rolls, Checkpoints: r.Checkpoints, Operations: r.Operations, Answered: r.Answered, Virtual: r.Virtual, Real: r.Real,
		Fired: r.Fired, Reached: r.Reached, Features: r.Exercised(), Costs: r.Costs, Trail: r.Trail, Empty: errors.Is(r.Err, trial.ErrEmpty)}
	x.Exemptions = r.Exemptions
	if r.Err != nil {
		x.Error, x.Report = r.Err.Error(), r.Report
	}
	if r.Check != nil {
		x.Check, x.Class = r.Check.ID, string(r.Check.Class)
	}
	return x
}

// simWorker runs the seeds and plans from its input, one per line, in sequence.
func simWorker(in io.Reader, out io.Writer, w generator) error {
	runtime.MemProfileRate = 0 // workers are never profiled
	heap := newCollector()
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 1<<20)
	results := json.NewEncoder(out)
	for lines.Scan() {
		p, err := workerPlan(lines.Bytes(), w)
		if err != nil {
			return err
		}
		began := rusage.CPUTime()
		limit := cpuLimit(scaled(seedCPU, p.Nodes))
		r := report(trial.Run(p.Seed, trial.Options{Plan: p, Patience: func() error {
			heap.duringRun()
			return limit()
		}}))
		heap.betweenRuns()
		r.CPU = rusage.CPUTime() - began
		if err := results.Encode(r); err != nil {
			return err
		}
	}
	return lines.Err()
}

// workerPlan parses a line as a plan, or as a seed to generate one from.
func workerPlan(line []byte, w generator) (*trial.Plan, error) {
	if bytes.HasPrefix(line, []byte("{")) {
		return trial.ReadPlan(line)
	}
	seed, err := strconv.ParseUint(string(line), 10, 64)
	if err != nil {
		return nil, err
	}
	return w.generate(seed), nil
}

const (
	// seedCPU limits a seed's CPU time, at about a hundred times the usual.
	seedCPU = time.Minute
	// seedTime limits a seed's wall time, allowing for a busy machine.
	seedTime = 5 * time.Minute
	// stackTime is how long a worker gets to dump its stacks.
	stackTime = 5 * time.Second
)

// scaled adapts a time limit to the size of a cluster.
func scaled(limit time.Duration, nodes int) time.Duration {
	return limit * time.Duration(trial.LimitFactor(nodes))
}

// cpuLimit returns a function that fails once the run has used that much CPU time.
func cpuLimit(limit time.Duration) func() error {
	began := rusage.CPUTime()
	return func() error {
		if took := rusage.CPUTime() - began; took > limit {
			return fmt.Errorf("the run used %v of CPU time; the limit is %v", took.Round(time.Millisecond), limit)
		}
		return nil
	}
}

// workerKind is how a worker process is started.
type workerKind struct {
	generator
	mutant string
	env    []string
}

// worker is a process that runs seeds.
type worker struct {
	kind   workerKind
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    *bufio.Reader
	stderr *bytes.Buffer
}

func startWorker(ctx context.Context, kind workerKind) (*worker, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	args := append([]string{"sim", "--worker"}, kind.flags()...)
	if kind.mutant != "" {
		args = append(args, "--mutant", kind.mutant)
	}
	w := &worker{kind: kind, cmd: exec.CommandContext(ctx, self, args...), stderr: &bytes.Buffer{}}
	w.cmd.Env = append(os.Environ(), kind.env...)
	w.cmd.Stderr = w.stderr
	if w.in, err = w.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := w.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	w.out = bufio.NewReaderSize(out, 1<<20)
	return w, w.cmd.Start()
}

// run runs one seed. If the worker exits or times out, the seed fails and ok is false: the worker must be replaced.
func (w *worker) run(seed uint64) (r simReport, ok bool) {
	if w.kind.stored != nil { // its file may be a pipe, or change meanwhile
		return w.runPlan(w.kind.generate(seed))
	}
	return w.runLine(seed, fmt.Sprint(seed), scaled(seedTime, w.kind.nodes))
}

// runPlan is run for an explicit plan.
func (w *worker) runPlan(p *trial.Plan) (r simReport, ok bool) {
	line, err := json.Marshal(p)
	if err != nil {
		panic(err) // it was read from JSON, or could have been
	}
	return w.runLine(p.Seed, string(line), scaled(seedTime, p.Nodes))
}

func (w *worker) runLine(seed uint64, line string, limit time.Duration) (r simReport, ok bool) {
	if _, err := fmt.Fprintln(w.in, line); err != nil {
		return w.lost(seed, limit, err), false
	}
	answered := make(chan struct{})
	go watchWorker(w.cmd.Process, limit, answered)
	response, err := w.out.ReadBytes('\n')
	close(answered)
	if err == nil {
		err = json.Unmarshal(response, &r)
	}
	if err != nil {
		return w.lost(seed, limit, err), false
	}
	return r, true
}

func (w *worker) lost(seed uint64, limit time.Duration, err error) simReport {
	w.in.Close()
	w.cmd.Wait()
	text := w.stderr.String()
	if len(text) > 4000 {
		text = text[:4000]
	}
	return simReport{Seed: seed, Error: strings.TrimSpace(fmt.Sprintf("the worker exited (%v, limit %v per seed): %s", err, limit, text))}
}

func (w *worker) stop() {
	w.in.Close()
	w.cmd.Wait()
}

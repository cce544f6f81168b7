package wasmtest

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// result judges a test by how its guest has ended, and by the lines of package testing.
func (in *instance) result(test string, ended error) Result {
	r := Result{
		Status: Failed, Output: in.output.bytes(), Virtual: in.elapsed, Files: in.files.Results(),
		Hash: fmt.Sprintf("%.8x", in.trace.Sum(nil)),
	}
	reported := func(outcome string) bool { return bytes.Contains(r.Output, []byte("--- "+outcome+": "+test+" (")) }
	switch code, exited := exitCode(ended); {
	case in.exceeded != "":
		r.Cause, r.Diagnosis = in.exceeded, in.explainLimit()
	case !exited:
		r.Cause, r.Diagnosis = Exit, explainTrap(ended)
	case code <= 1 && reported("FAIL"): // a TestMain may drop the exit code
		r.Cause = TestFailure
	case code != 0:
		r.Cause, r.Diagnosis = Exit, fmt.Sprintf("the test has exited with status %d", code)
	case reported("PASS") && !bytes.Contains(r.Output, []byte("testing: warning: no tests to run\n")):
		r.Status = Passed
	case reported("PASS"), reported("SKIP"), !bytes.Contains(r.Output, []byte("=== RUN   "+test+"\n")):
		r.Status = Skipped
	default:
		r.Cause, r.Diagnosis = Exit, "the test has exited with status 0 before its end"
	}
	in.dials.explain(&r)
	return r
}

// trapPlumbing matches the frames of a trap that say nothing about the program.
var trapPlumbing = regexp.MustCompile(`^\.(runtime\.|testing\.|wasm_|_rt0_)`)

// explainTrap shortens wazero's description of a trap, in which each frame is an indented line.
func explainTrap(trap error) string {
	parts := strings.Split(trap.Error(), "\n\t")
	return "the test has crashed: " + strings.Join(slices.DeleteFunc(parts, trapPlumbing.MatchString), "\n\t")
}

// explainLimit says which limit the guest has exceeded, and where its goroutines were.
func (in *instance) explainLimit() string {
	all := parseGoroutines(string(in.dump), in.pkg)
	switch in.exceeded {
	case TimeLimit:
		text := fmt.Sprintf("the test has not ended within %v of virtual time (--time-limit)", in.limits.Time)
		return text + describeGoroutines("Its own goroutines:", slices.DeleteFunc(all, goroutine.isForeign))
	case StepLimit:
		active := activeGoroutines(all)
		text := fmt.Sprintf("a loop never blocks%s, so virtual time cannot advance: the test has taken %d steps "+
			"without a wait (--step-limit). Let the loop wait for a channel, a lock or time.Sleep",
			placeOf(active), in.limits.Steps)
		return text + describeGoroutines("These goroutines can run:", active)
	default:
		// A goroutine whose stack is growing has the state copystack.
		running := slices.DeleteFunc(all, func(g goroutine) bool {
			return g.state != "running" && g.state != "copystack"
		})
		text := fmt.Sprintf("the test is out of memory: it may use %d MiB (--max-memory, up to 4GiB), which includes "+
			"the disks of its brokers, and as much for files", in.limits.Memory>>20)
		return text + describeGoroutines("The allocation that failed:", running)
	}
}

// activeGoroutines returns the running goroutine, and then the user's that wait for their turn. A loop may be spread
// over several, which wake each other.
func activeGoroutines(all []goroutine) []goroutine {
	var running, runnable []goroutine
	for _, g := range all {
		switch {
		case g.state == "running":
			running = append(running, g)
		case strings.HasPrefix(g.state, "runnable") && !g.isForeign():
			runnable = append(runnable, g)
		}
	}
	return append(running, runnable...)
}

// placeOf names the innermost frame of the user's code in the first goroutine that has one, or else any innermost
// frame.
func placeOf(goroutines []goroutine) string {
	var frames []frame
	for _, g := range goroutines {
		frames = append(frames, g.frames...)
	}
	if len(frames) == 0 {
		return ""
	}
	f := frames[max(slices.IndexFunc(frames, func(f frame) bool { return f.own }), 0)]
	return fmt.Sprintf(", in %s at %s", f.function, f.place)
}

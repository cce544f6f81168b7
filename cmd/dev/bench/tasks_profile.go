//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"
)

// taskTimes is the CPU time of each kind of task, by the name of its main function.
type taskTimes map[string]time.Duration

const (
	// outsideTasks is the scheduler and the garbage collector.
	outsideTasks = "Go runtime"
	allTasks     = "total"
	// inBufferPool is also counted in the calling tasks. It is an upper limit for the time under the pool's lock.
	inBufferPool = "of the total: buffer pool"
	// inGate is the same for the admission gate.
	inGate = "of the total: admission gate"
)

// typeArguments matches those of a generic function, which may contain spaces and other names.
var typeArguments = regexp.MustCompile(`\[.*\]`)

func readTaskTimes(ctx context.Context, profiles []string) (taskTimes, error) {
	pprof := exec.CommandContext(ctx, "go", append([]string{"tool", "pprof", "-traces", "-unit=ms", "-symbolize=none"}, profiles...)...)
	pprof.Stderr = os.Stderr
	traces, err := pprof.Output()
	if err != nil {
		return nil, fmt.Errorf("go tool pprof: %w", err)
	}
	return parseTraces(string(traces))
}

// parseTraces reads the output of pprof -traces. After each separator come a duration and a stack, innermost function first.
func parseTraces(traces string) (taskTimes, error) {
	times := taskTimes{}
	for _, sample := range strings.Split(traces, "-----------+")[1:] {
		words := strings.Fields(typeArguments.ReplaceAllString(strings.TrimLeft(sample, "-"), ""))
		if len(words) == 0 {
			continue
		}
		took, err := time.ParseDuration(words[0])
		if err != nil {
			return nil, fmt.Errorf("parse a sample of the profile: %w", err)
		}
		times[taskOf(words[1:])] += took
		times[allTasks] += took
		if strings.Contains(sample, "host.(*Pool).Get") || strings.Contains(sample, "host.(*Buffer).Release") {
			times[inBufferPool] += took
		}
		if strings.Contains(sample, "admission.(*Gate)") {
			times[inGate] += took
		}
	}
	if len(times) == 0 {
		return nil, errors.New("the profiles have no samples")
	}
	return times, nil
}

// taskOf returns the outermost named function of the broker in a stack. Closures only start tasks.
func taskOf(stack []string) string {
	// The control stream has tasks of its own with the same main function. Its frames have no payload, so they need no sendmsg.
	if slices.Contains(stack, "millrace/net/peer.(*sender).run") && slices.Contains(stack, "net.(*conn).Write") {
		return "net/peer.(*sender).run, frames without records"
	}
	for _, function := range slices.Backward(stack) {
		if name, own := strings.CutPrefix(function, module); own && !strings.Contains(name, ".func") {
			return name
		}
	}
	return outsideTasks
}

// print lists the tasks with at least a thousandth of the time. Times are summed over the brokers.
func (t taskTimes) print(requests, bytes float64) {
	fmt.Println("| task | CPU s | µs per request | s per GB |")
	fmt.Println("|---|---:|---:|---:|")
	byTime := func(a, b string) int { return cmp.Or(cmp.Compare(t[b], t[a]), cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(t), byTime) {
		seconds := t[name].Seconds()
		if t[name] >= t[allTasks]/1000 {
			fmt.Printf("| %s | %.2f | %.2f | %.3f |\n", name, seconds, seconds/requests*1e6, seconds/bytes*1e9)
		}
	}
}

// module begins the names of Millrace's own functions.
const module = "millrace/"

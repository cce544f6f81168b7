package topology

import (
	"cmp"
	"slices"
)

// assignStandbys gives each stateful task n standbys; n is less than the number of processes. It takes time in proportion to
// standbys times processes.
func (a *assignor) assignStandbys(n int) {
	if n <= 0 {
		return
	}
	stateful := slices.DeleteFunc(slices.Clone(a.interleaved), func(task *placement) bool { return !task.stateful })
	quota := (len(a.tasks) + n*len(stateful) + len(a.threads) - 1) / len(a.threads)
	for _, task := range stateful {
		for _, c := range task.copies {
			t := c.thread
			if t.load() >= quota {
				t = t.process.leastLoaded()
			}
			if len(task.holders) <= n && t.load() < quota && task.spread(t.process) == task.spread(a.bestStandby(task)) {
				task.give(t)
			}
		}
	}
	for _, task := range stateful {
		for len(task.holders) <= n {
			task.give(a.bestStandby(task).leastLoaded())
		}
	}
}

// bestStandby returns the process that spreads the task best, and among equals the one with the least load per thread.
func (a *assignor) bestStandby(task *placement) *process {
	var best *process
	widest := -1
	for _, p := range a.processes {
		spread := task.spread(p)
		if spread >= 0 && (best == nil || cmp.Or(cmp.Compare(widest, spread), cmp.Compare(p.load*len(best.threads), best.load*len(p.threads))) < 0) {
			best, widest = p, spread
		}
	}
	return best
}

// spread returns the number of tags in which a process differs from all that hold the task, or -1 if it holds the task itself.
func (p *placement) spread(candidate *process) int {
	if slices.Contains(p.holders, candidate) {
		return -1
	}
	n := 0
	for i, value := range candidate.tags {
		if value != "" && !slices.ContainsFunc(p.holders, func(h *process) bool { return h.tags[i] == value }) {
			n++
		}
	}
	return n
}

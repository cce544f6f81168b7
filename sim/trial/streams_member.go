package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/topology"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// streamThread is a thread of a streams application. Each of its starts is a new member.
type streamThread struct {
	w      *streamsWorkload
	plan   StreamsMemberPlan
	name   string
	draws  *sim.Draws
	client *client.Client
	member *client.StreamsMember // nil while the thread is stopped
}

// streamsCommit is an offset commit for a task that was active on the member in the given epoch.
type streamsCommit struct {
	member string
	epoch  int32
	task   client.Task
}

func (x *streamThread) String() string {
	m := x.member
	if m == nil {
		return x.name + " (stopped)"
	}
	return fmt.Sprintf("%s (process %d, id %s, epoch %d, active %v, standby %v, statuses %v)",
		x.name, x.plan.Process, m.ID(), m.Epoch(),
		m.Active, m.Standby, m.Statuses)
}

func (x *streamThread) run() {
	w, t, d := x.w, x.w.t, x.draws
	o := client.StreamsOptions{
		Group:     streamsGroup,
		Process:   fmt.Sprint("process-", x.plan.Process),
		Topology:  w.plan.topology(w.replicas()),
		Session:   w.plan.Session,
		Rebalance: w.plan.Rebalance,
		Slow:      func() time.Duration { return time.Duration(d.Below(int64(x.plan.Slow) + 1)) },
		Drops:     func() bool { return !w.faultsEnded && d.Chance(x.plan.Drops) },
	}
	if x.plan.Static {
		o.Instance = x.name
	}
	for start := 0; !w.done; start++ {
		t.host.Clock.Sleep(time.Duration(d.Skewed(10, 1500)) * time.Millisecond)
		x.client = t.newClient(fmt.Sprint(x.name, "-", start), ActorPlan{
			OldVersion: d.Chance(0.3), First: int(d.Below(int64(t.plan.Nodes))),
		})
		x.member = client.NewStreamsMember(x.client, o)
		for !w.done && x.step() {
			t.host.Clock.Sleep(time.Duration(d.Between(int64(streamsHeartbeat/2), int64(streamsHeartbeat))))
		}
		if w.done && d.Chance(0.5) {
			x.leave()
		}
		x.member = nil
		x.client.Close()
	}
}

// step sends a heartbeat and may commit, leave, crash or stall. It reports whether the member continues.
func (x *streamThread) step() bool {
	w, t, d := x.w, x.w.t, x.draws
	x.heartbeat()
	if t.host.Clock.Now() < t.idlePeriods.until {
		return true
	}
	if d.Chance(0.2) {
		x.commitOwn()
	}
	if len(w.commits) > 0 && d.Chance(0.15) {
		x.commit("repeated commit", sim.Pick(d, w.commits...))
	}
	if w.faultsEnded || !d.Chance(x.plan.Restless) {
		return true
	}
	switch d.Below(4) {
	case 0:
		w.reached["members crashed"]++
	case 1:
		w.reached["members stalled"]++
		t.host.Clock.Sleep(w.plan.Session * time.Duration(d.Between(5, 20)) / 10)
		x.commitOwn() // commit before a heartbeat reveals whether the member was fenced
		return true
	default:
		x.leave()
	}
	return false
}

func (x *streamThread) heartbeat() {
	w, before := x.w, x.String()
	err := x.member.Heartbeat()
	if now := x.String(); err != nil || now != before {
		w.t.world.Note("oracle: streams group: heartbeat of %s: %v", now, err)
	}
	x.check("heartbeat", err)
	if err != nil {
		return
	}
	for _, status := range x.member.Statuses {
		if !slices.Contains([]int8{topology.MissingSourceTopics, topology.MissingInternalTopics,
			topology.AssignmentDelayed}, status.StatusCode) {
			w.t.violate(checks.S1Progress, "streams group: %v gets the unexpected status %d: %s", x, status.StatusCode, status.StatusDetail)
		}
	}
	w.checkTasks(x)
}

func (x *streamThread) leave() {
	returns := x.plan.Static && x.draws.Chance(0.7)
	err := x.member.Leave(returns)
	x.w.t.world.Note("oracle: streams group: %v leaves (returns: %v): %v", x, returns, err)
	x.check("leave", err)
	x.w.left[x.member.ID()] = err == nil && !returns
}

func (x *streamThread) commitOwn() {
	w, m := x.w, x.member
	if len(m.Active) == 0 {
		return
	}
	// Only acknowledged commits are repeated: a group with offsets is never deleted, so its epochs are not used again.
	c := streamsCommit{m.ID(), m.Epoch(), sim.Pick(x.draws, m.Active...)}
	if x.commit("commit", c) && !slices.Contains(w.commits, c) {
		w.commits = append(w.commits, c)
	}
}

// commit sends an offset commit and reports whether it was acknowledged. An acknowledgement fails the run if the member
// had already lost the task.
func (x *streamThread) commit(what string, c streamsCommit) bool {
	w, fenced := x.w, ""
	if w.left[c.member] {
		fenced = "it had left"
	}
	for _, o := range w.owners(c.member) {
		if slices.Contains(o.member.Active, c.task) {
			fenced = fmt.Sprint("the task belonged to ", o)
		}
	}
	err := x.member.CommitAs(c.member, c.epoch, inputOf(c.task), 0)
	w.t.world.Note("oracle: streams group: %s of %s at epoch %d for task %v: %v", what, c.member, c.epoch, c.task, err)
	x.check(what, err)
	if fenced != "" {
		w.reached["commits of fenced members"]++
	}
	if fenced != "" && err == nil {
		w.t.violate(checks.S1Commit, "streams group: a commit of the fenced member %s at epoch %d for task %v was acknowledged: %s",
			c.member, c.epoch, c.task, fenced)
	}
	return err == nil
}

// check counts the outcome of a request, and fails the run on an error that faults do not explain.
func (x *streamThread) check(what string, err error) {
	var code wire.ErrorCode
	var violation *client.Violation
	switch {
	case err == nil:
		x.w.reached[what]++
	case errors.As(err, &code) && slices.Contains(membershipErrors, code):
		x.w.reached[what+" "+code.String()]++
	case !explainedByFaults(err) || errors.As(err, &violation):
		x.w.t.violate(checks.S1Progress, "streams group: %s of %v: %w", what, x, err)
	}
}

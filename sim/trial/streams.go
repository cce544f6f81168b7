package trial

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// streamsWorkload is a streams group whose members join, leave, crash and lose responses (streams_member.go). The tasks
// that members own are Kafka Streams tasks, not simulated threads. It checks S1:
//
//   - A task is active on one member at a time, and no two members of a process have it.
//   - A member cannot commit for a task that it has lost.
//   - Without faults all tasks and standbys are assigned, and the internal topics have the topology's partitions.
//
// A member counts as an owner only while its session and its rebalance timeout cannot have expired.
type streamsWorkload struct {
	noHooks
	t       *trial
	plan    *StreamsPlan
	threads []*streamThread
	// commits are acknowledged commits, which are sent again later. left has the members whose leave was acknowledged.
	commits []streamsCommit
	left    map[string]bool
	// faultsEnded stops members from crashing, stalling and dropping responses, and done stops the members. They
	// outlast the load, so running counts their tasks instead of trial.loadTasks.
	faultsEnded, done bool
	running           int
	reached           map[string]int
}

func newStreamsWorkload(t *trial) workload {
	if t.plan.Streams == nil {
		return nil
	}
	return &streamsWorkload{t: t, plan: t.plan.Streams, left: make(map[string]bool), reached: make(map[string]int)}
}

const streamsHeartbeat = 250 * time.Millisecond

func (w *streamsWorkload) configure(_ *broker, c *node.Config) {
	millis := func(d time.Duration) string { return fmt.Sprint(d.Milliseconds()) }
	maps.Copy(c.Properties, map[string]string{
		"group.streams.min.session.timeout.ms":     "1000",
		"group.streams.session.timeout.ms":         millis(w.plan.Session),
		"group.streams.min.heartbeat.interval.ms":  millis(streamsHeartbeat),
		"group.streams.heartbeat.interval.ms":      millis(streamsHeartbeat),
		"group.streams.initial.rebalance.delay.ms": millis(w.plan.Delay),
		"group.streams.assignment.interval.ms":     millis(w.plan.Interval),
		"group.streams.num.standby.replicas":       fmt.Sprint(w.plan.Standbys),
	})
}

func (w *streamsWorkload) replicas() int16 { return w.t.plan.workloadReplicas() }

func (w *streamsWorkload) createTopics(c *client.Client) bool {
	_, err := w.t.createTopic(c, TopicPlan{Name: streamsInput, Partitions: w.plan.Partitions, Replicas: w.replicas()})
	if err != nil {
		w.t.violate(checks.D18, "create topic %s: %w", streamsInput, err)
	}
	return err == nil
}

func (w *streamsWorkload) start() {
	for i, p := range w.plan.Members {
		name := fmt.Sprint("stream-thread-", i)
		x := &streamThread{w: w, plan: p, name: name, draws: w.t.world.Draws("actor/" + name)}
		w.threads = append(w.threads, x)
		w.running++
		w.t.host.Tasks.Go(name, func() {
			x.run()
			w.running--
		})
	}
}

// at waits for the group to become stable once the faults have ended, and then stops its members.
func (w *streamsWorkload) at(p phase) bool {
	if p != phaseRepaired {
		return true
	}
	t := w.t
	w.faultsEnded = true
	c := t.newClient("streams-operator", ActorPlan{})
	defer c.Close()
	deadline, why := t.host.Clock.Now().Add(convergenceTimeout), ""
	if !t.await("the streams group", func() bool {
		why = w.unassigned()
		if why == "" {
			why = w.coordinatorMismatch(c)
		}
		return why == "" || t.host.Clock.Now() > deadline
	}) {
		return false
	}
	if why != "" {
		t.violate(checks.S1Progress, "streams group: not stable %v after the last fault: %s", convergenceTimeout, why)
		return false
	}
	w.reached["settled"]++
	w.done = true
	return t.await("the members of the streams group to stop", func() bool { return w.running == 0 })
}

// unassigned returns what the members lack of a complete assignment, or "".
func (w *streamsWorkload) unassigned() string {
	processes := make(map[int]bool)
	active, standby := make(map[client.Task]int), make(map[client.Task]int)
	for _, x := range w.threads {
		if x.member == nil || !x.member.Reconciled() {
			return fmt.Sprintf("%v is not reconciled", x)
		}
		processes[x.plan.Process] = true
		for _, task := range x.member.Active {
			active[task]++
		}
		for _, task := range x.member.Standby {
			standby[task]++
		}
	}
	for _, task := range w.plan.tasks() {
		if want := min(w.plan.Standbys, len(processes)-1); active[task] != 1 || standby[task] != want {
			return fmt.Sprintf("task %v has %d owners and %d standbys, want 1 and %d",
				task, active[task], standby[task], want)
		}
	}
	return ""
}

// coordinatorMismatch returns how the brokers' view of the group and its internal topics differs from the expected one,
// or "".
func (w *streamsWorkload) coordinatorMismatch(c *client.Client) string {
	if state, members, err := c.DescribeStreamsGroup(streamsGroup); err != nil || state != "Stable" ||
		members != len(w.threads) {
		if client.IsCode(err, wire.ErrUnsupportedVersion) {
			c.Close() // reconnect to negotiate API versions again
		}
		return fmt.Sprintf("it is described as %q with %d members (error: %v), want Stable with %d",
			state, members, err, len(w.threads))
	}
	for _, want := range []TopicPlan{{Name: streamsChangelog("0"), Partitions: w.plan.Partitions},
		{Name: streamsRepartition, Partitions: w.plan.repartitions()},
		{Name: streamsChangelog("1"), Partitions: w.plan.repartitions()}} {
		if err := c.Refresh(want.Name); err != nil {
			c.Turn()
			return fmt.Sprintf("metadata of %s: %v", want.Name, err)
		}
		if got := len(c.Topic(want.Name).Partitions); got != int(want.Partitions) {
			w.t.violate(checks.S1Progress, "streams group: internal topic %s has %d partitions, want %d", want.Name, got, want.Partitions)
		}
	}
	return ""
}

// owners returns the threads whose members certainly still own their tasks, other than the member with the id except.
func (w *streamsWorkload) owners(except string) []*streamThread {
	return slices.DeleteFunc(slices.Clone(w.threads), func(x *streamThread) bool {
		return x.member == nil || x.member.ID() == except || !x.member.Certain()
	})
}

// checkTasks checks, after a heartbeat, that none of x's tasks is also active on another member or held twice in one
// process.
func (w *streamsWorkload) checkTasks(x *streamThread) {
	m := x.member
	for _, task := range slices.Concat(m.Active, m.Standby) {
		if !slices.Contains(w.plan.tasks(), task) {
			w.t.violate(checks.S1Progress, "streams group: %v has task %v, which is not in the topology", x, task)
		}
		if !m.Certain() {
			continue
		}
		for _, o := range w.owners(m.ID()) {
			if o.member == nil { // it left while owners read the clock for another thread
				continue
			}
			switch active := slices.Contains(o.member.Active, task); {
			case active && slices.Contains(m.Active, task):
				w.t.violate(checks.S1, "streams group: task %v is active on two members: %v, and now %v", task, o, x)
			case o.plan.Process == x.plan.Process && (active || slices.Contains(o.member.Standby, task)):
				w.t.violate(checks.S1, "streams group: task %v has two copies in one process: %v, and now %v", task, o, x)
			}
		}
	}
}

func (w *streamsWorkload) status() string {
	if w.done {
		return ""
	}
	var lines strings.Builder
	for _, x := range w.threads {
		fmt.Fprintf(&lines, "%v\n", x)
	}
	return lines.String()
}

func (w *streamsWorkload) coverage(counts map[string]int) {
	for what, n := range w.reached {
		counts["(streams) "+what] += n
	}
}

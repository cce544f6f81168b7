package trial

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"millrace/sim"
	"millrace/sim/story"
)

// diagnostics is what a run keeps only for its failure report. Keeping it never yields, so the trace is unaffected.
type diagnostics struct {
	sites   []*site // the additional clusters, oldest first
	buckets []namedBucket
	clients []string // the running tasks that spawn has started
	// responses has, by task, the latest response to each API.
	responses map[string][]response
	// With violated, failedTask reported the first violation, and faults were active in the world then. The task may
	// heal them as it returns.
	violated   bool
	failedTask string
	faults     []string
}

type namedBucket struct {
	name string
	*objectStore
}

// reportedError is the error of a run with the complete text of its report.
type reportedError struct {
	cause  error
	report *story.Report
}

func (e *reportedError) Unwrap() error { return e.cause }

func (e *reportedError) Error() string {
	return fmt.Sprintf("%s\nat %v:\n%s", e.report.Message, e.report.At, story.Text(e.report.State))
}

// report describes a failure. It must be called after World.Run and before World.Close. Outside tasks, reading a
// broker's state neither yields nor waits. log, if not nil, gets the complete report and the list of tasks.
func (t *trial) report(err error, log io.Writer) *story.Report {
	tasks := t.world.Parked()
	r := &story.Report{Check: checkOf(err), At: t.world.Now(), Message: failureMessage(err, tasks)}
	for _, gather := range []func(*story.Report) []story.Section{
		t.groupSections, t.partitionSections, t.clientSections, t.brokerSections, t.faultSections,
	} {
		r.State = append(r.State, guarded(gather, r)...)
	}
	if log != nil {
		fmt.Fprintf(log, "FAILURE\n%v\nTASKS\n%s", &reportedError{err, r}, tasks)
	}
	return r
}

// guarded keeps a panic in gather from hiding the failure. A run can end while a task is halfway through a change.
func guarded(gather func(*story.Report) []story.Section, r *story.Report) (sections []story.Section) {
	defer func() {
		if cause := recover(); cause != nil {
			sections = []story.Section{{Title: fmt.Sprint("SOME STATE IS UNREADABLE: ", cause)}}
		}
	}()
	return gather(r)
}

// failureMessage returns the text of err without the list of tasks. A stack begins at the function that panicked.
func failureMessage(err error, tasks string) string {
	message := strings.TrimSuffix(err.Error(), ":\n"+tasks)
	if p, ok := errors.AsType[*sim.ErrPanic](err); ok {
		_, frames, _ := strings.Cut(p.Stack, "\npanic(")
		if lines := strings.SplitN(frames, "\n", 3); len(lines) == 3 { // a frame has two lines
			message = strings.Replace(message, p.Stack, lines[2], 1)
		}
	}
	return strings.TrimSpace(message)
}

// brokerSections lists the brokers of the main cluster and of the cluster concerned, grouped by their state.
func (t *trial) brokerSections(r *story.Report) []story.Section {
	brokers := t.clustersByRelevance(r.Message)[0]
	if !slices.Equal(brokers, t.brokers) {
		brokers = slices.Concat(brokers, t.brokers)
	}
	var states []string
	for _, g := range groupBrokers(brokers, (*broker).condition) {
		states = append(states, g.names()+" "+g.text)
	}
	return []story.Section{{Title: "BROKERS", Lines: []string{strings.Join(states, "; ")}}}
}

// condition is broker.state without the broker's name.
func (b *broker) condition() string { return strings.TrimPrefix(b.state(), b.node.Name()+" is ") }

// brokerGroup is the brokers that have the same description.
type brokerGroup struct {
	text    string
	brokers []*broker
}

// groupBrokers merges equal descriptions, which keeps the report of a large cluster short.
func groupBrokers(brokers []*broker, describe func(*broker) string) (groups []brokerGroup) {
	for _, b := range brokers {
		text := describe(b)
		i := slices.IndexFunc(groups, func(g brokerGroup) bool { return g.text == text })
		if i < 0 {
			i = len(groups)
			groups = append(groups, brokerGroup{text: text})
		}
		groups[i].brokers = append(groups[i].brokers, b)
	}
	return groups
}

// names lists the brokers, with ranges for three or more consecutive ones: "n1,n4..n100".
func (g brokerGroup) names() string {
	var names []string
	cluster := func(b *broker) string { return strings.TrimSuffix(b.node.Name(), fmt.Sprint(b.id)) }
	for rest := g.brokers; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].id == rest[0].id+n && cluster(rest[n]) == cluster(rest[0]) {
			n++
		}
		if n < 3 {
			names, rest = append(names, rest[0].node.Name()), rest[1:]
		} else {
			names, rest = append(names, rest[0].node.Name()+".."+rest[n-1].node.Name()), rest[n:]
		}
	}
	return strings.Join(names, ",")
}

// faultSections lists the faults in effect. It reads the world and the buckets, since the plan has only some faults.
func (t *trial) faultSections(*story.Report) []story.Section {
	var lines []string
	for _, g := range groupBrokers(t.brokers, (*broker).processFault) {
		if g.text != "" {
			lines = append(lines, g.text+": "+g.names())
		}
	}
	for _, b := range t.diagnostics.buckets {
		switch {
		case b.faulty && t.world.Now() < b.downUntil:
			lines = append(lines, "object store unreachable: "+b.name)
		case b.readOnly:
			lines = append(lines, "object store refuses writes: "+b.name)
		case b.faulty && b.plan != nil && b.plan.Faults > 0:
			lines = append(lines, fmt.Sprintf("object store fails %.3g%% of requests: %s", 100*b.plan.Faults, b.name))
		}
	}
	if w := workloadOf[*replicationRoutes](t); w != nil && w.store.lying {
		lines = append(lines, "object store returns stale data: route bucket")
	}
	faults := t.diagnostics.faults
	if !t.diagnostics.violated {
		faults = t.world.ActiveFaults()
	}
	lines = append(lines, faults...)
	if lines == nil {
		lines = []string{"none"}
	}
	return []story.Section{{Title: "ACTIVE FAULTS", Lines: lines}}
}

// processFault returns the fault that keeps the broker from running, or "".
func (b *broker) processFault() string {
	switch {
	case b.lost != "":
		return "broker lost"
	case !b.node.Running():
		return "broker down"
	case b.node.Paused():
		return "broker paused"
	}
	return ""
}

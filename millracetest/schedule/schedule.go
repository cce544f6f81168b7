package schedule

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"millrace/millracetest"
)

// Kind is a kind of fault. Each is the method of millracetest.Cluster with the same name.
type Kind string

// The kinds of faults.
const (
	Disconnect                 Kind = "disconnect"
	MoveLeader                 Kind = "move the leader of"
	MoveGroupCoordinator       Kind = "move the coordinator of group"
	MoveTransactionCoordinator Kind = "move the coordinator of transactional id"
	Inject                     Kind = "inject"
	Stop                       Kind = "stop"
	Kill                       Kind = "kill"
	PowerOff                   Kind = "power off"
	Pause                      Kind = "pause"
	Partition                  Kind = "partition off"
	Isolate                    Kind = "isolate"
	FillDisk                   Kind = "fill the disk of"
)

// Fault is one step of a schedule.
type Fault struct {
	Kind Kind
	// After is the time without a fault before this one, and For how long it lasts.
	After, For time.Duration
	// Brokers are those that it hits; for Partition, one side. Moves and Inject have none.
	Brokers []int32
	// Name is the topic, group or transactional id of a move, and Partition the topic's partition. They move to any other broker.
	Name      string
	Partition int32
	// Rule is for Inject.
	Rule millracetest.Rule
}

// String describes the fault, such as "after 1s, kill broker 2 for 10s".
func (f Fault) String() string {
	var object string
	switch {
	case f.Kind == Inject:
		object = describe(f.Rule)
	case f.Kind == MoveLeader:
		object = fmt.Sprintf("%s-%d", f.Name, f.Partition)
	case f.Name != "":
		object = f.Name
	case len(f.Brokers) == 1:
		object = fmt.Sprint("broker ", f.Brokers[0])
	default:
		object = "brokers " + strings.ReplaceAll(strings.Trim(fmt.Sprint(f.Brokers), "[]"), " ", ", ")
	}
	text := fmt.Sprintf("after %v, %s %s", f.After, f.Kind, object)
	if f.For > 0 {
		text += fmt.Sprint(" for ", f.For)
	}
	return text
}

// describe lists the fields of a rule that are set.
func describe(r millracetest.Rule) string {
	var fields []string
	for field, value := range reflect.ValueOf(r).Fields() {
		if !value.IsZero() {
			fields = append(fields, fmt.Sprintf("%s: %v", field.Name, value))
		}
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

// Schedule is a sequence of faults.
type Schedule []Fault

// String has a line for each fault.
func (s Schedule) String() string {
	if len(s) == 0 {
		return "no faults"
	}
	lines := make([]string, len(s))
	for i, f := range s {
		lines[i] = f.String()
	}
	return strings.Join(lines, "\n")
}

// GoString is String, because rapid prints what it has drawn with %#v.
func (s Schedule) GoString() string { return s.String() }

// Run injects the faults in order, and returns when the cluster has recovered from the last. It must be called from the test's own
// goroutine. Recovering removes all rules, also those that the test has injected itself.
func (s Schedule) Run(c *millracetest.Cluster) {
	for _, f := range s {
		time.Sleep(f.After)
		f.begin(c)
		time.Sleep(f.For)
		c.Recover()
	}
}

func (f Fault) begin(c *millracetest.Cluster) {
	each := map[Kind]func(int32){Disconnect: c.Disconnect, Stop: c.Stop, Kill: c.Kill, Pause: c.Pause, Isolate: c.Isolate, FillDisk: c.FillDisk}
	switch f.Kind {
	case MoveLeader:
		c.MoveLeader(f.Name, f.Partition, 0)
	case MoveGroupCoordinator:
		c.MoveGroupCoordinator(f.Name, 0)
	case MoveTransactionCoordinator:
		c.MoveTransactionCoordinator(f.Name, 0)
	case Inject:
		c.Inject(f.Rule)
	case PowerOff:
		c.PowerOff(f.Brokers...)
	case Partition:
		c.Partition(f.Brokers)
	default:
		if each[f.Kind] == nil {
			panic(fmt.Sprintf("schedule: unknown kind of fault %q", f.Kind))
		}
		for _, broker := range f.Brokers {
			each[f.Kind](broker)
		}
	}
}

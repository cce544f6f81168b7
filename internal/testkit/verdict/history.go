package verdict

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// MaxRecords limits the records of a history, and each of its lists of events.
const MaxRecords = 500_000

// Time is a duration, or a point in time counted from the start of the run. In JSON it is a number of seconds.
type Time time.Duration

const second = Time(time.Second)

// Seconds returns t in seconds.
func (t Time) Seconds() float64 { return time.Duration(t).Seconds() }

func (t Time) String() string { return fmt.Sprintf("%.1fs", t.Seconds()) }

// MarshalJSON implements json.Marshaler.
func (t Time) MarshalJSON() ([]byte, error) {
	return strconv.AppendFloat(nil, t.Seconds(), 'f', 3, 64), nil
}

// Guarantee is a delivery guarantee. The zero value declares none.
type Guarantee string

// The guarantees.
const (
	AtLeastOnce Guarantee = "at-least-once"
	ExactlyOnce Guarantee = "exactly-once"
)

// Comparison says what must equal the output of a run without faults. The zero value matches input and output by id instead.
type Comparison string

// The comparisons.
const (
	CompareRecords Comparison = "records"
	CompareLast    Comparison = "last" // the last value of each key
)

// Expectation is what the user declares.
type Expectation struct {
	Guarantee Guarantee `json:"guarantee,omitempty"`
	From      string    `json:"from,omitempty"`
	To        string    `json:"to,omitempty"`
	// AlsoTo are further output topics of a comparison.
	AlsoTo  []string   `json:"also_to,omitempty"`
	Compare Comparison `json:"compare,omitempty"`
	// Ignore names the fields that a comparison leaves out.
	Ignore []string `json:"ignore,omitempty"`
	// Check is the shell command, or the name of the function, that judges the result.
	Check string `json:"check,omitempty"`
	// Field names the field of a JSON value that holds a record's id, and Header the header. Without either, the id is the key.
	Field  string `json:"field,omitempty"`
	Header string `json:"header,omitempty"`
	// Ordered requires that the records of an input partition keep their order within each output partition.
	Ordered bool `json:"ordered,omitempty"`
}

// Outputs returns the declared output topics.
func (e Expectation) Outputs() []string {
	if e.To == "" {
		return nil
	}
	return append([]string{e.To}, e.AlsoTo...)
}

// IsOutput reports whether writes to a topic are the program's results. Unless some are declared, all but the input are.
func (e Expectation) IsOutput(topic string) bool {
	return topic == e.To || slices.Contains(e.AlsoTo, topic) || (e.To == "" && topic != e.From)
}

// Declared reports whether a pass claims something about the program's results, and so needs evidence.
func (e Expectation) Declared() bool { return e.Guarantee != "" || e.Check != "" }

// Pipeline reports whether the guarantee is checked in the topics, and not only by the command.
func (e Expectation) Pipeline() bool { return e.Guarantee != "" && e.From != "" && e.To != "" }

// ByID reports whether each input record must have output with its id.
func (e Expectation) ByID() bool { return e.Pipeline() && e.Compare == "" }

// IDField says where records have their id.
func (e Expectation) IDField() string {
	if e.Field != "" {
		return "field " + e.Field
	}
	if e.Header == "" {
		return "key"
	}
	return "header " + e.Header
}

// Partition names a partition.
type Partition struct {
	Topic string
	Index int32
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// State is the outcome of the transaction that wrote a record.
type State uint8

// The states of a record.
const (
	Plain State = iota // written outside a transaction
	Committed
	Aborted
	Open
)

// Record is a record in a topic.
type Record struct {
	Partition
	Offset int64
	// ID is empty if the record has none.
	ID string
	// Key and Value are kept only for a comparison or a check command. Null marks a null value in any case.
	Key, Value []byte
	Null       bool
	// Headers are kept only for a check.
	Headers map[string][]byte
	// Hash covers key, value and headers.
	Hash      uint64
	Timestamp int64
	// Producer is the producer id, which is negative without idempotence.
	Producer int64
	State    State
	// Fed marks input that the harness wrote. Late marks input that the program wrote after the faults had ended.
	Fed, Late bool
	// At is when the record was appended. FirstSent is earlier if that was a retry.
	At, FirstSent Time
	// Client is the client id of the producer.
	Client string
}

// Visible reports whether a read_committed consumer gets the record.
func (r *Record) Visible() bool { return r.State == Plain || r.State == Committed }

func (r *Record) place() string { return fmt.Sprintf("%v offset %d", r.Partition, r.Offset) }

// Client is a client of the program, with the settings that its requests reveal.
type Client struct {
	ID               string `json:"id"`
	Software         string `json:"software,omitempty"`
	Version          string `json:"version,omitempty"`
	Consumes         bool   `json:"consumes,omitempty"`
	ReadsUncommitted bool   `json:"reads_uncommitted,omitempty"`
	WeakAcks         bool   `json:"weak_acks,omitempty"` // acks is 0 or 1
	// Library is set if only the form of its requests reveals the library.
	Library            string `json:"-"`
	SessionTimeout     Time   `json:"session_timeout,omitempty"`
	TransactionTimeout Time   `json:"transaction_timeout,omitempty"`
}

// Fault is a fault that was injected, or that waited in vain for a matching request.
type Fault struct {
	At   Time   `json:"at"`
	End  Time   `json:"end"`
	Kind string `json:"kind"`
	// Name selects the fault for a replay.
	Name string `json:"name"`
	// Refuses is true if writes failed in a way that no retry could mend.
	Refuses bool   `json:"-"`
	Text    string `json:"text"`
	Missed  bool   `json:"missed,omitempty"`
	// Error is the code that the request got, if the fault is an error.
	Error   string  `json:"error,omitempty"`
	Outcome Outcome `json:"outcome,omitempty"`
	// Carried has the keys, and the words of the keys and values, of the writes that the fault hit.
	Carried map[string]bool `json:"-"`
	// CarriedAt is when the first of them arrived.
	CarriedAt Time `json:"-"`
}

// Outcome is what the program did after a fault.
type Outcome string

// The outcomes.
const (
	Continued        Outcome = "continued"   // it went on working, after a restart if the fault was a kill
	ExitedAndResumed Outcome = "exited"      // it exited, and worked again once it was restarted
	NoProgress       Outcome = "no-progress" // it was not seen to work again, or only in some partitions
)

// StalledPartition is a partition whose records waited while the program worked on others.
type StalledPartition struct {
	Partition
	// Group is empty for a consumer that commits nothing.
	Group string
	// It stayed at Offset from Since to Until, when its records reached to End.
	Offset, End  int64
	Since, Until Time
	// Resumed is true if it advanced as soon as the program was restarted.
	Resumed bool
	// WasPrompt is true if a restart was tried, and the group had read the topic without a delay before.
	WasPrompt bool
}

// Ending says why a process of the program ended.
type Ending string

// The endings.
const (
	Exited     Ending = "exited"     // by itself
	Killed     Ending = "killed"     // by a fault
	Terminated Ending = "terminated" // by SIGTERM, as a fault
	Stopped    Ending = "stopped"    // at the end of the run
)

// Process is one start of the program.
type Process struct {
	Start  Time   `json:"start"`
	End    Time   `json:"end"`
	Ending Ending `json:"ending"`
	// Error is the exit status, unless that is 0 or the result of a signal from the harness.
	Error string `json:"error,omitempty"`
	// Instance counts from 1.
	Instance int `json:"instance"`
	// Tolerated marks an exit after a fault, for which a supervisor would restart the program.
	Tolerated bool `json:"tolerated,omitempty"`
	// Lingered is true if SIGTERM did not end the process in time.
	Lingered bool `json:"lingered,omitempty"`
}

// Rebalance is a new generation or epoch of a group.
type Rebalance struct {
	At     Time
	Group  string
	Client string
}

// Init is a producer's registration of a transactional id, which ends that id's open transaction.
type Init struct {
	At       Time
	ID       string
	Producer int64
}

// Advance is a commit of an offset.
type Advance struct {
	At     Time
	Offset int64
}

// PendingOffsets are the offsets in a transaction that the program never ended. At is when it sent the first of them.
type PendingOffsets struct {
	At                Time
	ID, Group, Client string
	Producer          int64
}

// Phase is a part of the run's duration.
type Phase struct {
	Name string `json:"name"`
	Took Time   `json:"took"`
}

// History is what the brokers saw of a program. All lists of events are in order of time. There is at least one process.
type History struct {
	Expect Expectation
	// Records are in order of offset within each partition.
	Records []Record
	// Committed has the highest final offset of any group. SkippedTo has the end offset that a consumer without a committed
	// offset asked for.
	Committed, SkippedTo map[Partition]int64
	// Advances has the offset commits that raised a partition's offset.
	Advances       map[Partition][]Advance
	Clients        []Client
	Faults         []Fault
	Processes      []Process
	Rebalances     []Rebalance
	Inits          []Init
	PendingOffsets []PendingOffsets
	// Commits are the times of applied offset commits and of ends of transactions.
	Commits []Time
	// Aborts are the times at which the program aborted a transaction.
	Aborts []Time
	// Progress are the times at which the program wrote, or, if it never wrote, read or committed something new.
	Progress []Time
	// Stuck is true if the harness gave up waiting for progress. Overflow is true if the program wrote too much to be checked.
	Stuck, Overflow bool
	// Calm is true if no faults were planned. Starved is true if the plan was cut short because the input had ended.
	Calm, Starved bool
	// Halted is true if the plan was cut short because a part of the program's work had stopped.
	Halted  bool
	Stalled []StalledPartition
	// Stages are the topics besides the input that the program's groups read. Unjudged are those of them whose records wait for a
	// time that is not known, so that a stall cannot be told from a delay.
	Stages, Unjudged []string
	// Unread are the stages with waiting records that the program never reached.
	Unread []string
	// Outage is how long the longest faults last.
	Outage Time
	// Repeat, if not 0, is how often a replay must reach each of its faults.
	Repeat int
	// Cycle names the requests that the program repeats, and Coverage the faults that apply to them.
	Cycle    []string
	Coverage []Target
	Habits   Habits
	// References has the records of up to two runs without faults on the same input. ReferenceError says why one is missing.
	References     [][]Record
	ReferenceError string
	// Checked is the result of Expect.Check, if it ran.
	Checked          *CommandResult
	Nodes, Instances int
	// StopAt is when the harness asked the program to stop, and End when it had.
	StopAt, End Time
}

// processAt returns the index of the process that was started last before t.
func (h *History) processAt(t Time) int {
	n := 0
	for i, p := range h.Processes {
		if p.Start <= t {
			n = i
		}
	}
	return n
}

// faultBefore returns the last fault that was injected up to t, or nil.
func (h *History) faultBefore(t Time) *Fault {
	var last *Fault
	for i := range h.Faults {
		if f := &h.Faults[i]; !f.Missed && f.At <= t {
			last = f
		}
	}
	return last
}

// killAfter returns the time of the first kill of the program from t on.
func (h *History) killAfter(t Time) (Time, bool) {
	for _, p := range h.Processes {
		if p.Ending == Killed && p.End >= t {
			return p.End, true
		}
	}
	return 0, false
}

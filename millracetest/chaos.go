package millracetest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"time"

	"millrace/internal/testkit/simguest"
	"millrace/internal/testkit/verdict"
	"millrace/internal/testkit/verdict/harness"
)

// Guarantee is what a program promises for each input record.
type Guarantee string

// The guarantees.
const (
	AtLeastOnce = Guarantee(verdict.AtLeastOnce) // no record is lost
	ExactlyOnce = Guarantee(verdict.ExactlyOnce) // no record is lost or duplicated, and aborted input is not read
)

// Comparison says what must equal the output of a second run, which has the same input and no faults.
type Comparison string

// The comparisons.
const (
	CompareRecords = Comparison(verdict.CompareRecords) // the keys and values
	CompareLast    = Comparison(verdict.CompareLast)    // the last value of each key
)

// Program describes a program to [Chaos]. It needs Run, and either Guarantee with From and To, or Check.
type Program struct {
	// Run runs one instance until its context ends. It creates its clients from in.Brokers, and closes them. If it
	// returns earlier or panics, it is called again, as a supervisor would restart a process. It must not call t.Fatal
	// or t.Log, because it may outlive the test after a crash.
	Run func(ctx context.Context, in *Instance) error

	Guarantee Guarantee
	// From is the input topic, which Chaos feeds. Each of its records must have output with its id in To. Several
	// output topics imply CompareRecords. Topics are created too, but not checked for loss.
	From       string
	To, Topics []string
	// Check judges the result after the program has caught up and stopped. It gets the committed records of each topic.
	// If its error names the id of a wrong record, the report names that record's fault.
	Check func(topics map[string][]Record) error

	// Instances is how many run at once; default 1. With more, one is paused until the others have taken over its work.
	Instances int
	// Setup prepares each new cluster, after the topics are created and before Input and Run are called.
	Setup func(brokers []string, registryURL string) error
	// Input returns the nth record for From, counted from 1. The default has the key record-7 and the value
	// {"id":"record-7","n":7}. With ExactlyOnce, the first two records are written in a transaction that is aborted.
	Input func(n int) Record
	// ID says where records have their unique id: "key", which is the default, "header:NAME", or "value:FIELD" for
	// JSON.
	ID string
	// Ordered also requires that the output keeps the order of each input partition.
	Ordered bool
	// Compare judges output that has no id for each input record. The second run must start without state: reset that
	// in Setup. Ignore names what is not compared: a field of a JSON value, "key" or "value".
	Compare Comparison
	Ignore  []string

	// Faults replaces the plan by these faults, as a report names them, and repeats each several times.
	Faults []string
	// Quick leaves out the faults that no guarantee requires. Rounds is how often the plan runs; default 1.
	Quick  bool
	Rounds int
	// Outage is the length of the longest faults, which should exceed the program's timeouts; default 15 seconds.
	// Patience is how long it may make no progress, beyond its session and transaction timeouts; default 40 seconds.
	Outage, Patience time.Duration
	// Brokers is 1, 3 or 5, and Partitions applies to each topic. Both default to 3. Properties are broker configs.
	Brokers    int
	Partitions int32
	Properties map[string]string
}

// Record is a record of a topic. Program.Input does not set Partition and Offset: the key selects the partition.
type Record struct {
	Key, Value []byte
	Headers    map[string][]byte
	Partition  int32
	Offset     int64
}

// Chaos runs a program against a cluster, fails each request that the program repeats, and crashes it between them. It
// fails the test with a report if the program breaks its guarantee, or if too few faults reached it to tell.
//
//	millracetest.Chaos(t, millracetest.Program{
//		Guarantee: millracetest.AtLeastOnce,
//		From:      "orders",
//		To:        []string{"invoices"},
//		Run: func(ctx context.Context, in *millracetest.Instance) error {
//			return billing.Serve(ctx, in.Brokers)
//		},
//	})
//
// Under `millrace sim test` time is virtual, and a seed repeats the whole run. Under `go test` it takes minutes, and
// the seed, which is random unless MILLRACE_SEED is set, repeats only the plan. docs/testing/go.md is the manual.
func Chaos(t TB, p Program) {
	t.Helper()
	o, err := p.options()
	if err != nil {
		t.Fatalf("millracetest.Chaos: %s", inGo.Replace(err.Error()))
	}
	o.Output = t.Output()
	o.Say = func(at verdict.Time, text string) { say(o.Output, at, text) }
	fmt.Fprintf(o.Output, "seed %d\n", o.Seed)
	report, err := harness.Run(t.Context(), o)
	if err != nil {
		t.Fatalf("millracetest.Chaos: %s", inGo.Replace(err.Error()))
	}
	publish(t, report)
}

// options checks a program, and converts it.
func (p Program) options() (o harness.Options, err error) {
	if err := p.check(); err != nil {
		return o, err
	}
	o = harness.Options{
		Function: p.function(), Restart: true, Feed: p.From != "", Topics: p.Topics, Properties: p.Properties,
		Instances: cmp.Or(p.Instances, 1), Faults: p.Faults, Quick: p.Quick, Rounds: cmp.Or(p.Rounds, 1),
		Nodes: cmp.Or(p.Brokers, 3), Partitions: cmp.Or(p.Partitions, harness.DefaultPartitions),
		Outage: cmp.Or(p.Outage, harness.DefaultOutage), Patience: cmp.Or(p.Patience, harness.DefaultPatience),
	}
	d := harness.Declaration{Guarantee: verdict.Guarantee(p.Guarantee), From: p.From, To: p.To, ID: cmp.Or(p.ID, "key"),
		Compare: verdict.Comparison(p.Compare), Ignore: p.Ignore, Ordered: p.Ordered}
	if p.Check != nil {
		d.Check = "Check"
	}
	if p.Input != nil {
		d.Source, o.Generate = harness.FromUser, p.generate
	}
	if o.Expect, err = d.Expectation(); err != nil {
		return o, err
	}
	if err := readEnvironment(&o); err != nil {
		return o, err
	}
	if err := o.CheckLimits(); err != nil {
		return o, err
	}
	if len(o.Faults) > 0 {
		o.Rounds, o.Repeat = 1, harness.Repeats(o.Faults)
	}
	return o, nil
}

// check finds the mistakes that only a Go test can make.
func (p Program) check() error {
	switch {
	case inBubble():
		return errors.New("it needs sockets, which stop the clock of testing/synctest; " +
			"for virtual time, use `millrace sim test`")
	case p.Run == nil:
		return errors.New("Program.Run is nil: give a function that runs one instance until its context ends")
	case p.Guarantee == "" && p.Check == nil:
		return errors.New("nothing would be checked: set Guarantee with From and To, or Check")
	case p.Guarantee != "" && p.Guarantee != AtLeastOnce && p.Guarantee != ExactlyOnce:
		return fmt.Errorf("Program.Guarantee is %q: it must be AtLeastOnce or ExactlyOnce", p.Guarantee)
	case len(p.Faults) > 0 && p.Rounds != 0:
		return errors.New("Program.Faults excludes Rounds")
	}
	return nil
}

// readEnvironment sets the seed, and the faults of a replay.
func readEnvironment(o *harness.Options) (err error) {
	if faults := os.Getenv(verdict.FaultsVariable); faults != "" {
		o.Faults = strings.Split(faults, ",")
	}
	seed := os.Getenv(simguest.SeedVariable)
	if seed == "" {
		o.Seed = rand.Uint64N(1_000_000)
	} else if o.Seed, err = strconv.ParseUint(seed, 10, 64); err != nil {
		return fmt.Errorf("%s is %q: it must be a number that is not negative", simguest.SeedVariable, seed)
	}
	return nil
}

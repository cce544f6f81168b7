package harness

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/testkit/verdict"
)

// The defaults of the command and the function.
const (
	DefaultPartitions = 3
	DefaultOutage     = 15 * time.Second
	DefaultPatience   = 40 * time.Second
)

// Source says where the records of the input topic come from.
type Source int

// The sources.
const (
	Generated   Source = iota // by the harness
	FromUser                  // Options.Input or Options.Generate
	FromProgram               // the program writes them
)

// Declaration is what a user says about a program. Its errors name the flags of `millrace chaos`.
type Declaration struct {
	Guarantee verdict.Guarantee
	From      string
	To        []string
	// ID is key, header:NAME or value:FIELD.
	ID      string
	Compare verdict.Comparison
	Ignore  []string
	Check   string
	Ordered bool
	Source  Source
	// Keys is as in Options.
	Keys int
}

// Expectation checks a declaration and completes it.
func (d Declaration) Expectation() (verdict.Expectation, error) {
	e := verdict.Expectation{Guarantee: d.Guarantee, From: d.From, Ordered: d.Ordered, Compare: d.Compare,
		Ignore: d.Ignore, Check: d.Check}
	for _, topic := range d.To {
		if e.To == "" {
			e.To = topic
		} else if topic != "" && !e.IsOutput(topic) {
			e.AlsoTo = append(e.AlsoTo, topic)
		}
	}
	if name, ok := strings.CutPrefix(d.ID, "header:"); ok {
		e.Header = name
	} else if name, ok := strings.CutPrefix(d.ID, "value:"); ok {
		e.Field = name
	}
	if e.ByID() && (len(e.AlsoTo) > 0 || len(e.Ignore) > 0 || (d.Keys > 0 && d.ID == "key")) {
		e.Compare = verdict.CompareRecords
	}
	return e, d.check(e)
}

func (d Declaration) check(e verdict.Expectation) error {
	switch {
	case e.Guarantee != "" && !e.Pipeline() && e.Check == "":
		return fmt.Errorf("--%s requires --from and --to, or --check", e.Guarantee)
	case e.From != "" && slices.Contains(d.To, e.From):
		return errors.New("--from and --to must be different topics")
	case d.Ordered && !e.Pipeline():
		return errors.New("--ordered requires --at-least-once or --exactly-once, with --from and --to")
	case d.ID != "key" && e.Header == "" && e.Field == "":
		return fmt.Errorf("--id %q: must be key, header:NAME or value:FIELD", d.ID)
	case e.Compare != "" && e.Compare != verdict.CompareRecords && e.Compare != verdict.CompareLast:
		return fmt.Errorf("--compare %q: must be records or last", d.Compare)
	case (e.Compare != "" || len(e.Ignore) > 0) && (!e.Pipeline() || d.Source == FromProgram):
		return errors.New("a comparison requires --at-least-once or --exactly-once, --from, --to, " +
			"and an --input other than none")
	case e.Compare == verdict.CompareLast && (d.Ordered || slices.Contains(e.Ignore, "key")):
		return errors.New("--compare last excludes --ordered and --ignore key")
	case d.Keys < 0 || (d.Keys > 0 && (e.From == "" || d.Source != Generated)):
		return errors.New("--keys must be positive, and requires --from with generated input")
	case e.Field != "" && e.Field != "id" && e.Field != "n" && e.ByID() && d.Source == Generated:
		return fmt.Errorf("--id %q: generated input has only the fields id and n; see --input", d.ID)
	case d.Source != Generated && e.From == "":
		return errors.New("--input requires --from")
	}
	return nil
}

// CheckLimits returns an error for a number out of range or an unknown fault, which names the flag of `millrace chaos`.
// A calm run sets Rounds to 0 afterwards.
func (o *Options) CheckLimits() error {
	switch {
	case o.Nodes != 1 && o.Nodes != 3 && o.Nodes != 5:
		return fmt.Errorf("--nodes %d: must be 1, 3 or 5", o.Nodes)
	case o.Rounds < 1 || o.Rounds > 100:
		return fmt.Errorf("--rounds %d: must be 1 to 100", o.Rounds)
	case o.Partitions < 1 || o.Partitions > 100:
		return fmt.Errorf("--partitions %d: must be 1 to 100", o.Partitions)
	case o.Patience <= 0:
		return fmt.Errorf("--patience %v: must be positive", o.Patience)
	case o.Outage <= 0 || o.Outage > 30*time.Minute:
		return fmt.Errorf("--outage %v: must be positive, and at most 30m", o.Outage)
	case o.Instances < 1 || o.Instances > min(5, int(o.Partitions)):
		return fmt.Errorf("--instances %d: must be 1 to 5, and at most --partitions", o.Instances)
	}
	for _, name := range o.Faults {
		if err := CheckFault(name); err != nil {
			return fmt.Errorf("--faults: %w", err)
		}
	}
	return nil
}

package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"millrace/internal/textfile"
)

// plannedMove is a partition with the replicas that it is to have, the preferred leader first.
type plannedMove struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"`
	// From are the replicas that it has, Bytes what is copied for it. Kafka's tool skips them.
	From  []int32 `json:"from,omitempty"`
	Bytes int64   `json:"bytes,omitempty"`
}

func (m *plannedMove) place() place { return place{m.Topic, m.Partition} }

// movePlan is the file that kafka-reassign-partitions.sh writes and reads.
type movePlan struct {
	Version    int           `json:"version"`
	Partitions []plannedMove `json:"partitions"`
	// lacks says which broker has no room for what it is to get.
	lacks string `json:"-"`
}

// planOptions say what shall be where.
type planOptions struct {
	to      []int32
	copies  int
	exactly bool
}

func planFlags(c *cobra.Command, o *planOptions) {
	f := c.Flags()
	f.Int32SliceVar(&o.to, "to", nil, "target `BROKERS`, such as 1,2,3 (default all)")
	f.IntVar(&o.copies, "replication-factor", 0, "replicas per partition (default unchanged)")
	f.BoolVar(&o.exactly, "exactly", false, "use --to as the exact replica list of every partition; the first is the preferred leader")
}

func checkPlanFlags(o *planOptions) error {
	sorted := slices.Sorted(slices.Values(o.to))
	switch {
	case len(slices.Compact(sorted)) != len(o.to):
		return errors.New("--to lists a broker twice")
	case o.copies < 0:
		return fmt.Errorf("--replication-factor %d: must be at least 1", o.copies)
	case len(o.to) > 0 && o.copies > len(o.to):
		return fmt.Errorf("replication factor %d needs as many brokers, but --to lists %d", o.copies, len(o.to))
	case o.exactly && (len(o.to) == 0 || o.copies > 0):
		return errors.New("--exactly requires --to, and cannot be combined with --replication-factor")
	}
	return nil
}

func (s moveCommands) plan() *cobra.Command {
	var o planOptions
	c := &cobra.Command{
		Use:        "plan TOPIC[:PARTITION,...]...",
		SuggestFor: []string{"generate"},
		Short:      "Generate a reassignment plan that spreads topics over brokers",
		Long: "Generate a plan that spreads topics evenly over brokers and racks, without executing it. Well-placed replicas stay " +
			"where they are.\n\n" +
			"With --json the output is a plan file for `millrace move start --file` and for kafka-reassign-partitions.sh.",
		Example: "  millrace move plan orders\n  millrace move plan orders payments --to 1,2,4 --json > plan.json",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			_, err := parseTopics(args)
			if err = cmp.Or(err, checkPlanFlags(&o)); err != nil {
				return usageOf(c, err)
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				plan, err := k.plan(ctx, args, &o)
				if err != nil {
					return err
				}
				if s.json {
					return s.printJSON(plan)
				}
				if err := s.printPlan(plan); err != nil || len(plan.Partitions) == 0 {
					return err
				}
				if plan.lacks != "" {
					fmt.Fprintln(s.out, "the plan is not feasible: "+plan.lacks)
					return nil
				}
				fmt.Fprintln(s.out, "nothing was reassigned; run `millrace move start` with the same arguments to execute the plan")
				return nil
			})
		},
	}
	planFlags(c, &o)
	return c
}

// plan computes what moves.
func (k groupClient) plan(ctx context.Context, args []string, o *planOptions) (*movePlan, error) {
	partitions, err := k.partitions(ctx, args)
	if err != nil {
		return nil, err
	}
	now, err := k.assigned(ctx, partitions)
	if err != nil {
		return nil, err
	}
	for _, id := range o.to {
		if !slices.ContainsFunc(now.brokers, func(b planBroker) bool { return b.id == id }) {
			return nil, &failure{exit: exitRefused, message: fmt.Sprintf("broker %d does not exist", id), hint: "see `millrace cluster describe`"}
		}
	}
	then := map[place][]int32{}
	if o.exactly {
		for p := range now.replicas {
			then[p] = o.to
		}
	} else if then, err = spread(now.replicas, now.brokers, o.to, o.copies); err != nil {
		return nil, err
	}
	return now.changes(then), nil
}

// changes lists the partitions whose replicas change.
func (a *assignments) changes(then map[place][]int32) *movePlan {
	plan, gets := &movePlan{Version: 1, Partitions: []plannedMove{}}, map[int32]int64{}
	for _, p := range sortedPlaces(then) {
		was := a.replicas[p]
		if slices.Equal(was, then[p]) {
			continue
		}
		m := plannedMove{Topic: p.topic, Partition: p.partition, Replicas: then[p], From: was}
		for _, b := range then[p] {
			if !slices.Contains(was, b) {
				m.Bytes += a.bytes[p]
				gets[b] += a.bytes[p]
			}
		}
		plan.Partitions = append(plan.Partitions, m)
	}
	for _, b := range a.brokers {
		if free, known := a.free[b.id]; known && gets[b.id] > free && plan.lacks == "" {
			plan.lacks = fmt.Sprintf("broker %d would receive %s but has %s free", b.id, byteWords(gets[b.id]), byteWords(free))
		}
	}
	return plan
}

// printPlan shows what changes, and what it costs.
func (s moveCommands) printPlan(plan *movePlan) error {
	if len(plan.Partitions) == 0 {
		fmt.Fprintln(s.out, "no reassignment is needed")
		return nil
	}
	w := s.table("TOPIC", "PARTITION", "FROM", "TO", "COPIED")
	copied, total := 0, int64(0)
	for i := range plan.Partitions {
		m := &plan.Partitions[i]
		what := "nothing"
		if slices.ContainsFunc(m.Replicas, func(b int32) bool { return !slices.Contains(m.From, b) }) {
			copied++
			total += m.Bytes
			what = byteWords(m.Bytes)
		}
		w.row(m.Topic, m.Partition, m.From, m.Replicas, what)
	}
	if err := w.flush(); err != nil {
		return err
	}
	printf(s.out, "%s to reassign, %d with data to copy, %s in total\n", count(len(plan.Partitions), "partition"), copied, byteWords(total))
	return nil
}

// proposed is the line in front of the plan in what kafka-reassign-partitions.sh --generate prints.
const proposed = "Proposed partition reassignment configuration"

// readPlan reads a plan from a file, or from the input for "-".
func (s moveCommands) readPlan(name string) (*movePlan, error) {
	wrong := func(format string, args ...any) error {
		return &failure{exit: exitUsage, message: name + ": " + fmt.Sprintf(format, args...),
			hint: `a plan looks like {"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,2,3]}]}; ` + "`millrace move plan --json` writes one"}
	}
	var text []byte
	var err error
	if name == "-" {
		text, err = io.ReadAll(io.LimitReader(textfile.NewReader(s.in), textfile.MaxBytes))
	} else {
		text, err = textfile.ReadFile(name)
	}
	if err != nil {
		return nil, &failure{exit: exitUsage, message: err.Error()}
	}
	if _, after, ok := bytes.Cut(text, []byte(proposed)); ok {
		text = after
	}
	plan := &movePlan{Version: 1}
	if err := json.Unmarshal(text, plan); err != nil {
		return nil, wrong("not a plan: %v", err)
	}
	if plan.Version != 1 || len(plan.Partitions) == 0 {
		return nil, wrong("it has version %d and %s", plan.Version, count(len(plan.Partitions), "partition"))
	}
	seen := map[place]bool{}
	for i := range plan.Partitions {
		m := &plan.Partitions[i]
		switch {
		case m.Topic == "" || m.Partition < 0:
			return nil, wrong("entry %d has no topic or a negative partition number", i+1)
		case len(m.Replicas) == 0:
			return nil, wrong("%s has no replicas", m.place())
		case seen[m.place()]:
			return nil, wrong("%s is listed twice", m.place())
		}
		seen[m.place()] = true
	}
	return plan, nil
}

// planBroker is a broker that may get replicas.
type planBroker struct {
	id   int32
	rack string
	down bool
}

// spreader gives partitions to brokers.
type spreader struct {
	// open are the brokers that may have replicas.
	open []planBroker
	// replicas and leads are how many each broker has.
	replicas, leads map[int32]int
}

// spread says where partitions shall be so that brokers have about as many replicas and leaders of them, in different racks as far
// as there are such. What can stay stays. No broker in to means all; none that is down gets anything new.
func spread(now map[place][]int32, brokers []planBroker, to []int32, copies int) (map[place][]int32, error) {
	s := spreader{replicas: map[int32]int{}, leads: map[int32]int{}}
	for _, b := range brokers {
		if len(to) == 0 || slices.Contains(to, b.id) {
			s.open = append(s.open, b)
		}
	}
	then, places := map[place][]int32{}, sortedPlaces(now)
	for _, p := range places {
		want := cmp.Or(copies, len(now[p]))
		kept := slices.DeleteFunc(slices.Clone(now[p]), func(b int32) bool { return s.broker(b) == nil })
		then[p] = kept[:min(want, len(kept))]
		for _, b := range then[p] {
			s.replicas[b]++
		}
	}
	for _, p := range places {
		for want := cmp.Or(copies, len(now[p])); len(then[p]) < want; {
			b, ok := s.best(then[p])
			if !ok {
				return nil, &failure{exit: exitRefused, message: fmt.Sprintf("too few brokers for %s to have %d replicas", p, want),
					hint: "add brokers to --to, or lower --replication-factor"}
			}
			then[p] = append(then[p], b)
			s.replicas[b]++
		}
	}
	for range 10 { // each round only takes from who has more
		if !s.even(places, then) {
			break
		}
	}
	for _, p := range places {
		s.leads[then[p][0]]++
	}
	for _, p := range places {
		s.lead(then[p])
	}
	return then, nil
}

func (s *spreader) broker(id int32) *planBroker {
	i := slices.IndexFunc(s.open, func(b planBroker) bool { return b.id == id })
	if i < 0 {
		return nil
	}
	return &s.open[i]
}

// racks counts the racks of replicas; brokers without one are racks of their own.
func (s *spreader) racks(replicas []int32) int {
	seen := map[string]bool{}
	for _, id := range replicas {
		if b := s.broker(id); b != nil {
			seen[cmp.Or(b.rack, fmt.Sprint("\x00", id))] = true
		}
	}
	return len(seen)
}

// best is the broker for one more replica: in another rack if there is one, and with the fewest replicas.
func (s *spreader) best(beside []int32) (id int32, ok bool) {
	var most int
	for _, b := range s.open {
		if b.down || slices.Contains(beside, b.id) {
			continue
		}
		racks := s.racks(append(slices.Clone(beside), b.id))
		if !ok || racks > most || racks == most && s.replicas[b.id] < s.replicas[id] {
			id, most, ok = b.id, racks, true
		}
	}
	return id, ok
}

// even gives replicas of brokers that have more to those that have fewer, the last of each partition first.
func (s *spreader) even(places []place, then map[place][]int32) (changed bool) {
	for _, p := range places {
		for i := len(then[p]) - 1; i >= 0; i-- {
			from := then[p][i]
			best, fewest := from, s.replicas[from]-1 // a difference of one is even
			for _, b := range s.open {
				if b.down || slices.Contains(then[p], b.id) || s.replicas[b.id] >= fewest {
					continue
				}
				other := slices.Clone(then[p])
				other[i] = b.id
				if s.racks(other) >= s.racks(then[p]) {
					best, fewest = b.id, s.replicas[b.id]
				}
			}
			if best != from {
				then[p] = slices.Clone(then[p])
				then[p][i] = best
				s.replicas[from]--
				s.replicas[best]++
				changed = true
			}
		}
	}
	return changed
}

// lead has another replica lead when the first leads more partitions than it by two.
func (s *spreader) lead(replicas []int32) {
	best, fewest := 0, s.leads[replicas[0]]-1
	for i, b := range replicas {
		if s.leads[b] < fewest {
			best, fewest = i, s.leads[b]
		}
	}
	if best > 0 {
		s.leads[replicas[0]]--
		s.leads[replicas[best]]++
		replicas[0], replicas[best] = replicas[best], replicas[0]
	}
}

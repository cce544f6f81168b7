package movecmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/system/textfile"
	"millrace/node/config"
)

func planFlags(c *cobra.Command, o *admin.PlanOptions) {
	f := c.Flags()
	f.Int32SliceVar(&o.To, "to", nil, "target `BROKERS`, such as 1,2,3 (default all)")
	f.IntVarP(&o.ReplicationFactor, "replication-factor", "r", 0, "replicas per partition (default unchanged)")
	f.BoolVar(&o.Exactly, "exactly", false, "use --to as the exact replica list of every partition; the first is the preferred leader")
}

func checkPlanFlags(o *admin.PlanOptions) error {
	sorted := slices.Sorted(slices.Values(o.To))
	switch {
	case len(slices.Compact(sorted)) != len(o.To):
		return errors.New("--to lists a broker twice")
	case o.ReplicationFactor < 0:
		return fmt.Errorf("--replication-factor %d: must be at least 1", o.ReplicationFactor)
	case len(o.To) > 0 && o.ReplicationFactor > len(o.To):
		return fmt.Errorf("replication factor %d needs as many brokers, but --to lists %d", o.ReplicationFactor, len(o.To))
	case o.Exactly && (len(o.To) == 0 || o.ReplicationFactor > 0):
		return errors.New("--exactly requires --to, and cannot be combined with --replication-factor")
	}
	return nil
}

func planCommand(s *cli.Session) *cobra.Command {
	var o admin.PlanOptions
	c := &cobra.Command{
		Use:     "plan TOPIC[:PARTITION,...]...",
		Aliases: []string{"generate"},
		Short:   "Generate a reassignment plan that spreads topics over brokers",
		Long: "Generate a plan that spreads topics evenly over brokers and racks, without executing it. Well-placed replicas stay " +
			"where they are.\n\n" +
			"With --json the output is a plan file for `millrace move start --file` and for kafka-reassign-partitions.sh.",
		Example:     "  millrace move plan orders\n  millrace move plan orders payments --to 1,2,4 --json > plan.json",
		Args:        cobra.MinimumNArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			_, err := admin.ParseTopics(args)
			if err = cmp.Or(err, checkPlanFlags(&o)); err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				plan, err := k.PlanReassignment(ctx, args, &o)
				if err != nil {
					return err
				}
				if s.JSON {
					return s.PrintJSON(plan)
				}
				if err := printPlan(s, plan); err != nil || len(plan.Partitions) == 0 {
					return err
				}
				if plan.Infeasible != "" {
					fmt.Fprintln(s.Out, "the plan is not feasible: "+plan.Infeasible)
					return nil
				}
				fmt.Fprintln(s.Out, "nothing was reassigned; run `millrace move start` with the same arguments to execute the plan")
				return nil
			})
		},
	}
	planFlags(c, &o)
	return c
}

// printPlan prints the changes and the amount of data to copy.
func printPlan(s *cli.Session, plan *admin.Plan) error {
	if len(plan.Partitions) == 0 {
		fmt.Fprintln(s.Out, "no reassignment is needed")
		return nil
	}
	w := s.Table("TOPIC", "PARTITION", "FROM", "TO", "COPIED")
	copied, begun, total := 0, 0, int64(0)
	for i := range plan.Partitions {
		m := &plan.Partitions[i]
		what := "nothing"
		if m.InProgress {
			what = "in progress"
			begun++
		} else if slices.ContainsFunc(m.Replicas, func(b int32) bool { return !slices.Contains(m.From, b) }) {
			copied++
			total += m.Bytes
			what = human.Bytes(m.Bytes)
		}
		w.Row(m.Topic, m.Partition, m.From, m.Replicas, what)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if begun > 0 {
		cli.Printf(s.Out, "%s already being reassigned\n", human.Count(begun, "partition"))
	}
	if more := len(plan.Partitions) - begun; more > 0 {
		cli.Printf(s.Out, "%s to reassign, %d with data to copy, %s in total\n",
			human.Count(more, "partition"), copied, human.Bytes(total))
	}
	for _, warning := range plan.Warnings {
		cli.Printf(s.Err, "warning: %s\n", warning)
	}
	return nil
}

// proposed precedes the plan in the output of kafka-reassign-partitions.sh --generate.
const proposed = "Proposed partition reassignment configuration"

// readPlan reads a plan from a file, or from the input for "-".
func readPlan(s *cli.Session, name string) (*admin.Plan, error) {
	wrong := func(format string, args ...any) error {
		return &cli.Failure{Exit: cli.ExitUsage, Message: name + ": " + fmt.Sprintf(format, args...),
			Hint: `a plan looks like {"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,2,3]}]}; ` + "`millrace move plan --json` writes one"}
	}
	text, err := textfile.ReadInput(name, s.In)
	name = textfile.InputName(name)
	if err != nil {
		return nil, &cli.Failure{Exit: cli.ExitUsage, Message: err.Error()}
	}
	if _, after, ok := bytes.Cut(text, []byte(proposed)); ok {
		text = after
	}
	plan := &admin.Plan{Version: 1}
	var raw struct{ Partitions []map[string]json.RawMessage }
	if err := json.Unmarshal(text, plan); err != nil {
		return nil, wrong("not a plan: %v", err)
	}
	if err := json.Unmarshal(text, &raw); err != nil {
		return nil, wrong("not a plan: %v", err)
	}
	if plan.Version != 1 || len(plan.Partitions) == 0 {
		return nil, wrong("it has version %d and %s", plan.Version, human.Count(len(plan.Partitions), "partition"))
	}
	seen := map[admin.TopicPartition]bool{}
	for i := range plan.Partitions {
		m := &plan.Partitions[i]
		if err := checkKeys(raw.Partitions[i]); err != nil {
			return nil, wrong("entry %d %v", i+1, err)
		}
		switch {
		case m.Topic == "" || m.Partition < 0:
			return nil, wrong("entry %d has no topic or a negative partition number", i+1)
		case len(m.Replicas) == 0:
			return nil, wrong("%s has no replicas", m.TopicPartition())
		case seen[m.TopicPartition()]:
			return nil, wrong("%s is listed twice", m.TopicPartition())
		}
		seen[m.TopicPartition()] = true
	}
	return plan, nil
}

// checkKeys rejects an entry of a plan in which a missing or null number would be read as 0. Further keys are ignored, as by
// Kafka's tool.
func checkKeys(entry map[string]json.RawMessage) error {
	values := map[string]json.RawMessage{}
	for key, value := range entry {
		values[strings.ToLower(key)] = value // encoding/json ignores the case
	}
	for _, key := range []string{"topic", "partition", "replicas"} {
		value, there := values[key]
		if there && (string(value) == "null" || (key == "replicas" && bytes.Contains(value, []byte("null")))) {
			return fmt.Errorf("has null in %q", key)
		}
		if there {
			continue
		}
		if typed := config.Nearest(key, slices.Sorted(maps.Keys(values))); typed != "" {
			return fmt.Errorf("has no %s: the key is %q, not %q", key, key, typed)
		}
		return fmt.Errorf("has no %s", key)
	}
	return nil
}

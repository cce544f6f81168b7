package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/config"
)

// configFlags are the flags of `queue create` whose value is that of a group config.
var configFlags = []struct{ name, config, usage string }{
	{"from", admin.QueueStartConfig, "`start` of new queues: earliest (the default), latest or by_duration:PT1H"},
	{"isolation", admin.QueueIsolationConfig, "isolation `level`: read_committed (the default) or read_uncommitted"},
	{"backoff", admin.QueueBackoffConfig, "`time` before the first retry, which then doubles; 10s by default"},
	{"delivery-limit", "share.delivery.count.limit", "`number` of deliveries after which a job is given up"},
	{"dead-letter-topic", admin.QueueLettersConfig, "`topic` for jobs that are given up; dlq.GROUP by default"},
	{"retention-hold", config.ShareRetentionHold,
		"partition `size` up to which retention and compaction keep unfinished jobs; 10GiB by default, 0 for no hold"},
}

type createFlags struct {
	partitions         int32
	ordered, noLetters bool
	configs            []string
	maxDelay           string
}

func createCommand(s *cli.Session) *cobra.Command {
	var o createFlags
	c := &cobra.Command{
		Use:   "create GROUP TOPIC",
		Short: "Create a queue that is ready before its first worker",
		Long: "Create a share group's queue in a topic. It starts at the earliest job, reads committed records, " +
			"and has a back-off and a dead letter topic that keeps the payloads. Missing topics are created. " +
			"Its retention hold keeps unfinished jobs, and needs ALTER_CONFIGS on the topic. " +
			"Lag and alerts work at once. No ACL is granted.\n\n" +
			"The command can be repeated while workers run. Partitions in which the group has state keep it, " +
			"and the configs of an existing group change only by flags, except that one without a hold gets the " +
			"default. They apply to all of the group's topics.",
		Example: "  millrace queue create workers jobs\n" +
			"  millrace queue create mailer reminders --max-delay 7d\n" +
			"  millrace queue create billing orders --ordered --retention-hold 50GB",
		Args:        cobra.ExactArgs(2),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			q, err := o.request(c, args[0], args[1])
			if err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				r, err := k.CreateQueue(ctx, q)
				if err != nil {
					printUnfinished(s, r)
					return err
				}
				r.Warnings = append(r.Warnings, unitWarnings(c)...)
				return s.Print(r, func() error {
					printCreated(s, r)
					return nil
				})
			})
		},
	}
	f := c.Flags()
	for _, flag := range configFlags {
		f.String(flag.name, "", flag.usage)
	}
	f.BoolVar(&o.ordered, "ordered", false, "deliver the jobs of each key one at a time, in order")
	f.BoolVar(&o.noLetters, "no-dead-letters", false, "skip jobs that are given up, without a dead letter")
	f.StringVar(&o.maxDelay, "max-delay", "", "have the topic deliver jobs at their timestamps, up to this `time` ahead")
	f.Int32VarP(&o.partitions, "partitions", "p", -1, "number of partitions of a new topic; -1 is the broker's default")
	f.StringArrayVarP(&o.configs, "config", "c", nil, "further group config as `NAME=VALUE`; may be repeated")
	return c
}

// request collects the flags that were given.
func (o *createFlags) request(c *cobra.Command, group, topic string) (q admin.QueueRequest, err error) {
	q = admin.QueueRequest{Group: group, Topic: topic, Partitions: o.partitions, Configs: map[string]string{}}
	if strings.TrimSpace(group) == "" || topic == "" {
		return q, errors.New("the group and the topic must not be empty")
	}
	if o.partitions < 1 && o.partitions != -1 {
		return q, fmt.Errorf("--partitions must be at least 1, not %d", o.partitions)
	}
	if c.Flags().Changed("max-delay") {
		q.MaxDelay, err = human.ParseDuration(o.maxDelay)
		if err != nil || q.MaxDelay <= 0 {
			return q, fmt.Errorf("--max-delay must be a positive duration such as 30m or 7d, not %q", o.maxDelay)
		}
	}
	settings := o.configs
	for _, flag := range configFlags {
		if given := c.Flags().Lookup(flag.name); given.Changed {
			settings = append(settings, flag.config+"="+given.Value.String())
		}
	}
	if o.ordered {
		settings = append(settings, config.ShareOrder+"=key")
	} else if c.Flags().Changed("ordered") {
		settings = append(settings, config.ShareOrder+"=none")
	}
	if o.noLetters {
		settings = append(settings, admin.QueueLettersConfig+"=")
	}
	for _, setting := range settings {
		name, value, ok := strings.Cut(setting, "=")
		if !ok {
			return q, fmt.Errorf("--config %s: not NAME=VALUE", setting)
		}
		if _, twice := q.Configs[name]; twice {
			return q, fmt.Errorf("two flags set %s", name)
		}
		if q.Configs[name], err = human.ConfigValue(name, value); err != nil {
			return q, err
		}
	}
	return q, nil
}

// unitWarnings returns a warning for each number without a unit that is so small that a larger unit was probably meant.
func unitWarnings(c *cobra.Command) (warnings []string) {
	const plausible = 1000
	for _, flag := range []struct{ name, unit, likely string }{
		{"backoff", "milliseconds", "s"}, {"retention-hold", "bytes", "GB"},
	} {
		n, err := strconv.ParseInt(strings.TrimSpace(c.Flags().Lookup(flag.name).Value.String()), 10, 64)
		if err == nil && 0 < n && n < plausible {
			warnings = append(warnings,
				fmt.Sprintf("--%s %d is in %s; give a unit, as in %[2]d%[4]s", flag.name, n, flag.unit, flag.likely))
		}
	}
	return warnings
}

// printUnfinished lists what a failed command has changed, if anything. r may be nil.
func printUnfinished(s *cli.Session, r *admin.CreatedQueue) {
	if r == nil || len(r.CreatedTopics)+len(r.TopicChanges)+len(r.Changes) == 0 {
		return
	}
	_ = s.Print(r, func() error { // the command's own error matters more
		printChanges(s, r)
		return nil
	})
	s.Note("the queue is not ready; these changes stay, so resolve the error and run the command again")
}

func printChanges(s *cli.Session, r *admin.CreatedQueue) {
	for _, name := range r.CreatedTopics {
		cli.Printf(s.Out, "created topic %s\n", name)
	}
	for _, change := range r.TopicChanges {
		cli.Printf(s.Out, "set %s=%s for topic %s\n", change.Name, *change.Value, r.Topic)
	}
	for _, change := range r.Changes {
		cli.Printf(s.Out, "set %s=%s\n", change.Name, *change.Value)
	}
}

func printCreated(s *cli.Session, r *admin.CreatedQueue) {
	printChanges(s, r)
	existed, lag := 0, 0
	for _, p := range r.Partitions {
		lag += int(p.Lag)
		if p.Existed {
			existed++
		}
	}
	cli.Printf(s.Out, "the queue of share group %s in topic %s is ready: %s, lag %s\n",
		r.Group, r.Topic, human.Count(len(r.Partitions), "partition"), human.Count(lag, "record"))
	if existed > 0 {
		s.Note("kept the group's position in %s; `millrace group reset-offsets` changes it",
			human.Count(existed, "partition"))
	}
	for _, warning := range r.Warnings {
		s.Note("warning: %s", warning)
	}
}

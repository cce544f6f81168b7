package mirrorcmd

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/admin"
	"millrace/internal/adminapi"
	"millrace/internal/clientconfig"
	"millrace/internal/human"
	"millrace/node"
)

// Command returns `millrace mirror`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "mirror",
		SuggestFor: []string{"link", "mirrormaker", "migrate", "replicate", "shadow"},
		Short:      "Mirror another Kafka cluster with the same offsets",
		Long: "Copy topics, configs, ACLs, schemas and group offsets from Apache Kafka 2.1 or later, or from Millrace, and fail over to " +
			"the copy. Run these commands against the cluster that receives it. See docs/mirroring.md.",
	}
	cli.Family(c)
	s.AddClientCommands(c, checkCommand(s), createCommand(s), statusCommand(s), verifyCommand(s), failoverCommand(s),
		ownersCommand(s), unfenceCommand(s), fetchLateCommand(s), lostCommand(s), restoreCommand(s), copyBackCommand(s),
		resumeCommand(s), alterCommand(s), deleteCommand(s))
	return c
}

const patternHelp = "A PATTERN is a list of names in which * stands for any text, or a regular expression."

// linkFlags are the settings of a mirror.
type linkFlags struct {
	node.MirrorLink
	rate    string
	options optionFlags
}

func (f *linkFlags) addSource(c *cobra.Command) {
	c.Flags().StringSliceVar(&f.Source.Brokers, "source", nil, "brokers of the source, as `HOST:PORT,...`")
	c.Flags().StringVar(&f.Source.ConfigFile, "source-config", "", "client properties `FILE` with its TLS and SASL settings")
	c.Flags().StringVar(&f.Topics, "topics", "", "copy only the topics that match `PATTERN`, and _schemas")
	c.Flags().StringVar(&f.Exclude, "exclude", "", "leave out the topics that match `PATTERN`")
	c.Flags().BoolVar(&f.SkipACLs, "skip-acls", false, "do not copy ACLs")
	f.options.add(c)
}

func (f *linkFlags) add(c *cobra.Command) {
	f.addSource(c)
	c.Flags().StringVar(&f.rate, "rate", "", "limit of the whole mirror in `BYTES` per second, such as 50MB; 0 for none")
}

// apply changes a mirror by the flags that were given.
func (f *linkFlags) apply(c *cobra.Command, q *adminapi.MirrorDefineRequest) (err error) {
	l := &q.Link
	c.Flags().Visit(func(given *pflag.Flag) {
		switch given.Name {
		case "source":
			l.Source.Brokers = f.Source.Brokers
		case "source-config":
			if l.Source.ConfigFile = f.Source.ConfigFile; l.Source.ConfigFile != "" {
				l.Source.ConfigFile = cli.AbsPath(l.Source.ConfigFile)
			}
		case "topics":
			l.Topics = f.Topics
		case "exclude":
			l.Exclude = f.Exclude
		case "skip-acls":
			l.SkipACLs = f.SkipACLs
		case "rate":
			var rate float64
			if f.rate != "0" {
				rate, err = human.ParseRate(f.rate, true)
			}
			l.Rate = int64(min(math.Ceil(rate), 1e18))
		}
	})
	err = cmp.Or(err, f.options.apply(c, q))
	if len(l.Source.Brokers) == 0 {
		err = errors.New("specify the source's brokers with --source")
	}
	if file := l.Source.ConfigFile; err == nil && c.Flags().Changed("source-config") && cli.Exists(file) {
		if _, err = clientconfig.Load(file); errors.Is(err, fs.ErrPermission) { // only the brokers need to read it
			err = nil
		}
	}
	if _, invalid := l.Selector(); cmp.Or(err, invalid) != nil {
		return cli.Usage(c, cmp.Or(err, invalid))
	}
	return nil
}

// change sends an operation, and prints a line with the number of topics that it concerns.
func change(ctx context.Context, s *cli.Session, k admin.Client, q node.MirrorQuery, done string) error {
	r, err := k.Mirror(ctx, q)
	if err != nil {
		return err
	}
	return printChange(s, q, r, done)
}

func printChange(s *cli.Session, q node.MirrorQuery, r *node.MirrorReport, done string) error {
	return s.Print(map[string]any{"mirror": q.Link.Name, "topics": r.Topics}, func() error {
		line := done + " mirror " + q.Link.Name
		if q.Operation != node.MirrorDelete {
			line += " for " + human.Count(r.Topics, "topic")
		}
		_, err := cli.Printf(s.Out, "%s\n", line)
		return err
	})
}

func createCommand(s *cli.Session) *cobra.Command {
	var flags linkFlags
	var q adminapi.MirrorDefineRequest
	c := &cobra.Command{
		Use:   "create NAME --source HOST:PORT",
		Short: "Start copying another cluster",
		Long: "Start copying another cluster. Its topics are read-only here until a failover. Every broker reads the file of " +
			"--source-config itself, at that path. " + patternHelp + "\n\n" +
			"With --failback, topics that exist here become mirrors too. Only the difference is copied. Records that the source lacks " +
			"are removed from them, and kept for `millrace mirror lost`.",
		Example: "  millrace mirror create kafka --source kafka-1:9092 --topics 'orders*'\n  millrace mirror create back --source standby-1:9092 --failback",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q.Link.Name = args[0]
			if err := flags.apply(c, &q); err != nil {
				return err
			}
			if q.Force && !q.Failback {
				return cli.Usage(c, errors.New("--force is only for --failback"))
			}
			return create(c, s, q)
		},
	}
	flags.add(c)
	c.Flags().BoolVar(&q.Failback, "failback", false, "make existing topics mirrors of the source's")
	c.Flags().BoolVar(&q.Force, "force", false, "fail back although this cluster has the newer history")
	c.Flags().BoolVar(&q.DryRun, "dry-run", false, "only show what a failback would remove")
	s.AskBefore(c, func(c *cobra.Command, args []string) string {
		if !q.Failback || q.DryRun {
			return ""
		}
		preview := q
		preview.Link.Name, preview.DryRun = args[0], true
		if flags.apply(c, &preview) == nil {
			_ = create(c, s, preview) // the real run reports the same error
		}
		return "Make the topics here read-only, and remove what the source lacks"
	})
	return c
}

func create(c *cobra.Command, s *cli.Session, q adminapi.MirrorDefineRequest) error {
	return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
		r, err := admin.MirrorJob(ctx, k, adminapi.CallMirrorCreate, &q, &q.Job)
		if err != nil {
			return err
		}
		result := map[string]any{"mirror": q.Link.Name, "topics": r.Topics}
		if q.Failback {
			result["cuts"], result["notes"] = append([]adminapi.MirrorCut{}, r.Cuts...), append([]string{}, r.Notes...)
		}
		return s.Print(result, func() error {
			verb := "created"
			if q.DryRun {
				verb = "would create"
			}
			cli.Printf(s.Out, "%s mirror %s for %s\n", verb, q.Link.Name, human.Count(r.Topics, "topic"))
			for _, cut := range r.Cuts {
				if cut.End < 0 {
					cli.Printf(s.Out, "  %s:%d: it is unknown what the source lacks\n", cut.Topic, cut.Partition)
				} else {
					cli.Printf(s.Out, "  %s:%d: offsets %d to %d move to a _lost topic\n", cut.Topic, cut.Partition, cut.Start, cut.End-1)
				}
			}
			printLines(s, "  ", r.Notes)
			return nil
		})
	})
}

func printLines(s *cli.Session, prefix string, lines []string) {
	for _, line := range lines {
		cli.Printf(s.Out, "%s%s\n", prefix, line)
	}
}

func alterCommand(s *cli.Session) *cobra.Command {
	var flags linkFlags
	c := &cobra.Command{
		Use:     "alter NAME",
		Short:   "Change a mirror's rate, topics or address",
		Long:    "Change the given settings of a mirror. A topic that it already copies continues until it is failed over or deleted.",
		Example: "  millrace mirror alter kafka --rate 20MB",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				r, err := k.Mirror(ctx, node.MirrorQuery{Link: node.MirrorLink{Name: args[0]}})
				if err != nil || args[0] == "" {
					return cmp.Or(err, cli.Usage(c, errors.New("the name is empty")))
				}
				q := adminapi.MirrorDefineRequest{Link: r.Mirrors[0].Mirror, Options: r.Mirrors[0].Options}
				if err := flags.apply(c, &q); err != nil {
					return err
				}
				r, err = admin.MirrorJob(ctx, k, adminapi.CallMirrorAlter, &q, &q.Job)
				if err != nil {
					return err
				}
				return printChange(s, node.MirrorQuery{Link: q.Link}, r, "altered")
			})
		},
	}
	flags.add(c)
	return c
}

// operation completes a command that takes a mirror's name and, unless it deletes that, --topics.
func operation(s *cli.Session, c *cobra.Command, q *node.MirrorQuery, run func(context.Context, admin.Client) error) *cobra.Command {
	c.Args = cobra.ExactArgs(1)
	c.RunE = func(c *cobra.Command, args []string) error {
		q.Link.Name = strings.Join(args, "")
		if q.Topics == "" && c.Flags().Changed("topics") {
			return cli.Usage(c, errors.New("--topics is empty: leave it out to select all topics"))
		}
		return s.DoLong(c, run)
	}
	if q.Operation != node.MirrorDelete {
		c.Flags().StringVar(&q.Topics, "topics", "", "only the topics that match `PATTERN`")
	}
	return c
}

func resumeCommand(s *cli.Session) *cobra.Command {
	q := node.MirrorQuery{Operation: node.MirrorResume}
	return operation(s, &cobra.Command{
		Use:   "resume NAME",
		Short: "Continue after the source has lost records",
		Long: "Continue the topics that are paused because their source was truncated or restored from a backup. Records that it " +
			"lacks are removed here, and kept for `millrace mirror lost`. A partition that has missed tombstones or " +
			"transaction markers is copied again.",
	}, &q, func(ctx context.Context, k admin.Client) error { return change(ctx, s, k, q, "resumed") })
}

func deleteCommand(s *cli.Session) *cobra.Command {
	q := node.MirrorQuery{Operation: node.MirrorDelete}
	return operation(s, &cobra.Command{Use: "delete NAME", Short: "Forget a mirror that has failed over; its topics stay"},
		&q, func(ctx context.Context, k admin.Client) error { return change(ctx, s, k, q, "deleted") })
}

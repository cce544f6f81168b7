package mirrorcmd

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/admin"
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
		lostCommand(s), resumeCommand(s), alterCommand(s), deleteCommand(s))
	return c
}

const patternHelp = "A PATTERN is a list of names in which * stands for any text, or a regular expression."

// linkFlags are the settings of a mirror.
type linkFlags struct {
	node.MirrorLink
	rate string
}

func (f *linkFlags) addSource(c *cobra.Command) {
	c.Flags().StringSliceVar(&f.Source.Brokers, "source", nil, "brokers of the source, as `HOST:PORT,...`")
	c.Flags().StringVar(&f.Source.ConfigFile, "source-config", "", "client properties `FILE` with its TLS and SASL settings")
	c.Flags().StringVar(&f.Topics, "topics", "", "copy only the topics that match `PATTERN`, and _schemas")
	c.Flags().StringVar(&f.Exclude, "exclude", "", "leave out the topics that match `PATTERN`")
}

func (f *linkFlags) add(c *cobra.Command) {
	f.addSource(c)
	c.Flags().StringVar(&f.rate, "rate", "", "limit of the whole mirror in `BYTES` per second, such as 50MB; 0 for none")
	c.Flags().BoolVar(&f.SkipACLs, "skip-acls", false, "do not copy ACLs")
}

// apply changes a mirror by the flags that were given.
func (f *linkFlags) apply(c *cobra.Command, l *node.MirrorLink) (err error) {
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
	q := node.MirrorQuery{Operation: node.MirrorCreate}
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
			if err := flags.apply(c, &q.Link); err != nil {
				return err
			}
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error { return change(ctx, s, k, q, "created") })
		},
	}
	flags.add(c)
	c.Flags().BoolVar(&q.Failback, "failback", false, "make existing topics mirrors of the source's")
	return c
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
				q := node.MirrorQuery{Operation: node.MirrorAlter, Link: r.Mirrors[0].Mirror}
				if err := flags.apply(c, &q.Link); err != nil {
					return err
				}
				return change(ctx, s, k, q, "altered")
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
		if q.Link.Name = args[0]; q.Topics == "" && c.Flags().Changed("topics") {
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
			"lacks are removed here, and kept for `millrace mirror lost`. Other pauses end by themselves.",
	}, &q, func(ctx context.Context, k admin.Client) error { return change(ctx, s, k, q, "resumed") })
}

func deleteCommand(s *cli.Session) *cobra.Command {
	q := node.MirrorQuery{Operation: node.MirrorDelete}
	return operation(s, &cobra.Command{Use: "delete NAME", Short: "Forget a mirror that has failed over; its topics stay"},
		&q, func(ctx context.Context, k admin.Client) error { return change(ctx, s, k, q, "deleted") })
}

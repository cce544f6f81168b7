package mirrorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/clientconfig"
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
		settleCommand(s), resumeCommand(s), alterCommand(s), deleteCommand(s))
	return c
}

const patternHelp = "A PATTERN is a list of names in which * stands for any text, or a regular expression."

// linkFlags are the settings of a mirror.
type linkFlags struct {
	adminapi.MirrorLink
	rate    string
	rolling string
	options optionFlags
}

func (f *linkFlags) addSource(c *cobra.Command) {
	c.Flags().StringSliceVar(&f.Source.Brokers, "source", nil, "brokers of the source, as `HOST:PORT,...`")
	c.Flags().StringVar(&f.Source.ConfigFile, "source-config", "", "client properties `FILE` with its TLS and SASL settings")
	c.Flags().StringVar(&f.Topics, "topics", "", "copy only the topics that match `PATTERN`, and _schemas")
	c.Flags().StringVar(&f.Exclude, "exclude", "", "leave out the topics that match `PATTERN`")
	c.Flags().BoolVar(&f.SkipACLs, "skip-acls", false, "do not copy ACLs")
	c.Flags().StringVar(&f.rolling, "rolling", "",
		"for a rolling deploy: forward writes to `PATTERN`, and make groups wait")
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
		case "retention":
			q.FollowRetention = f.options.retention == "source"
		case "rolling":
			q.Rolling = &f.rolling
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
	if _, invalid := adminapi.CompileTopicPattern(f.rolling); invalid != nil {
		err = fmt.Errorf("--rolling: %w", invalid)
	} else if q.Rolling != nil && f.rolling == "" && c.Name() != "alter" {
		err = errors.New("--rolling is empty: '*' selects all topics")
	}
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

func createCommand(s *cli.Session) *cobra.Command {
	var flags linkFlags
	var q adminapi.MirrorDefineRequest
	c := &cobra.Command{
		Use:   "create NAME --source HOST:PORT",
		Short: "Start copying another cluster",
		Long: "Start copying another cluster. Its topics are read-only here until a failover. Every broker reads the file of " +
			"--source-config itself, at that path. " + patternHelp + "\n\n" +
			"With --rolling, applications move here one instance at a time: writes are forwarded to the source, " +
			"and a group waits here until it has no members there. See docs/coming-from-kafka.md.\n\n" +
			"With --failback, topics that exist here become mirrors too. Only the difference is copied. Records that the source lacks " +
			"are removed from them, and kept for `millrace mirror lost`. A topic that keeps more than the source's keeps its retention.",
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
			if q.Accept != "" && !q.Failback {
				return cli.Usage(c, errors.New("--accept-unknown-history is only for --failback"))
			}
			return create(c, s, q)
		},
	}
	flags.add(c)
	c.Flags().BoolVar(&q.Failback, "failback", false, "make existing topics mirrors of the source's")
	c.Flags().BoolVar(&q.Force, "force", false, "fail back although this cluster has the newer history")
	c.Flags().BoolVar(&q.DryRun, "dry-run", false, "only show what a failback would remove")
	addAcceptFlag(c, &q.Accept)
	s.DestroysWith(c, cli.Changes(), "failback", func(c *cobra.Command, args []string) string {
		preview := q
		preview.Link.Name, preview.DryRun = args[0], true
		if flags.apply(c, &preview) == nil {
			_ = create(c, s, preview) // the real run reports the same error
		}
		return "Make the topics here read-only, and remove what the source lacks"
	})
	return c
}

func addAcceptFlag(c *cobra.Command, code *string) {
	c.Flags().StringVar(code, "accept-unknown-history", "", "go on without evidence of a common history; --dry-run prints the `CODE`")
}

// previewed describes a command that shows a dry run before it asks for confirmation.
type previewed struct {
	// dryRun and accept receive --dry-run and --accept-unknown-history.
	dryRun *bool
	accept *string

	dryRunHelp, question string
	// preview prints the dry run for a mirror.
	preview func(ctx context.Context, k admin.Client, mirror string) error
}

// addTo gives a command the two flags and the question.
func (p previewed) addTo(s *cli.Session, c *cobra.Command) {
	c.Flags().BoolVar(p.dryRun, "dry-run", false, p.dryRunHelp)
	addAcceptFlag(c, p.accept)
	s.Destroys(c, func(c *cobra.Command, args []string) string {
		_ = s.DoLong(c, func(ctx context.Context, k admin.Client) error { // the real run reports the same error
			return p.preview(ctx, k, args[0])
		})
		return p.question
	})
}

func create(c *cobra.Command, s *cli.Session, q adminapi.MirrorDefineRequest) error {
	return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
		q.FollowRetention = q.FollowRetention && q.Failback
		r, err := admin.MirrorJob(ctx, k, adminapi.CallMirrorCreate, &q, &q.Job)
		if err != nil {
			return err
		}
		return printChange(s, choose(q.DryRun, "would create", "created"), q.Link.Name, r, q.Failback, q.DryRun)
	})
}

func printLines(s *cli.Session, prefix string, lines []string) {
	for _, line := range lines {
		cli.Printf(s.Out, "%s%s\n", prefix, line)
	}
}

func alterCommand(s *cli.Session) *cobra.Command {
	var flags linkFlags
	var dryRun bool
	c := &cobra.Command{
		Use:   "alter NAME",
		Short: "Change a mirror's rate, topics or address",
		Long: "Change the given settings of a mirror. A topic that it already copies continues until it is failed over or deleted. " +
			"A change of --retention lists the records that it deletes. " +
			"--rolling '' ends forwarding, and groups no longer wait.",
		Example: "  millrace mirror alter kafka --rate 20MB",
		Args:    cobra.ExactArgs(1),
		RunE:    func(c *cobra.Command, args []string) error { return alter(c, s, args[0], &flags, dryRun) },
	}
	flags.add(c)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only show what another retention would delete")
	s.DestroysIf(c, cli.Changes(), "with a --retention other than forever", func(c *cobra.Command, args []string) string {
		if !c.Flags().Changed("retention") || flags.options.retention == "forever" {
			return ""
		}
		_ = alter(c, s, args[0], &flags, true) // the real run reports the same error
		return "Change the retention, and delete what it does not keep"
	})
	return c
}

func alter(c *cobra.Command, s *cli.Session, name string, flags *linkFlags, dryRun bool) error {
	return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
		r, err := k.Mirror(ctx, adminapi.MirrorQuery{Link: adminapi.MirrorLink{Name: name}})
		if err != nil || name == "" {
			return cmp.Or(err, cli.Usage(c, errors.New("the name is empty")))
		}
		q := adminapi.MirrorDefineRequest{Link: r.Mirrors[0].Mirror, Options: r.Mirrors[0].Options, DryRun: dryRun}
		if err := flags.apply(c, &q); err != nil {
			return err
		}
		r, err = admin.MirrorJob(ctx, k, adminapi.CallMirrorAlter, &q, &q.Job)
		if err != nil {
			return err
		}
		return printChange(s, choose(dryRun, "would alter", "altered"), name, r, false, dryRun)
	})
}

// operation completes a command that takes a mirror's name and, unless it deletes that, --topics.
func operation(s *cli.Session, c *cobra.Command, q *adminapi.MirrorQuery, run func(context.Context, admin.Client) error) *cobra.Command {
	c.Args = cobra.ExactArgs(1)
	c.RunE = func(c *cobra.Command, args []string) error {
		q.Link.Name = strings.Join(args, "")
		if q.Topics == "" && c.Flags().Changed("topics") {
			return cli.Usage(c, errors.New("--topics is empty: leave it out to select all topics"))
		}
		return s.DoLong(c, run)
	}
	if q.Operation != adminapi.MirrorDelete {
		c.Flags().StringVar(&q.Topics, "topics", "", "only the topics that match `PATTERN`")
	}
	return c
}

func resumeCommand(s *cli.Session) *cobra.Command {
	var q adminapi.MirrorQuery
	var request adminapi.MirrorResumeRequest
	resume := func(ctx context.Context, k admin.Client, request adminapi.MirrorResumeRequest) error {
		request.MirrorTopicsRequest = topicsRequest(q)
		r, err := admin.MirrorJob(ctx, k, adminapi.CallMirrorResume, &request, &request.Job)
		if err != nil {
			return err
		}
		return printChange(s, choose(request.DryRun, "would resume", "resumed"), q.Link.Name, r, true, request.DryRun)
	}
	c := operation(s, &cobra.Command{
		Use:   "resume NAME",
		Short: "Continue after the source has lost records",
		Long: "Continue the topics that are paused because their source was truncated or restored from a backup. Records that it " +
			"lacks are removed here, and kept for `millrace mirror lost`. Its group offsets, users and ACLs replace the copies. " +
			"A partition that has missed tombstones or transaction markers is copied again. An unrelated or empty source is refused.",
	}, &q, func(ctx context.Context, k admin.Client) error { return resume(ctx, k, request) })
	previewed{
		dryRun: &request.DryRun, accept: &request.Accept,
		dryRunHelp: "only show what it would remove", question: "Remove what the source lacks",
		preview: func(ctx context.Context, k admin.Client, mirror string) error {
			q.Link.Name = mirror
			return resume(ctx, k, adminapi.MirrorResumeRequest{DryRun: true})
		},
	}.addTo(s, c)
	return c
}

func deleteCommand(s *cli.Session) *cobra.Command {
	q := adminapi.MirrorQuery{Operation: adminapi.MirrorDelete}
	var request adminapi.MirrorDeleteRequest
	c := operation(s, &cobra.Command{
		Use:   "delete NAME",
		Short: "Forget a mirror that has failed over; its topics stay",
	}, &q, func(ctx context.Context, k admin.Client) error {
		request.Name = q.Link.Name
		r, err := admin.MirrorJob(ctx, k, adminapi.CallMirrorDelete, &request, &request.Job)
		if err != nil {
			return err
		}
		return s.Print(map[string]any{"mirror": request.Name, "topics": r.Topics, "notes": append([]string{}, r.Notes...)}, func() error {
			cli.Printf(s.Out, "deleted mirror %s\n", request.Name)
			printLines(s, "  ", r.Notes)
			return nil
		})
	})
	c.Flags().BoolVar(&request.Force, "force", false, "delete it although the source has late writes that were not fetched")
	s.DestroysWith(c, cli.Changes(), "force", cli.Ask("Delete mirror %s, and abandon the late writes that were not fetched"))
	return c
}

package mirrorcmd

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/recopy"
)

func topicsRequest(q adminapi.MirrorQuery) adminapi.MirrorTopicsRequest {
	return adminapi.MirrorTopicsRequest{Name: q.Link.Name, Topics: q.Topics}
}

// topicsCommand completes a command whose call returns a number of topics.
func topicsCommand(s *cli.Session, c *cobra.Command, call adminapi.Call[adminapi.MirrorTopicsRequest, adminapi.MirrorReport], done string) *cobra.Command {
	var q adminapi.MirrorQuery
	return operation(s, c, &q, func(ctx context.Context, k admin.Client) error {
		request := topicsRequest(q)
		r, err := admin.MirrorJob(ctx, k, call, &request, &request.Job)
		if err != nil {
			return err
		}
		err = s.Print(map[string]any{"mirror": q.Link.Name, "topics": r.Topics}, func() error {
			_, err := cli.Printf(s.Out, "%s %s\n", done, human.Count(r.Topics, "topic"))
			return err
		})
		if len(r.Notes) > 0 {
			return cli.CheckFailed(false, strings.Join(r.Notes, "; "), "")
		}
		return err
	})
}

func unfenceCommand(s *cli.Session) *cobra.Command {
	c := topicsCommand(s, &cobra.Command{
		Use:   "unfence [NAME]",
		Short: "Let fenced topics take writes again",
		Long: "Lift the fences at the source of a mirror, or without a name those of this cluster. A topic that has failed over " +
			"is then writable in both clusters.",
	}, adminapi.CallMirrorUnfence, "unfenced")
	c.Args = cobra.MaximumNArgs(1)
	s.Destroys(c, cli.Ask("Let topics take writes that may have failed over"))
	return c
}

func fetchLateCommand(s *cli.Session) *cobra.Command {
	return topicsCommand(s, &cobra.Command{
		Use:   "fetch-late NAME",
		Short: "Fetch what the source has beyond a failover",
		Long: "Copy the records that only the source has, of topics that have failed over. `millrace mirror lost` then lists " +
			"them, and `millrace mirror restore` appends them to their topics.",
		Annotations: cli.Changes(),
	}, adminapi.CallMirrorFetchLate, "fetched the late records of")
}

// recopyCommand completes a command that produces records again. On a terminal, its question follows a dry run.
func recopyCommand(s *cli.Session, c *cobra.Command, question string,
	run func(ctx context.Context, k admin.Client, mirror string, o recopy.Options) (*recopy.Report, error)) *cobra.Command {
	var q adminapi.MirrorQuery
	var options recopy.Options
	perform := func(ctx context.Context, k admin.Client, o recopy.Options) (err error) {
		if o.Selects, err = adminapi.NameFilter(q.Topics, ""); err != nil {
			return &admin.Error{Kind: admin.Invalid, Message: err.Error()}
		}
		o.Warn = func(text string) { cli.Printf(s.Err, "warning: %s\n", text) }
		r, err := run(ctx, k, q.Link.Name, o)
		if err != nil {
			return err
		}
		err = s.Print(r, func() error { return printRecopied(s, r) })
		if len(r.Problems) > 0 && !o.DryRun {
			return cli.CheckFailed(false, strings.Join(r.Problems, "; "), "everything else is copied")
		}
		return err
	}
	operation(s, c, &q, func(ctx context.Context, k admin.Client) error { return perform(ctx, k, options) })
	previewed{
		dryRun: &options.DryRun, accept: &options.Accept,
		dryRunHelp: "only show what it would write, replace and leave out", question: question,
		preview: func(ctx context.Context, k admin.Client, mirror string) error {
			q.Link.Name = mirror
			return perform(ctx, k, recopy.Options{DryRun: true})
		},
	}.addTo(s, c)
	c.Flags().Lookup("accept-unknown-history").Usage = cli.AcceptUsage
	return c
}

func restoreCommand(s *cli.Session) *cobra.Command {
	return recopyCommand(s, &cobra.Command{
		Use:   "restore NAME",
		Short: "Append lost records to their topics",
		Long: "Append the committed records that `millrace mirror lost` lists to their partitions, which must be writable. They " +
			"get new offsets. In a compacted topic, keys that have a newer record are left out. " +
			"It needs a code to replace values that may be newer, to revive keys that may have been deleted, " +
			"or to append records that retention would delete at once. " +
			"Lost schemas are added to the registry with their ids. " +
			"A repeated run continues the last one.",
	}, "Append the lost records after the newer ones", recopy.RestoreLost)
}

func copyBackCommand(s *cli.Session) *cobra.Command {
	var file, groups, deleteKeys, keepKeys string
	var c *cobra.Command
	c = recopyCommand(s, &cobra.Command{
		Use:   "copy-back NAME",
		Short: "Return topics or consumer groups to Kafka",
		Long: "Fence the topics that have failed over, produce their newer records and schemas to the source from this machine, and move " +
			"their consumer groups there, also those that have moved in topics which are still mirrors. Stop the applications first. " +
			"With --groups, only these groups return, and the topics of an explicit --topics. " +
			"It checks its permissions and the source's fence before it changes anything. " +
			"If a compacted topic has keys at the source that may have been deleted here, " +
			"it needs --delete-keys or --keep-keys. " +
			"A repeated run continues the last one.",
	}, "Write to the source, and fence the returning topics here",
		func(ctx context.Context, k admin.Client, mirror string, o recopy.Options) (*recopy.Report, error) {
			if mirror == "" {
				return nil, &admin.Error{Kind: admin.Invalid, Message: "the name is empty"}
			}
			if err := selectGroups(c, groups, &o); err != nil {
				return nil, err
			}
			if deleteKeys != "" && keepKeys != "" {
				return nil, &admin.Error{Kind: admin.Invalid, Message: "give either --delete-keys or --keep-keys"}
			}
			o.DeleteKeys, o.KeepKeys = deleteKeys, keepKeys
			r, err := k.Mirror(ctx, adminapi.MirrorQuery{Link: adminapi.MirrorLink{Name: mirror}})
			if err != nil {
				return nil, err
			}
			address := r.Mirrors[0].Mirror.Source
			address.ConfigFile = cmp.Or(file, address.ConfigFile)
			source, err := connect(s, address, 20)
			if err != nil {
				return nil, err
			}
			defer source.Close()
			return recopy.CopyBack(ctx, k, admin.NewClient(source, s.Timeout), &r.Mirrors[0], o)
		})
	c.Flags().StringVar(&file, "source-config", "", "client properties `FILE` of a user who may write to the source")
	c.Flags().StringVar(&groups, "groups", "", "return only the groups that match `PATTERN`; the others keep running")
	c.Flags().StringVar(&deleteKeys, "delete-keys", "",
		"write tombstones at the source for the keys that --dry-run lists with this `CODE`")
	c.Flags().StringVar(&keepKeys, "keep-keys", "",
		"leave the source's values of the keys that --dry-run lists with this `CODE`")
	return c
}

// selectGroups applies --groups. It selects no topic by default, so that the return of one service fences nothing.
func selectGroups(c *cobra.Command, pattern string, o *recopy.Options) (err error) {
	if !c.Flags().Changed("groups") {
		return nil
	}
	if pattern == "" {
		return &admin.Error{Kind: admin.Invalid, Message: "--groups is empty"}
	}
	if o.Groups, err = adminapi.NameFilter(pattern, ""); err != nil {
		return &admin.Error{Kind: admin.Invalid, Message: "--groups: " + err.Error()}
	}
	o.GroupNames = adminapi.PatternItems(pattern)
	if !c.Flags().Changed("topics") {
		o.Selects = func(string) bool { return false }
	}
	return nil
}

package mirrorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/admin"
	"millrace/internal/adminapi"
	"millrace/internal/human"
	"millrace/node"
)

func topicsRequest(q node.MirrorQuery) adminapi.MirrorTopicsRequest {
	return adminapi.MirrorTopicsRequest{MirrorRequest: adminapi.MirrorRequest{Name: q.Link.Name}, Topics: q.Topics}
}

// topicsCommand completes a command whose call returns a number of topics.
func topicsCommand(s *cli.Session, c *cobra.Command, call adminapi.Call[adminapi.MirrorTopicsRequest, node.MirrorReport], done string) *cobra.Command {
	var q node.MirrorQuery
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
	s.AskBefore(c, func(*cobra.Command, []string) string { return "Let topics take writes that may have failed over" })
	return c
}

func fetchLateCommand(s *cli.Session) *cobra.Command {
	return topicsCommand(s, &cobra.Command{
		Use:   "fetch-late NAME",
		Short: "Fetch what the source has beyond a failover",
		Long: "Copy the records that only the source has, of topics that have failed over. `millrace mirror lost` then lists " +
			"them, and `millrace mirror restore` appends them to their topics.",
	}, adminapi.CallMirrorFetchLate, "fetched the late records of")
}

var recopiedList = cli.List[admin.Recopied]{
	Key:     "partitions",
	Empty:   "there are no such records",
	Columns: []string{"TOPIC", "PARTITION", "FROM", "TO", "PRODUCED", "UNDECIDED"},
	Row: func(r *admin.Recopied) []any {
		return []any{r.Topic, r.Partition, r.Start, r.End, r.Records, r.Undecided}
	},
}

func restoreCommand(s *cli.Session) *cobra.Command {
	var q node.MirrorQuery
	c := operation(s, &cobra.Command{
		Use:   "restore NAME",
		Short: "Append lost records to their topics",
		Long: "Append the committed records that `millrace mirror lost` lists to their partitions, which must be writable. They " +
			"get new offsets, and in a compacted topic replace newer values. A repeated run continues the last one.",
	}, &q, func(ctx context.Context, k admin.Client) error {
		selects, err := adminapi.NameFilter(q.Topics, "")
		if err != nil {
			return &admin.Error{Kind: admin.Invalid, Message: err.Error()}
		}
		all, err := k.RestoreLost(ctx, q.Link.Name, selects)
		if err != nil {
			return err
		}
		return recopiedList.Print(s, all)
	})
	s.AskBefore(c, func(*cobra.Command, []string) string { return "Append the lost records behind the newer ones" })
	return c
}

func copyBackCommand(s *cli.Session) *cobra.Command {
	var q node.MirrorQuery
	var file string
	c := operation(s, &cobra.Command{
		Use:   "copy-back NAME",
		Short: "Return to Kafka after a failover",
		Long: "Fence the topics that have failed over, produce their newer records to the source from this machine, and move " +
			"their consumer groups there. Stop the applications first. A repeated run continues the last one.",
	}, &q, func(ctx context.Context, k admin.Client) error {
		selects, err := adminapi.NameFilter(q.Topics, "")
		if err != nil || q.Link.Name == "" {
			return &admin.Error{Kind: admin.Invalid, Message: cmp.Or(err, errors.New("the name is empty")).Error()}
		}
		r, err := k.Mirror(ctx, q)
		if err != nil {
			return err
		}
		link, topics := r.Mirrors[0].Mirror, []string(nil)
		for _, t := range r.Mirrors[0].Topics {
			if t.State == node.MirrorFailedOver && selects(t.Topic) {
				topics = append(topics, t.Topic)
			}
		}
		if len(topics) == 0 {
			return &admin.Error{Kind: admin.NotFound, Message: "no such topic of the mirror has failed over"}
		}
		link.Source.ConfigFile = cmp.Or(file, link.Source.ConfigFile)
		source, err := connect(s, link.Source, 20)
		if err != nil {
			return err
		}
		defer source.Close()
		all, err := k.CopyBack(ctx, admin.NewClient(source, s.Timeout), &link, topics)
		if err != nil {
			return err
		}
		s.Note("new topics, configs, ACLs and the positions of share groups are not copied back")
		err = recopiedList.Print(s, all)
		var late []string
		for _, c := range all {
			if c.Late > 0 {
				late = append(late, fmt.Sprintf("%s:%d", c.Topic, c.Partition))
			}
		}
		if len(late) > 0 {
			return cli.CheckFailed(false, "a producer has written to the source since an earlier run: "+strings.Join(late, ", "),
				"everything is copied, but the groups were left before its records, and will repeat the copies behind them")
		}
		return err
	})
	c.Flags().StringVar(&file, "source-config", "", "client properties `FILE` of a user who may write to the source")
	s.AskBefore(c, func(*cobra.Command, []string) string { return "Fence the topics here, and write to the source" })
	return c
}

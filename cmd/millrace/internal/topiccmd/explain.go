package topiccmd

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

func explainCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "explain TOPIC:PARTITION OFFSET",
		Short: "Explain why the record at an offset is retained or was removed",
		Long: "Explain the state of an offset: its record and batch, whether it is aborted or held back by an open " +
			"transaction, whether a later record has the same key and why compaction has " +
			"not removed it yet, or whether retention, DeleteRecords or compaction removed it. Replicas compact independently, so " +
			"each is queried. Up to 256 MiB of the log after the offset are searched for a later record. Requires DESCRIBE on the " +
			"cluster and READ on the topic. The retention holds of share groups on the topic are listed first.",
		Example:     "  millrace topic explain customers:0 4711",
		Args:        cobra.RangeArgs(2, 3),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			last := len(args) - 1
			topic, index, err := cli.PartitionArgument(c, args[:last])
			if err != nil {
				return err
			}
			offset, err := strconv.ParseInt(args[last], 10, 64)
			if err != nil || offset < 0 {
				return cli.Usage(c, fmt.Errorf("%q is not an offset", args[last]))
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				return explainOffset(ctx, s, k, topic, index, offset)
			})
		},
	}
}

func explainOffset(ctx context.Context, s *cli.Session, k admin.Client, topic string, index int32, offset int64) error {
	replicas, err := k.ExplainRecord(ctx, topic, index, offset)
	if err != nil {
		return err
	}
	held := k.TopicHolds(ctx, topic)
	if s.JSON {
		return s.PrintJSON(map[string]any{
			"topic": topic, "partition": index, "offset": offset, "replicas": replicas,
			"holds": held.Holds, "holdsIncomplete": held.Incomplete,
		})
	}
	fmt.Fprintf(s.Out, "offset %d of %s-%d\n", offset, topic, index)
	for _, h := range held.Holds {
		cli.Printf(s.Out, "%s\n", h.String())
	}
	if held.Incomplete {
		s.Note("retention holds may be missing: the leader of a partition has not reported them")
	}
	for _, r := range replicas {
		role := ""
		if r.Leader {
			role = " (leader)"
		}
		if r.Error != "" {
			fmt.Fprintf(s.Out, "\nbroker %d%s: %s\n", r.Broker, role, r.Error)
			continue
		}
		fmt.Fprintf(s.Out, "\nbroker %d%s: %s\n", r.Broker, role, strings.Join(r.Text, "\n  "))
	}
	return nil
}

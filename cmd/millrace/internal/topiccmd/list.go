package topiccmd

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func listCommand(s *cli.Session) *cobra.Command {
	var internal, underReplicated bool
	c := &cobra.Command{
		Use:        "list",
		SuggestFor: []string{"ls"},
		Short:      "List topics with their sizes",
		Long: "List topics. SIZE is that of one replica of all partitions; it requires DESCRIBE on the cluster, and a running replica " +
			"of each partition. UNDER-REPLICATED counts the partitions with replicas that are not in sync.",
		Example:     "  millrace topic list\n  millrace topic list --under-replicated",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				topics, err := k.ListTopics(ctx, internal || underReplicated)
				if err != nil {
					return err
				}
				list := topicList
				if underReplicated {
					topics = slices.DeleteFunc(topics, func(t admin.TopicSummary) bool { return t.UnderReplicated == 0 })
					list.Empty = "no topic is under-replicated"
				}
				k.MeasureTopics(ctx, topics)
				return list.Print(s, topics)
			})
		},
	}
	c.Flags().BoolVar(&internal, "internal", false, "list internal topics too")
	c.Flags().BoolVar(&underReplicated, "under-replicated", false, "only topics with replicas that are not in sync, including internal ones")
	return c
}

// topicList is the output of the list command.
var topicList = cli.List[admin.TopicSummary]{
	Key:     "topics",
	Empty:   "no topics yet; create one with `millrace topic create NAME`",
	Columns: []string{"TOPIC", "PARTITIONS", "REPLICAS", "SIZE", "UNDER-REPLICATED"},
	Row: func(t *admin.TopicSummary) []any {
		size := "-"
		if t.Bytes >= 0 {
			size = human.Bytes(t.Bytes)
		}
		return []any{t.Name, t.Partitions, t.ReplicationFactor, size, t.UnderReplicated}
	},
}

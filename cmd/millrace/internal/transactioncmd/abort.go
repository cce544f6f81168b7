package transactioncmd

import (
	"context"
	"errors"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func abortCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "abort ID | abort TOPIC:PARTITION",
		Short: "Abort an open transaction, by transactional ID or by the partition it blocks",
		Long: "Abort a transaction in all of its partitions. Its producer is fenced: the next request fails, and the producer must " +
			"reinitialize. A hanging transaction, which no coordinator knows, is aborted in the given partition only.\n\n" +
			"An argument such as orders:3 names a partition unless it is a transactional ID.",
		Example: "  millrace transaction abort billing-2\n  millrace transaction abort orders:3",
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 1 && args[0] == "" {
				return emptyID(c)
			}
			if len(args) == 1 {
				return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error { return abortNamed(ctx, s, k, args[0]) })
			}
			topic, index, err := cli.PartitionArgument(c, args)
			if err != nil {
				return err
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error { return abortBlocker(ctx, s, k, topic, index) })
		},
	}
	s.Destroys(c, cli.Ask("Abort the transaction of %s, and discard its records"))
	return c
}

// abortNamed aborts by transactional ID or, if there is no such ID and the name is that of a partition, by partition.
func abortNamed(ctx context.Context, s *cli.Session, k admin.Client, name string) error {
	err := abortID(ctx, s, k, name)
	topic, partitions, wrong := cli.SplitPartitions(name)
	if !errors.Is(err, kerr.TransactionalIDNotFound) || wrong != nil || len(partitions) != 1 {
		return err
	}
	if byPartition := abortBlocker(ctx, s, k, topic, partitions[0]); !errors.Is(byPartition, kerr.UnknownTopicOrPartition) {
		return byPartition
	}
	return err
}

// abortBlocker aborts the transaction that blocks a partition.
func abortBlocker(ctx context.Context, s *cli.Session, k admin.Client, topic string, partition int32) error {
	h, err := k.BlockingTransaction(ctx, topic, partition)
	if err != nil {
		return err
	}
	if !h.Hanging {
		return abortID(ctx, s, k, h.Transaction.ID)
	}
	if err := k.AbortHanging(ctx, h); err != nil {
		return err
	}
	if s.JSON {
		return s.PrintJSON(map[string]any{"aborted": h})
	}
	cli.Printf(s.Out, "aborted the hanging transaction of producer %d in %s\n", h.ProducerID, h.Name())
	return nil
}

func abortID(ctx context.Context, s *cli.Session, k admin.Client, id string) error {
	t, err := k.AbortTransaction(ctx, id)
	if err != nil {
		return err
	}
	if s.JSON {
		return s.PrintJSON(map[string]any{"aborted": t})
	}
	cli.Printf(s.Out, "aborted the transaction of %s, open for %s, in %s\n", human.Printable(id), t.Age(), human.Partitions(t.Partitions))
	return nil
}

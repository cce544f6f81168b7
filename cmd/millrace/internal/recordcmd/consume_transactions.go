package recordcmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/browse"
)

// resolveIsolation decides whether only committed records are read, unless --read-committed has. The formats made for
// copies default to that, because produce would commit an aborted record. A share group has a config for it.
func (o *consumeOptions) resolveIsolation(s *cli.Session) error {
	if o.committedGiven {
		return nil
	}
	if err := s.Resolve(); err != nil {
		return err
	}
	forCopies := slices.Contains([]string{"json", "hex", "base64"}, o.print.format)
	committed, err := s.Config.ReadCommitted(forCopies && o.shareGroup == "")
	if err != nil {
		return &cli.Failure{Exit: cli.ExitUsage, Message: s.ConfigFile + ": " + err.Error()}
	}
	if o.shareGroup != "" {
		o.needsCommittedGroup = committed
	} else {
		o.committed = committed
	}
	return nil
}

// awaitTransactions gives the transactions before the ends of --until-end time to finish. A partition in which one
// stays open is read only up to it.
func (c *consumer) awaitTransactions(ctx context.Context) error {
	deadline := time.Now().Add(max(browse.TransactionWait, c.o.timeout))
	for topic, ends := range c.ends {
		open, err := browse.AwaitTransactions(ctx, c.contact, topic, ends, deadline)
		if err != nil {
			return err
		}
		for p, stable := range open {
			c.heldBack[topicPartition{topic, p}] = stable
			end := max(stable, c.begin[topic][p])
			c.total -= ends[p] - end
			ends[p] = end
			if end == c.begin[topic][p] {
				c.endPartition(topic, p)
			}
		}
	}
	return nil
}

// findOpenTransactions looks for transactions that are the reason for an idle timeout.
func (c *consumer) findOpenTransactions(ctx context.Context, partitions map[string][]int32) error {
	deadline := time.Now().Add(browse.TransactionWait)
	ctx, cancel := context.WithDeadline(ctx, deadline.Add(c.s.ConnectLimit()))
	defer cancel()
	listed, err := listOffsets(ctx, kadm.NewClient(c.client).ListEndOffsets, partitions)
	if err != nil {
		return fmt.Errorf("listing end offsets: %w", err)
	}
	for topic, list := range partitions {
		ends := map[int32]int64{}
		for _, p := range list {
			ends[p] = listed[topic][p].Offset
		}
		open, err := browse.AwaitTransactions(ctx, c.client, topic, ends, deadline)
		if err != nil {
			return err
		}
		for p, stable := range open {
			c.heldBack[topicPartition{topic, p}] = stable
		}
	}
	return nil
}

// checkTransactions fails if an open transaction has kept records from the output.
func (c *consumer) checkTransactions() error {
	if len(c.heldBack) == 0 || c.reachedCount() {
		return nil
	}
	first := slices.MinFunc(slices.Collect(maps.Keys(c.heldBack)), topicPartition.compare)
	cause := browse.OpenTransaction(first.topic, first.partition, c.heldBack[first])
	return incomplete(cause.Message, cause.Hint+", and --read-committed=false prints open and aborted records too")
}

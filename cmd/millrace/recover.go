package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
)

// recoveryTime is the default of --timeout for recovering partitions.
const recoveryTime = time.Minute

// recoverCommands are those of `millrace recover`: what is left to do when too many disks are lost.
type recoverCommands struct{ *session }

func (s recoverCommands) family() *cobra.Command {
	c := &cobra.Command{
		Use:   "recover",
		Short: "Recover from quorum loss; may lose acknowledged records",
	}
	family(c)
	c.AddCommand(s.partitions(), s.controllers(), s.show())
	return c
}

func (s recoverCommands) partitions() *cobra.Command {
	var asked node.AskRecovery
	var dry bool
	c := &cobra.Command{
		Use:   "partitions --lost BROKER,...",
		Short: "Recover partitions that have lost a majority of their replicas",
		Long: "Permanently declare the disks of brokers lost, and recover the partitions that lost a majority of their replicas with " +
			"them. Each partition resumes from the newest surviving records. Records that existed only on the lost disks are lost; " +
			"the command reports which may be affected.\n\n" +
			"Partitions that still have a quorum recover automatically, as do those with one of two replicas left. If a broker can " +
			"return with its disk, start it instead. See docs/recovering.md.",
		Example: "  millrace recover partitions --lost 2,3 --dry-run\n  millrace recover partitions --lost 2,3",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if len(asked.Lost) == 0 && !dry {
				return usageOf(c, errors.New("specify the permanently lost brokers with --lost; --dry-run alone lists the partitions without a quorum"))
			}
			asked.Do = !dry
			if !c.Flags().Changed("timeout") { // the flags of all commands share one variable, which has the default of the last
				s.timeout = recoveryTime
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error { return s.recoverPartitions(ctx, k, asked) })
		},
	}
	s.clientFlags(c)
	c.Flags().DurationVar(&s.timeout, "timeout", recoveryTime, "how long to wait until the partitions have leaders")
	c.Flags().Int32SliceVar(&asked.Lost, "lost", nil, "brokers whose disks are lost, comma separated")
	c.Flags().BoolVar(&dry, "dry-run", false, "only report what would be lost")
	return c
}

func (s recoverCommands) recoverPartitions(ctx context.Context, k groupClient, asked node.AskRecovery) error {
	for _, id := range asked.Lost {
		if !asked.Do {
			break
		}
		if err := k.awaitMissed(ctx, id, s.note); err != nil {
			return err
		}
	}
	told, err := k.askRecovery(ctx, asked)
	if err != nil {
		return err
	}
	if told.Refusal != "" {
		return &failure{exit: exitRefused, message: told.Refusal}
	}
	waiting := 0
	for _, at := range told.Shards {
		waiting += at.Waiting
	}
	if s.json {
		if err := s.printJSON(told); err != nil {
			return err
		}
	} else {
		s.printRecovery(told, asked)
	}
	if asked.Do && waiting > 0 {
		return &failure{exit: exitTimeout, message: fmt.Sprintf("%d partitions have no leader yet", waiting), hint: "`millrace move list` shows their progress"}
	}
	return nil
}

func (s recoverCommands) printRecovery(told *node.ToldRecovery, asked node.AskRecovery) {
	if len(told.Shards) == 0 {
		fmt.Fprintln(s.out, "every partition has enough replicas")
	}
	for _, at := range told.Shards {
		fmt.Fprintf(s.out, "%s: %s lost\n", fewPartitions(at.Partitions), brokerWords(at.Missing))
		switch {
		case at.Best < 0:
			fmt.Fprintln(s.out, "  no surviving broker has records: start a lost broker, or delete the topic")
		case at.Clean:
			fmt.Fprintf(s.out, "  broker %d has all acknowledged records\n", at.Best)
		default:
			fmt.Fprintf(s.out, "  broker %d has the newest surviving records; possibly lost: %s\n", at.Best, at.Lost)
		}
	}
	switch {
	case len(asked.Lost) == 0:
	case asked.Do:
		fmt.Fprintf(s.out, "declared the disks of %s lost\n", brokerWords(asked.Lost))
	default:
		fmt.Fprintf(s.out, "nothing was changed; without --dry-run the disks of %s are permanently declared lost\n", brokerWords(asked.Lost))
	}
}

// fewPartitions names the first of some partitions.
func fewPartitions(all []string) string {
	const most = 5
	if more := len(all) - most; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(all[:most], ", "), more)
	}
	return strings.Join(all, ", ")
}

// askRecovery asks ElectLeaders for what Kafka's protocol has no question for.
func (k groupClient) askRecovery(ctx context.Context, asked node.AskRecovery) (*node.ToldRecovery, error) {
	question, err := json.Marshal(asked)
	if err != nil {
		return nil, err
	}
	q := kmsg.NewPtrElectLeadersRequest()
	q.ElectionType, q.Topics = 1, []kmsg.ElectLeadersRequestTopic{}
	q.TimeoutMillis = int32(max(k.timeout-replyMargin, replyMargin).Milliseconds())
	value := binary.AppendUvarint(nil, uint64(len(question)+1)) // compact bytes: the length + 1
	q.UnknownTags.Set(node.TellTag, append(value, question...))
	a, err := q.RequestWith(ctx, k.client)
	if err != nil {
		return nil, fmt.Errorf("requesting recovery: %w", err)
	}
	var told *node.ToldRecovery
	a.UnknownTags.Each(func(tag uint32, value []byte) {
		if _, n := binary.Uvarint(value); tag == node.TellTag && n > 0 {
			told = new(node.ToldRecovery)
			err = json.Unmarshal(value[n:], told)
		}
	})
	if told == nil || err != nil {
		return nil, &failure{exit: exitRefused, message: "the broker did not return a recovery report", hint: "it runs an older release, or the principal lacks ALTER on the cluster"}
	}
	return told, nil
}

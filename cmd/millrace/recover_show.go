package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/node/host/machine"
	"millrace/node/store"
	"millrace/wal"
)

func (s recoverCommands) show() *cobra.Command {
	c := &cobra.Command{
		Use:   "show DIRECTORY",
		Short: "List the records that exist only in a lost broker's data directory",
		Long: "Compare the data directory of a broker that was declared lost with the cluster, and list the records that the cluster " +
			"lacks: those written shortly before the quorum was lost. Some may never have been acknowledged. Neither side is modified.",
		Example: "  millrace recover show /mnt/old-disk/millrace",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if !holdsData(args[0]) {
				return &failure{exit: exitRefused, message: "no broker data in " + fullPath(args[0])}
			}
			h, wait, err := machine.New(machine.Options{Dir: args[0]})
			if err != nil {
				return err
			}
			broker, left, err := store.ReadLeft(h, wal.Options{})
			wait()
			if err != nil {
				return &failure{exit: exitRefused, message: err.Error()}
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				d, err := k.compareLeft(ctx, broker, left)
				if err != nil {
					return err
				}
				return s.print(d, func() error { return s.printDivergence(d) })
			})
		},
	}
	s.clientFlags(c)
	s.timeoutFlag(c)
	return c
}

// leftRecords are offsets that only a directory has.
type leftRecords struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
}

// divergence lists the records that a lost broker's data directory has and the cluster lacks.
type divergence struct {
	Broker int32 `json:"broker"`
	// Deleted counts the partitions of topics that no longer exist.
	Deleted int           `json:"deleted"`
	Records []leftRecords `json:"records"`
	// Unknown are partitions without a leader, which could not be compared.
	Unknown []string `json:"unknown"`
	// Partitions counts the directory's partitions that the cluster has too.
	Partitions int `json:"-"`
}

// compareLeft compares the partitions of a lost broker's data directory with the cluster, by leader epoch.
func (k groupClient) compareLeft(ctx context.Context, broker int32, left []store.LeftPartition) (*divergence, error) {
	topics, err := k.admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing topics: %w", err)
	}
	var ask kadm.OffsetForLeaderEpochRequest
	deleted := 0
	left = slices.DeleteFunc(left, func(p store.LeftPartition) bool {
		if t, ok := topics[p.Name]; !ok || [16]byte(t.ID) != [16]byte(p.Topic) {
			deleted++
			return true
		}
		if len(p.Epochs) > 0 {
			ask.Add(p.Name, p.Index, p.Epochs[len(p.Epochs)-1].Epoch)
		}
		return len(p.Epochs) == 0
	})
	only, silent := []leftRecords{}, []string{}
	if len(left) > 0 {
		answers, err := k.admin.OffsetForLeaderEpoch(ctx, ask)
		if err != nil {
			return nil, fmt.Errorf("requesting the end offsets of leader epochs: %w", err)
		}
		for i := range left {
			p := &left[i]
			a, ok := answers[p.Name][p.Index]
			if !ok || a.Err != nil {
				silent = append(silent, place{p.Name, p.Index}.String())
			} else if from := p.Parted(a.LeaderEpoch, a.EndOffset); from < p.End {
				only = append(only, leftRecords{p.Name, p.Index, from, p.End - 1})
			}
		}
	}
	slices.SortFunc(only, func(a, b leftRecords) int {
		return comparePlaces(place{a.Topic, a.Partition}, place{b.Topic, b.Partition})
	})
	return &divergence{Broker: broker, Deleted: deleted, Records: only, Unknown: silent, Partitions: len(left)}, nil
}

func (s recoverCommands) printDivergence(d *divergence) error {
	for _, r := range d.Records {
		fmt.Fprintf(s.out, "%s: offsets %d to %d exist only here\n", place{r.Topic, r.Partition}, r.From, r.To)
	}
	fmt.Fprintf(s.out, "the directory of broker %d has %s of the cluster, %d of them with records that the cluster lacks\n", d.Broker, count(d.Partitions, "partition"), len(d.Records))
	if len(d.Unknown) > 0 {
		fmt.Fprintf(s.out, "without a leader, and not compared: %s\n", strings.Join(d.Unknown, ", "))
	}
	return nil
}

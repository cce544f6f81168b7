package recovercmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/server/walplace"
	"millrace/node/aside"
	"millrace/node/host/machine"
	"millrace/node/offline"
	"millrace/wal"
)

func showCommand(s *cli.Session) *cobra.Command {
	var given string
	c := &cobra.Command{
		Use:   "show DIRECTORY",
		Short: "List the records that exist only in a lost broker's data directory",
		Long: "Compare the data directory of a broker that was declared lost with the cluster, and list the records that the cluster " +
			"lacks: those written shortly before the quorum was lost. Some may never have been acknowledged. " +
			"Neither side is modified, and the directory may be mounted read-only. " +
			"Exit code 8 means that set-aside copies or leaderless partitions were not compared.",
		Example:     "  millrace recover show /mnt/old-disk/millrace",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			if !cli.HoldsData(args[0]) {
				return &cli.Failure{Exit: cli.ExitRefused, Message: "no broker data in " + cli.AbsPath(args[0])}
			}
			walDir, err := walplace.Find(args[0], given, false)
			if err != nil {
				return &cli.Failure{Exit: cli.ExitRefused, Message: err.Error()}
			}
			h, wait, err := machine.New(machine.Options{Dir: args[0], WALDir: walDir, ReadOnly: true})
			if err != nil {
				return err
			}
			broker, left, err := offline.ReadPartitions(h, wal.Options{})
			var copies []adminapi.Copy
			if err == nil {
				err = offline.WithCopies(h, func(node int32, found []*aside.Copy) error {
					copies = directorySource(h.Disk, node, found).list.Copies
					return nil
				})
			}
			wait()
			if err != nil {
				return &cli.Failure{Exit: cli.ExitRefused, Message: err.Error()}
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				d, err := compareLostDirectory(ctx, k, broker, left)
				if err != nil {
					return err
				}
				d.Copies = copies
				return cmp.Or(s.Print(d, func() error { return printDivergence(s, d) }), uncompared(d, args[0]))
			})
		},
	}
	c.Flags().StringVar(&given, "wal-dir", "", walDirUsage)
	s.ClientFlags(c)
	s.TimeoutFlag(c)
	return c
}

func printDivergence(s *cli.Session, d *divergence) error {
	for _, r := range d.Records {
		fmt.Fprintf(s.Out, "%s: offsets %d to %d exist only here\n", admin.TopicPartition{Topic: r.Topic, Partition: r.Partition}, r.From, r.To)
	}
	for _, c := range d.Copies {
		if c.Unreadable != "" {
			fmt.Fprintf(s.Out, "set-aside copy %s may have records that exist only here: %s\n", c.ID, c.Unreadable)
			continue
		}
		fmt.Fprintf(s.Out, "%s: set-aside copy %s has offsets %s, which may exist only here\n",
			c.Name(), c.ID, adminapi.FormatOffsets(c.Missing))
	}
	if len(d.Copies) > 0 {
		fmt.Fprint(s.Out, "apart from its set-aside copies, ")
	}
	fmt.Fprintf(s.Out, "the directory of broker %d has %s of the cluster, %d of them with records that the cluster lacks\n",
		d.Broker, human.Count(d.Partitions, "partition"), len(d.Records))
	if d.Deleted > 0 {
		fmt.Fprintf(s.Out, "it also has %s of topics that the cluster lacks\n", human.Count(d.Deleted, "partition"))
	}
	if len(d.Unknown) > 0 {
		fmt.Fprintf(s.Out, "without a leader, and not compared: %s\n", strings.Join(d.Unknown, ", "))
	}
	return nil
}

// uncompared returns an error if the directory may have more records than the comparison has found.
func uncompared(d *divergence, dir string) error {
	var omitted, steps []string
	if len(d.Unknown) > 0 {
		omitted = append(omitted, human.Count(len(d.Unknown), "partition"))
		steps = append(steps, "repeat this once they have leaders")
	}
	if len(d.Copies) > 0 {
		omitted = append(omitted, "the set-aside copies")
		steps = append(steps, fmt.Sprintf("run `millrace recover copies restore COPY --data %s --dry-run`", dir))
	}
	if len(omitted) == 0 {
		return nil
	}
	return &cli.Failure{
		Exit: cli.ExitInconclusive, Message: "the comparison lacks " + strings.Join(omitted, " and "),
		Hint: "they may have such records too: keep the directory, and " + strings.Join(steps, ", and "),
	}
}

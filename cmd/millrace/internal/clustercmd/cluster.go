package clustercmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// Command returns `millrace cluster`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "cluster",
		Short: "Describe a cluster, check its health, and finalize upgrades",
	}
	cli.Family(c)
	s.AddClientCommands(c, describeCommand(s), healthCommand(s), idCommand(s), upgradeCommand(s))
	return c
}

func describeCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "describe",
		Short: "Show brokers, their versions, partition leadership and the controller quorum",
		Long: "Show the brokers with their state, partitions, versions and peer addresses, and the controller quorum. Versions, peer " +
			"addresses, draining and the quorum require DESCRIBE on the cluster. Only a running broker reports its version.",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return withCluster(c.Context(), s, func(_ context.Context, _ admin.Client, d *admin.Cluster) error {
				return s.Print(d, func() error { return printCluster(s, d) })
			})
		},
	}
}

// withCluster calls fn with a client and the cluster's description.
func withCluster(ctx context.Context, s *cli.Session, fn func(context.Context, admin.Client, *admin.Cluster) error) error {
	return s.Do(ctx, func(ctx context.Context, k admin.Client) error {
		d, err := k.DescribeCluster(ctx)
		if err != nil {
			return err
		}
		return fn(ctx, k, d)
	})
}

func printCluster(s *cli.Session, d *admin.Cluster) error {
	cli.Printf(s.Out, "cluster %s, %s, controller %d\n", d.ID, human.Count(len(d.Brokers), "broker"), d.Controller)
	w := s.Subtable("BROKER", "ADDRESS", "RACK", "STATE", "LEADS", "REPLICAS", "IN SYNC", "VERSION", "PEER ADDRESS")
	for _, b := range d.Brokers {
		w.Row(b.ID, fmt.Sprintf("%s:%d", b.Host, b.Port), b.Rack, b.State(), b.Leads, b.Replicas, b.InSync, human.OrDash(b.Version), human.OrDash(b.Peer))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	// Scripts poll this line and "metadata led by" during rolling restarts, so their wording is stable.
	cli.Printf(s.Out, "%s, %d without a leader, %d with replicas that are not in sync\n", human.Count(d.Partitions, "partition"), d.Leaderless, d.UnderReplicated)
	printLevel(s.Out, d.Level)
	if d.Quorum == nil {
		return nil
	}
	if d.Quorum.Leader < 0 {
		cli.Printf(s.Out, "metadata quorum has no leader: a majority of its %d voters must be running and connected\n", len(d.Quorum.Voters))
		w := s.Subtable("NODE", "LAST HEARD OF")
		for _, v := range d.Quorum.Voters {
			w.Row(v.Node, d.VoterTime(v.Node, v.LastHeard))
		}
		return w.Flush()
	}
	cli.Printf(s.Out, "metadata led by %d in epoch %d, committed to %d\n", d.Quorum.Leader, d.Quorum.Epoch, d.Quorum.Committed)
	w = s.Subtable("NODE", "END", "BEHIND", "LAST HEARD OF", "LAST CAUGHT UP")
	for _, v := range d.Quorum.Voters {
		w.Row(v.Node, v.End, max(d.Quorum.Committed-v.End, 0), d.VoterTime(v.Node, v.LastHeard), d.VoterTime(v.Node, v.LastCaughtUp))
	}
	return w.Flush()
}

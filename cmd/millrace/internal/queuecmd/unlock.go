package queuecmd

import (
	"context"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func unlockCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "unlock GROUP",
		Short: "Release the jobs that HTTP workers hold",
		Long: "End the locks of a share group's HTTP workers, which prevent its reset and deletion. " +
			"Stop the workers first: their jobs are delivered again, or given up after the last delivery.",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				r, err := k.UnlockQueue(ctx, args[0])
				if err != nil {
					return err
				}
				err = s.Print(r, func() error {
					_, err := cli.Printf(s.Out, "released %s\n", human.Count(int(r.Released), "job"))
					return err
				})
				if r.Incomplete {
					return cli.CheckFailed(false, "some partitions have not confirmed the release",
						"repeat the command when `millrace cluster health` passes")
				}
				return err
			})
		},
	}
	s.Destroys(c, cli.Ask("Release the jobs of share group %s, which workers may still be running"))
	return c
}

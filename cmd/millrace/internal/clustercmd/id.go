package clustercmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func idCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "id",
		SuggestFor:  []string{"cluster-id"},
		Short:       "Print the cluster ID, for `millrace start --cluster-id`",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				m, err := k.Admin.BrokerMetadata(ctx)
				if err != nil {
					return fmt.Errorf("fetching cluster metadata: %w", err)
				}
				return s.Print(map[string]string{"id": m.Cluster}, func() error {
					_, err := fmt.Fprintln(s.Out, human.Printable(m.Cluster))
					return err
				})
			})
		},
	}
}

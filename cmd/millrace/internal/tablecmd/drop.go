package tablecmd

import (
	"context"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

func dropCommand(s *cli.Session) *cobra.Command {
	var q adminapi.TableDropRequest
	c := &cobra.Command{
		Use:        "drop TOPIC",
		SuggestFor: []string{"delete", "remove"},
		Short:      "Remove a stopped table and delete its files",
		Long: "Remove a table from the built-in catalog, and delete its files in the background. This cannot be undone. " +
			"The topic must be deleted, or have table.enable=false. Its records are not affected.",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q.Topic = args[0]
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				r, err := k.DropTable(ctx, q)
				if err != nil {
					return err
				}
				files := "the controller will delete its files"
				if q.KeepFiles {
					files = "it stays readable by " + r.MetadataLocation
				}
				return s.Print(map[string]any{"topic": q.Topic, "metadataLocation": r.MetadataLocation, "filesKept": q.KeepFiles}, func() error {
					_, err := cli.Printf(s.Out, "dropped table %s; %s\n", q.Topic, files)
					return err
				})
			})
		},
	}
	c.Flags().BoolVar(&q.KeepFiles, "keep-files", false, "only remove the table from the catalog")
	s.Destroys(c, cli.Ask("Drop table %s with all rows", "keep-files"))
	return c
}

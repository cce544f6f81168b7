package applycmd

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/client/apply"
)

// ExportCommand returns `millrace export`.
func ExportCommand(s *cli.Session) *cobra.Command {
	var owner string
	var noSchemas, undeclared bool
	c := &cobra.Command{
		Use:   "export",
		Short: "Print the cluster as a file for millrace apply",
		Long: "Print the cluster's topics, configs, namespaces, ACLs, quotas, users and schemas as a YAML file for " +
			"`millrace apply`. Passwords and sensitive configs become references to environment variables. " +
			"Comments in the file say what it cannot hold.\n\n" +
			"The exit code is 8 if a part could not be read; the file then has the rest. See docs/apply.md.",
		Example:     "  millrace export > cluster.yaml\n  millrace export --brokers kafka:9092 --owner platform > cluster.yaml",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			if undeclared && !c.Flags().Changed("owner") { // an earlier export has the default owner
				owner = "undeclared"
			}
			return export(c.Context(), s, owner, noSchemas, undeclared)
		},
	}
	c.Flags().StringVar(&owner, "owner", "cluster", "the owner's `NAME` in the file")
	c.Flags().BoolVar(&noSchemas, "no-schemas", false, "do not read the Schema Registry")
	c.Flags().BoolVar(&undeclared, "undeclared", false, "print only what no applied file declares, without schemas; the default owner is then \"undeclared\"")
	s.ClientFlags(c)
	s.TimeoutFlag(c)
	s.RegistryFlag(c)
	return c
}

func export(ctx context.Context, s *cli.Session, owner string, noSchemas, undeclared bool) error {
	cluster, err := connect(ctx, s)
	if err != nil {
		return err
	}
	defer cluster.Admin.Kafka.Close()
	read := cluster.Export
	if undeclared {
		read = cluster.ExportUndeclared
	}
	e, err := read(ctx, owner)
	if err != nil {
		return err
	}
	if !noSchemas && !undeclared {
		if err := exportSchemas(ctx, s, cluster, e); err != nil {
			e.Unknown = append(e.Unknown, "schemas (--no-schemas leaves them out): "+err.Error())
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	err = s.Print(e, func() error {
		text, err := e.YAML()
		if err == nil {
			_, err = cli.Unescaped(s.Out).Write(text) // YAML has its own escapes
		}
		return err
	})
	if err != nil {
		return err
	}
	if len(e.Unknown) > 0 {
		return &cli.Failure{Exit: cli.ExitInconclusive, Message: "the export is incomplete; it lacks " + e.Incomplete()}
	}
	return nil
}

func exportSchemas(ctx context.Context, s *cli.Session, cluster *apply.Cluster, e *apply.Export) error {
	named, _ := s.NamedRegistry()
	configured, invalid := s.Config.Registry()
	served, err := cluster.Admin.Registries(ctx)
	if err := errors.Join(invalid, err); err != nil {
		return err
	}
	if named == "" && configured.URL == "" && len(served.Addresses) == 0 {
		e.Notes = append(e.Notes, "Schemas are not included: the brokers report no Schema Registry, and --registry names none.")
		return nil
	}
	client, err := registryclient.Connect(ctx, s)
	if err != nil {
		return err
	}
	defer client.Close()
	versions, err := client.AllVersions(ctx, false)
	if err != nil {
		return err
	}
	for _, v := range versions {
		e.AddVersion(v.Subject, v.Version, apply.Schema{Type: string(v.Format()), Text: v.Text, References: v.References})
	}
	return e.AddCompatibility(ctx, &remoteRegistry{client: client})
}

package configcmd

import (
	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

// Command returns `millrace config`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "config",
		Short: "Describe and alter topic, broker and group configs",
		Long: "Describe and alter configs. A resource is given by kind and name: topic NAME, broker ID, group NAME, client-metrics " +
			"NAME, or brokers for the cluster-wide defaults.",
	}
	cli.Family(c)
	c.AddCommand(namesCommand(s))
	s.AddClientCommands(c, listCommand(s), describeCommand(s), alterCommand(s))
	return c
}

// namesCommand returns `config names`, which needs no broker.
func namesCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "names KIND",
		Short:       "List the configs of a resource kind, with defaults and descriptions",
		Args:        cobra.ExactArgs(1),
		ValidArgs:   admin.ConfigKindNames(),
		Annotations: cli.Reads(),
		RunE: func(_ *cobra.Command, args []string) error {
			k, err := admin.ConfigKindNamed(args[0])
			if err != nil {
				return err
			}
			return printConfigNames(s, k.Keys)
		},
	}
}

package faultcmd

import (
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/testkit/faultapi/faultwire"
)

func (f *client) createTopicCommand() *cobra.Command {
	var t faultwire.Topic
	var configs []string
	c := &cobra.Command{
		Use: "create-topic TOPIC", Short: "Create a topic, unaffected by rules", Args: cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			pairs, err := cli.ParsePairs("--config", configs)
			if err != nil {
				return cli.Usage(c, err)
			}
			t.Name, t.Configs = args[0], map[string]string{}
			for _, p := range pairs {
				value, err := cli.ConfigValue(p.Name, p.Value)
				if err != nil {
					return err
				}
				t.Configs[p.Name] = *value
			}
			created, err := call[faultwire.Topic](f, c, http.MethodPost, "/topics", t)
			if err != nil {
				return err
			}
			return f.Print(created, func() error {
				_, err := fmt.Fprintln(f.Out, "created topic", created.Name)
				return err
			})
		},
	}
	c.Flags().Int32VarP(&t.Partitions, "partitions", "p", 0, "number of partitions (default: the broker's num.partitions)")
	c.Flags().Int16VarP(&t.Replicas, "replicas", "r", 0, "replication factor (default: the broker's)")
	c.Flags().StringArrayVarP(&configs, "config", "c", nil, "a topic config, as `NAME=VALUE`; may be repeated")
	return c
}

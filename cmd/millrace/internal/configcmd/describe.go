package configcmd

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
	"millrace/node/config"
)

func describeCommand(s *cli.Session) *cobra.Command {
	var all bool
	var names []string
	c := &cobra.Command{
		Use:   "describe KIND [NAME]",
		Short: "Show a resource's config overrides, or with --all every effective value",
		Example: "  millrace config describe topic orders\n" +
			"  millrace config describe broker 1 --all\n" +
			"  millrace config describe brokers",
		Args:        cobra.RangeArgs(1, 2),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			r, err := admin.ParseConfigResource(args)
			if err != nil {
				return err
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				configs, err := k.DescribeConfigs(ctx, r, names)
				if err != nil {
					return err
				}
				if !all && len(names) == 0 {
					configs = r.Overrides(configs)
				}
				return printConfigs(s, r, configs, all)
			})
		},
	}
	c.Flags().BoolVar(&all, "all", false, "include inherited and default values")
	c.Flags().StringSliceVar(&names, "config", nil, "only these configs, comma separated")
	return c
}

func printConfigs(s *cli.Session, r admin.ConfigResource, configs []admin.Config, all bool) error {
	if s.JSON {
		return s.PrintJSON(admin.ResourceConfigs{Kind: r.ConfigKind.Name, Name: r.Name, Configs: configs})
	}
	if len(configs) == 0 && !all {
		s.Note("%v has no overrides; --all shows the effective values", r)
		return nil
	}
	w := s.Table("CONFIG", "VALUE", "TYPE", "SOURCE")
	for i := range configs {
		d := &configs[i]
		w.Row(d.Name, d.DisplayValue(), strings.ToLower(d.Type), admin.DescribeSource(d))
	}
	return w.Flush()
}

// listCommand returns `config list`.
func listCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "list [KIND]",
		Short:       "List the config overrides of all resources, or of one kind",
		Long:        "List the config overrides of all resources, or of one kind. Kafka before 4.1 shows only those of running brokers and existing groups.",
		Args:        cobra.MaximumNArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			kinds := admin.ConfigKinds
			if len(args) > 0 {
				k, err := admin.ConfigKindNamed(args[0])
				if err != nil {
					return err
				}
				kinds = []admin.ConfigKind{k}
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				list, err := k.ListConfigs(ctx, kinds)
				if err != nil {
					return err
				}
				return printConfigList(s, list)
			})
		},
	}
}

func printConfigList(s *cli.Session, list []admin.ResourceConfigs) error {
	if s.JSON {
		return s.PrintJSON(map[string]any{"resources": list})
	}
	if len(list) == 0 {
		s.Note("no overrides; `millrace config alter` sets configs, and `millrace config names topic` lists them")
		return nil
	}
	w := s.Table("KIND", "NAME", "CONFIG", "VALUE")
	for _, r := range list {
		for i := range r.Configs {
			w.Row(r.Kind, r.Name, r.Configs[i].Name, r.Configs[i].DisplayValue())
		}
	}
	return w.Flush()
}

// configName is the output of `config names` for one config.
type configName struct {
	Name          string  `json:"name"`
	Type          string  `json:"type"`
	Default       *string `json:"default"`
	Dynamic       bool    `json:"dynamic"`
	Documentation string  `json:"documentation"`
}

func printConfigNames(s *cli.Session, keys []config.Key) error {
	names := make([]configName, len(keys))
	for i := range keys {
		k := &keys[i]
		names[i] = configName{Name: k.Name, Type: k.Kind.String(), Dynamic: !k.Fixed, Documentation: k.Doc}
		if !k.Null {
			names[i].Default = &k.Default
		}
	}
	if s.JSON {
		return s.PrintJSON(map[string]any{"configs": names})
	}
	for i := range names {
		n := &names[i]
		d := admin.Config{Value: n.Default}
		when := ""
		if !n.Dynamic {
			when = ", static"
		}
		cli.Printf(s.Out, "%s\n  %s, default %s%s\n  %s\n", n.Name, strings.ToLower(n.Type), d.DisplayValue(), when, n.Documentation)
	}
	return nil
}

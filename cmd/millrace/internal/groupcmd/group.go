package groupcmd

import (
	"context"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// Command returns `millrace group`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "group",
		Short: "Inspect consumer groups and their lag, reset offsets, delete groups",
	}
	cli.Family(c)
	s.AddClientCommands(c,
		listCommand(s), describeCommand(s), explainCommand(s), resetCommand(s), deleteCommand(s),
		deleteOffsetsCommand(s),
	)
	return c
}

func listCommand(s *cli.Session) *cobra.Command {
	var states, types []string
	c := &cobra.Command{
		Use:         "list",
		SuggestFor:  []string{"ls"},
		Short:       "List groups with their type, state and coordinator",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				groups, err := k.ListGroups(ctx, states, types)
				if err != nil {
					return err
				}
				return groupList.Print(s, groups)
			})
		},
	}
	c.Flags().StringSliceVar(&states, "state", nil, "only groups in these states: Empty, PreparingRebalance, CompletingRebalance, Assigning, Reconciling, NotReady, Stable")
	c.Flags().StringSliceVar(&types, "type", nil, "only groups of these types: classic, consumer, share, streams")
	return c
}

// groupList is the output of the list command.
var groupList = cli.List[admin.GroupSummary]{
	Key:     "groups",
	Empty:   "no groups",
	Columns: []string{"GROUP", "TYPE", "STATE", "PROTOCOL", "COORDINATOR"},
	Row: func(g *admin.GroupSummary) []any {
		return []any{g.Group, g.Type, g.State, human.OrDash(g.Protocol), g.Coordinator}
	},
}

func deleteCommand(s *cli.Session) *cobra.Command {
	var ifExists bool
	c := &cobra.Command{
		Use:        "delete GROUP...",
		SuggestFor: []string{"remove", "rm", "drop"},
		Short:      "Delete empty groups and their committed offsets",
		Args:       cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, names []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				d, err := k.DeleteGroups(ctx, names, ifExists)
				return s.PrintDeletion("group", d, err)
			})
		},
	}
	c.Flags().BoolVar(&ifExists, "if-exists", false, "ignore groups that do not exist")
	s.Destroys(c, cli.Ask("Delete group %s with all committed offsets"))
	return c
}

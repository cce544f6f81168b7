package namespacecmd

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

// Command returns `millrace namespace`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "namespace",
		SuggestFor: []string{"namespaces", "tenant", "team", "budget"},
		Short:      "Give teams limits, and show what they use",
		Long: "A namespace is a topic prefix with an owner and optional limits, which the brokers enforce for every " +
			"client. A topic belongs to the namespace with the longest prefix of its name. " +
			"See docs/sharing-a-cluster.md.",
	}
	cli.Family(c)
	s.AddClientCommands(c, setCommand(s), listCommand(s), usageCommand(s), deleteCommand(s))
	return c
}

func listCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:        "list",
		SuggestFor: []string{"ls"},
		Short:      "List the namespaces, their limits, and the topics that break one",
		Long: "List the namespaces, their limits, and the topics that break one. It needs DESCRIBE on the cluster; " +
			"`millrace namespace usage` shows a team its own.",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				list, err := k.Namespaces(ctx)
				if err != nil {
					return err
				}
				if err := namespaceList.Print(s, list.Namespaces); err != nil || s.JSON {
					return err
				}
				for _, n := range list.Namespaces {
					printViolations(s, &n)
				}
				return nil
			})
		},
	}
}

var namespaceList = cli.List[adminapi.NamespaceStatus]{
	Key:     "namespaces",
	Empty:   "no namespaces; declare one with `millrace namespace set PREFIX --owner NAME`",
	Columns: []string{"PREFIX", "OWNER", "TOPICS", "MAX BYTES", "MAX PARTITIONS", "MIN REPLICAS", "MAX RETENTION", ""},
	Row: func(n *adminapi.NamespaceStatus) []any {
		row := []any{n.Namespace.Prefix, n.Namespace.Owner, n.Topics}
		for _, l := range admin.NamespaceLimits {
			text := "-"
			if value := *l.Of(&n.Namespace); value != 0 {
				text = l.Format(value)
			}
			row = append(row, text)
		}
		return append(row, budgetRemark(n))
	},
}

func budgetRemark(n *adminapi.NamespaceStatus) string {
	switch {
	case n.Full:
		return "full: its producers are refused"
	case n.Filling:
		return "nearly full"
	}
	return ""
}

func printViolations(s *cli.Session, n *adminapi.NamespaceStatus) {
	for _, v := range n.Violations {
		cli.Printf(s.Out, "%s\n", admin.DescribeViolation(v))
	}
}

// setOptions are the flags of the set command.
type setOptions struct {
	owner  string
	limits []string
	dryRun bool
}

// overlay changes what the command line names, and validates the result.
func (o *setOptions) overlay(c *cobra.Command, n *adminapi.Namespace) error {
	if c.Flags().Changed("owner") {
		n.Owner = o.owner
	}
	for i, l := range admin.NamespaceLimits {
		if !c.Flags().Changed(l.Flag) {
			continue
		}
		if err := l.Set(n, o.limits[i]); err != nil {
			return fmt.Errorf("--%s: %w", l.Flag, err)
		}
	}
	return n.Validate()
}

func setCommand(s *cli.Session) *cobra.Command {
	o := &setOptions{limits: make([]string, len(admin.NamespaceLimits))}
	c := &cobra.Command{
		Use:        "set PREFIX",
		SuggestFor: []string{"create", "add", "declare", "alter"},
		Short:      "Declare a namespace, or change its owner or limits",
		Long: "Declare a namespace, or change its owner or limits. What you omit stays as it is, and the value " +
			admin.NoLimit + " removes a limit. Existing topics that break a limit are listed, and keep working. " +
			"Only the longest prefix applies to a topic, so it warns first if that lifts another namespace's limits. " +
			"It needs ALTER on the cluster.",
		Example: "  millrace namespace set shop. --owner shop-team --max-bytes 500GB\n" +
			"  millrace namespace set shop. --max-bytes none",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			// A wrong command line fails before the cluster is contacted, which may know the owner.
			if err := o.overlay(c, &adminapi.Namespace{Prefix: args[0], Owner: "unknown"}); err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				all, err := present(ctx, k)
				if err != nil {
					return err
				}
				n := all[args[0]]
				n.Prefix = args[0]
				if n.Owner == "" && o.owner == "" {
					return cli.Usage(c, errors.New("a new namespace needs --owner"))
				}
				if err := o.overlay(c, &n); err != nil {
					return cli.Usage(c, err)
				}
				return declare(ctx, s, k, all, n, o.dryRun)
			})
		},
	}
	f := c.Flags()
	f.StringVar(&o.owner, "owner", "", "whom to ask about the namespace, such as a team; it grants nothing")
	for i, l := range admin.NamespaceLimits {
		f.StringVar(&o.limits[i], l.Flag, "", l.Help)
	}
	f.BoolVar(&o.dryRun, "dry-run", false, "change nothing, and list the topics that would break a limit")
	return c
}

// present returns the namespaces by prefix.
func present(ctx context.Context, k admin.Client) (map[string]adminapi.Namespace, error) {
	list, err := k.Current().Namespaces(ctx)
	if err != nil {
		return nil, err
	}
	all := map[string]adminapi.Namespace{}
	for _, n := range list.Namespaces {
		all[n.Namespace.Prefix] = n.Namespace
	}
	return all, nil
}

// declare sets the namespace n, after its warnings. before has the present ones.
func declare(
	ctx context.Context, s *cli.Session, k admin.Client, before map[string]adminapi.Namespace, n adminapi.Namespace,
	dryRun bool,
) error {
	after := maps.Clone(before)
	after[n.Prefix] = n
	warnings := append(admin.LiftWarnings(before, after)[n.Prefix], k.BudgetWarnings(ctx, n)[n.Prefix]...)
	for _, warning := range warnings {
		s.Note("warning: %s", warning)
	}
	status, err := k.DeclareNamespace(ctx, n, dryRun)
	if err != nil {
		return err
	}
	result := map[string]any{"set": status, "dryRun": dryRun}
	if len(warnings) > 0 {
		result["warnings"] = warnings
	}
	return s.Print(result, func() error {
		done := "set"
		if dryRun {
			done = "would set"
		}
		_, err := cli.Printf(s.Out, "%s namespace %s: %s\n", done, n.Prefix, admin.DescribeNamespace(n))
		printViolations(s, status)
		return err
	})
}

func deleteCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "delete PREFIX",
		Aliases:    []string{"remove"},
		SuggestFor: []string{"rm"},
		Short:      "Delete a namespace, and keep its topics",
		Long: "Delete a namespace, and keep its topics. With the last namespace, the cluster discards the days of " +
			"each topic's last write and last read.",
		Example: "  millrace namespace delete shop.",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				if err := k.DeleteNamespace(ctx, args[0]); err != nil {
					return err
				}
				return s.Print(map[string]any{"deleted": args}, func() error {
					_, err := cli.Printf(s.Out, "deleted namespace %s\n", args[0])
					return err
				})
			})
		},
	}
	s.Destroys(c, cli.Ask("Delete the namespace %s with its limits"))
	return c
}

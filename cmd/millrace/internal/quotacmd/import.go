package quotacmd

import (
	"context"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
)

func exportCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "export",
		Short:       "Print all quotas as JSON, for `quota import`",
		Example:     "  millrace quota export > quotas.json",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				all, err := k.ListQuotas(ctx)
				if err != nil {
					return err
				}
				return s.Export(admin.QuotaFile{Quotas: all})
			})
		},
	}
}

func importCommand(s *cli.Session) *cobra.Command {
	var replace, dry bool
	var consent changecheck.Consent
	c := &cobra.Command{
		Use:   "import FILE",
		Short: "Set the quotas of a file that `quota export` wrote",
		Long: "Set the quotas of a file that `quota export` wrote; - reads standard input. The whole file is validated first, so a " +
			"bad one changes nothing.",
		Example: "  millrace quota import quotas.json --replace --dry-run",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			quotas, err := cli.ParseImport(s, args[0], admin.ParseQuotaFile)
			if err != nil {
				return err
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				plan, err := k.PlanQuotaImport(ctx, quotas, replace)
				if err != nil {
					return err
				}
				return runImport(ctx, s, k, plan, consent, dry)
			})
		},
	}
	c.Flags().BoolVar(&replace, "replace", false, "also remove the quotas that the file does not have")
	c.Flags().BoolVar(&dry, "dry-run", false, "only show what would change")
	cli.LockoutFlag(c, &consent.Lockout)
	s.DestroysWith(c, cli.Changes(), "replace", cli.Ask("Remove all quotas that %s does not have"))
	return c
}

func runImport(
	ctx context.Context, s *cli.Session, k admin.Client, plan *admin.QuotaImport, consent changecheck.Consent, dry bool,
) error {
	var changes []changecheck.Change
	for i, q := range slices.Concat(plan.Set, plan.Removed) {
		for _, key := range slices.Sorted(maps.Keys(q.Quotas)) {
			changes = append(changes, &changecheck.Quota{
				Entity: q.Entity, Key: key, Value: q.Quotas[key], Remove: i >= len(plan.Set), Imported: true,
			})
		}
	}
	warnings, err := s.Checker(ctx, k).Approve(ctx, consent.OrDryRun(dry), changes...)
	if err != nil {
		return err
	}
	if err := k.ImportQuotas(ctx, plan, dry); err != nil {
		return err
	}
	result := map[string]any{"set": plan.Set, "removed": plan.Removed, "unchanged": plan.Unchanged, "dryRun": dry}
	return s.PrintWarned(result, warnings, func() error { return printImport(s, plan, dry) })
}

func printImport(s *cli.Session, done *admin.QuotaImport, dry bool) error {
	set, removed := "set", "removed"
	if dry {
		set, removed = "would set", "would remove"
	}
	list := func(verb string, all []admin.Quota) (values int) {
		for _, q := range all {
			cli.Printf(s.Out, "%s for %s: %s\n", verb, q.Name, describeQuotas(q.Quotas))
			values += len(q.Quotas)
		}
		return values
	}
	_, err := cli.Printf(s.Out, "%s %s, %s %d, %d unchanged\n", set, human.Count(list(set, done.Set), "quota"), removed, list(removed, done.Removed), done.Unchanged)
	return err
}

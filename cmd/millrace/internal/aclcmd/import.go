package aclcmd

import (
	"context"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
)

func exportCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "export",
		Short:       "Print all ACLs as JSON, for `acl import`",
		Example:     "  millrace acl export > acls.json",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				file, err := k.ExportACLs(ctx)
				if err != nil {
					return err
				}
				return s.Export(file)
			})
		},
	}
}

func importCommand(s *cli.Session) *cobra.Command {
	var replace, dry bool
	var consent changecheck.Consent
	c := &cobra.Command{
		Use:   "import FILE",
		Short: "Add the ACLs of a file that `acl export` wrote",
		Long: "Add the ACLs of a file that `acl export` wrote; - reads standard input. The whole file is validated first, so a bad " +
			"one changes nothing.",
		Example: "  millrace acl import acls.json --replace --dry-run",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			entries, err := cli.ParseImport(s, args[0], admin.ParseACLFile)
			if err != nil {
				return err
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				plan, err := k.PlanACLImport(ctx, entries, replace)
				if err != nil {
					return err
				}
				return runImport(ctx, s, k, plan, consent, dry)
			})
		},
	}
	c.Flags().BoolVar(&replace, "replace", false, "also remove the ACLs that the file does not have")
	c.Flags().BoolVar(&dry, "dry-run", false, "only show what would change")
	cli.LockoutFlag(c, &consent.Lockout)
	cli.WideningFlag(c, &consent.Widening)
	s.DestroysWith(c, cli.Changes(), "replace", cli.Ask("Remove all ACLs that %s does not have"))
	return c
}

func runImport(
	ctx context.Context, s *cli.Session, k admin.Client, plan *admin.ACLImport, consent changecheck.Consent, dry bool,
) error {
	var changes []changecheck.Change
	for _, e := range plan.Added {
		changes = append(changes, &changecheck.ACL{Entry: e, Imported: true})
	}
	for _, e := range plan.Removed {
		changes = append(changes, &changecheck.ACL{Entry: e, Remove: true})
	}
	warnings, err := s.Checker(ctx, k).Approve(ctx, consent.OrDryRun(dry), changes...)
	if err == nil && !dry {
		err = k.ImportACLs(ctx, plan)
	}
	if err != nil {
		return err
	}
	result := map[string]any{
		"added": admin.ACLs(plan.Added), "removed": admin.ACLs(plan.Removed), "unchanged": plan.Unchanged,
		"dryRun": dry,
	}
	return s.PrintWarned(result, warnings, func() error { return printImport(s, plan, dry) })
}

func printImport(s *cli.Session, done *admin.ACLImport, dry bool) error {
	added, removed := "added", "removed"
	if dry {
		added, removed = "would add", "would remove"
	}
	if err := printEntries(s, added, done.Added); err != nil {
		return err
	}
	if err := printEntries(s, removed, done.Removed); err != nil {
		return err
	}
	_, err := cli.Printf(s.Out, "%s %s, %s %d, %d unchanged\n", added, human.Count(len(done.Added), "ACL"), removed, len(done.Removed), done.Unchanged)
	return err
}

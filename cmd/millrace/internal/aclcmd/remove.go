package aclcmd

import (
	"context"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/node/access"
)

func removeCommand(s *cli.Session) *cobra.Command {
	var o admin.ACLRequest
	var consent changecheck.Consent
	var all, deny bool
	c := &cobra.Command{
		Use:        "remove USER OPERATION RESOURCE | remove USER --all",
		Aliases:    []string{"delete"},
		SuggestFor: []string{"rm", "revoke"},
		Short:      "Remove ACLs added by `acl allow`, or with --deny by `acl deny`",
		Long: "Remove ACLs, given the arguments that added them. Without --deny only grants are " +
			"removed, so that revoking access never lifts a DENY.",
		Example: "  millrace acl remove bob consume orders --group app\n  millrace acl remove bob --all\n" +
			"  millrace acl remove bob consume salaries --deny",
		Args: cobra.RangeArgs(1, 3),
		RunE: func(c *cobra.Command, args []string) error {
			filters, err := o.RemovalFilters(args, all, deny)
			if err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				return removeACLs(ctx, s, k, args[0], filters, consent)
			})
		},
	}
	requestFlags(c, &o)
	c.Flags().BoolVar(&all, "all", false, "remove all grants of the user, or with --deny all of its DENYs")
	c.Flags().BoolVar(&deny, "deny", false, "remove DENYs instead of grants")
	c.Flags().StringVar(&o.Host, "host", "",
		"only the ACLs with exactly this `HOST`, which may be * (default: all hosts)")
	cli.LockoutFlag(c, &consent.Lockout)
	cli.WideningFlag(c, &consent.Widening)
	s.Destroys(c, cli.Ask("Remove the ACLs of %s", "all", "deny"))
	return c
}

func removeACLs(
	ctx context.Context, s *cli.Session, k admin.Client, user string, filters []access.Filter,
	consent changecheck.Consent,
) error {
	checker := s.Checker(ctx, k)
	changes, kept, err := checker.Removals(ctx, filters)
	if err != nil {
		return err
	}
	warnings, err := checker.Approve(ctx, consent, changes...)
	if err != nil {
		return err
	}
	removed, err := k.DeleteACLs(ctx, admin.DeleteFilters(filters))
	if err != nil {
		return err
	}
	if len(removed) == 0 {
		hint := "see `millrace acl list " + human.ShellArgument(user, "USER") + "`"
		if len(kept) > 0 {
			hint = "only a DENY matches, which --deny removes; " + hint
		}
		return &cli.Failure{Exit: cli.ExitNotFound, Message: "no matching ACL", Hint: hint}
	}
	result := map[string]any{"removed": admin.ACLs(removed), "kept": admin.ACLs(kept)}
	return s.PrintWarned(result, warnings, func() error {
		if err := printEntries(s, "removed", removed); err != nil {
			return err
		}
		return printEntries(s, "kept, since only --deny removes it", kept)
	})
}

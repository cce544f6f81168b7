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

// Command returns `millrace acl`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "acl",
		SuggestFor: []string{"acls", "right", "rights"},
		Short:      "Manage ACLs and explain authorization decisions",
		Long: "Manage access control lists (ACLs). An ACL allows or denies a principal an operation on a resource. Deny takes " +
			"precedence over allow.\n\n" +
			"RESOURCE is a topic name, a name prefixed with topic:, group:, transactional-id:, user:, subject: or context:, or cluster. A trailing * " +
			"makes a name a prefix pattern; * alone matches all names. USER is given without \"User:\", and '*' matches all users. " +
			"Group:NAME stands for the users whose OAuth token names that group. " +
			"OPERATION is produce, consume, or a Kafka ACL operation such as describe-configs. See docs/acls.md.",
	}
	cli.Family(c)
	s.AddClientCommands(c, changeCommand(s, true), changeCommand(s, false), listCommand(s), removeCommand(s), explainCommand(s), exportCommand(s), importCommand(s))
	return c
}

// requestFlags adds the flags that extend produce and consume to further resources.
func requestFlags(c *cobra.Command, o *admin.ACLRequest) {
	f := c.Flags()
	f.StringVar(&o.Group, "group", "", "with consume: the consumer group")
	f.StringVar(&o.TransactionalID, "transactional-id", "", "with produce: the transactional ID")
	f.BoolVar(&o.Create, "create", false, "with produce: include permission to create the topic")
	f.BoolVar(&o.Literal, "literal", false, "treat a trailing * as part of the name")
}

// changeCommand is `acl allow` and `acl deny`.
func changeCommand(s *cli.Session, allow bool) *cobra.Command {
	var o admin.ACLRequest
	var consent changecheck.Consent
	c := &cobra.Command{
		Use:   "allow USER OPERATION RESOURCE",
		Short: "Add ACLs that allow produce, consume, or a single Kafka operation",
		Example: "  millrace acl allow bob consume orders --group app\n  millrace acl allow shop produce 'orders-*'\n" +
			"  millrace acl allow alice all cluster",
		Args:        cobra.ExactArgs(3),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			entries, err := o.Entries(args[0], args[1], args[2], allow)
			if err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				return addACLs(ctx, s, k, entries, consent)
			})
		},
	}
	if !allow {
		c.Use, c.Short = "deny USER OPERATION RESOURCE", "Add ACLs that deny an operation, overriding any that allow it"
		c.Example = "  millrace acl deny bob consume salaries"
	}
	requestFlags(c, &o)
	cli.LockoutFlag(c, &consent.Lockout)
	c.Flags().StringVar(&o.Host, "host", access.Anywhere, "client address that the ACL applies to; Millrace also accepts CIDR ranges such as 10.0.0.0/8")
	return c
}

func addACLs(
	ctx context.Context, s *cli.Session, k admin.Client, entries []access.Entry, consent changecheck.Consent,
) error {
	changes := changecheck.Additions(entries)
	warnings, err := s.Checker(ctx, k).Approve(ctx, consent, changes...)
	if err != nil {
		return err
	}
	if err := k.CreateACLs(ctx, entries); err != nil {
		return err
	}
	added, existing := changecheck.Partition(changes)
	result := map[string]any{"added": admin.ACLs(added), "existing": admin.ACLs(existing)}
	return s.PrintWarned(result, warnings, func() error {
		if err := printEntries(s, "added", added); err != nil {
			return err
		}
		return printEntries(s, "exists", existing)
	})
}

// printEntries prints ACLs after what has happened to them.
func printEntries(s *cli.Session, done string, entries []access.Entry) error {
	for i := range entries {
		if _, err := cli.Printf(s.Out, "%s: %s\n", done, admin.DescribeACL(&entries[i])); err != nil {
			return err
		}
	}
	return nil
}

func listCommand(s *cli.Session) *cobra.Command {
	var on string
	c := &cobra.Command{
		Use:         "list [USER]",
		SuggestFor:  []string{"ls"},
		Short:       "List ACLs, optionally filtered by user or resource",
		Example:     "  millrace acl list bob\n  millrace acl list --on group:app",
		Args:        cobra.MaximumNArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			filters, err := admin.ACLFilters(args, on)
			if err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				all, err := k.ListACLs(ctx, filters...)
				if err != nil {
					return err
				}
				return aclList.Print(s, admin.ACLs(all))
			})
		},
	}
	c.Flags().StringVar(&on, "on", "", "only ACLs that match this resource: a topic, group:NAME, and so on")
	return c
}

// aclList is the output of the list command.
var aclList = cli.List[admin.ACL]{
	Key:     "entries",
	Empty:   "no ACLs; add some with `millrace acl allow`",
	Columns: []string{"PRINCIPAL", "PERMISSION", "OPERATION", "RESOURCE", "HOST"},
	Row: func(e *admin.ACL) []any {
		return []any{human.Printable(e.Principal), e.Permission, e.Operation, human.Printable(e.Argument), e.Host}
	},
}

package aclcmd

import (
	"context"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/aclexplain"
	"millrace/internal/client/admin"
	"millrace/internal/client/recopy"
	"millrace/node/access"
)

func explainCommand(s *cli.Session) *cobra.Command {
	var o admin.ACLRequest
	var groups []string
	var unknownGroups bool
	c := &cobra.Command{
		Use:        "explain USER OPERATION RESOURCE",
		SuggestFor: []string{"why", "check", "can"},
		Short:      "Show whether an operation is authorized, and by which ACL",
		Long: "Show whether a user is authorized for an operation, and which ACL decides. The command fetches the ACLs and evaluates " +
			"them with the brokers' rules. If no ACL matches, it shows the closest one.",
		Example:     "  millrace acl explain bob consume orders --group app\n  millrace acl explain bob describe-configs topic:orders --host 10.0.0.7",
		Args:        cobra.ExactArgs(3),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			question, err := aclexplain.NewQuestion(&o, args[0], args[1], args[2], groups)
			if err != nil {
				return cli.Usage(c, err)
			}
			if unknownGroups {
				question.WithUnknownGroups()
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				e, err := aclexplain.Explain(ctx, k, question, recopy.ReadRegistry)
				if err != nil {
					return err
				}
				return s.Print(e, func() error { return printExplanation(s, e) })
			})
		},
	}
	requestFlags(c, &o)
	c.Flags().StringVar(&o.Host, "host", access.Anywhere,
		"client address; without it, the answer names the addresses for which it differs")
	c.Flags().StringArrayVar(&groups, "member-of", nil, "a `GROUP` that the user's token names; repeat it for each group")
	c.Flags().BoolVar(&unknownGroups, "unknown-groups", false, "the user has a token that lacks a groups claim")
	return c
}

func printExplanation(s *cli.Session, e *aclexplain.Explanation) error {
	for _, a := range e.Rights {
		cli.Printf(s.Out, "%s\n  %s\n", a.Sentence, a.Reason)
	}
	if scope := e.Scope(); scope != "" {
		cli.Printf(s.Out, "warning: %s; name the client with --host or --member-of\n", scope)
	}
	if e.NeverChecked != "" {
		cli.Printf(s.Out, "warning: no request needs this: %s\n", e.NeverChecked)
	}
	if e.WithoutGroup != "" {
		cli.Printf(s.Out, "warning: %s; give it with --group\n", e.WithoutGroup)
	}
	if e.GroupWarning != "" {
		cli.Printf(s.Out, "warning: %s\n", e.GroupWarning)
	}
	for _, w := range e.Warnings {
		cli.Printf(s.Out, "this ACL can never match: %s\n  %s\n", w[0], w[1])
	}
	return nil
}

package faultcmd

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/testkit/faultapi/faultwire"
	"millrace/internal/testkit/faultrule"
)

func (f *client) ruleCommand() *cobra.Command {
	c := &cobra.Command{Use: "rule", SuggestFor: []string{"rules"}, Short: "Inject errors, delays and drops into selected requests"}
	cli.Family(c)
	f.add(c, f.addRuleCommand(), f.listRulesCommand(), f.deleteRuleCommand())
	c.AddCommand(f.errorsCommand())
	return c
}

func (f *client) addRuleCommand() *cobra.Command {
	var r faultwire.Rule
	var delay time.Duration
	c := &cobra.Command{
		Use:   "add",
		Short: "Add a rule",
		Long: "Add a rule. It selects the requests that match all of --api, --topic, --client-id and --broker.\n\n" +
			"--error responds with an error code, and does not apply the request. --delay postpones the response. " +
			"--action drop-request closes the connection instead of applying the request, " +
			"and --action drop-response after applying it. With --delay, a drop " +
			"leaves the connection silent for that long, so that the client times out.",
		Example: "  millrace fault rule add --api Produce --topic orders \\\n      --error NOT_LEADER_OR_FOLLOWER --times 3\n" +
			"  millrace fault rule add --api Fetch --delay 2s --chance 0.1\n" +
			"  millrace fault rule add --api EndTxn --action drop-response --times 1",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			for _, name := range []string{"nth", "times", "chance"} { // the request would omit a 0
				if flag := c.Flags().Lookup(name); flag.Changed && flag.Value.String() == "0" {
					return cli.Usage(c, fmt.Errorf("--%s must be greater than 0", name))
				}
			}
			r.DelayMs = float64(delay) / float64(time.Millisecond)
			added, err := call[faultwire.RuleStatus](f, c, http.MethodPost, "/rules", r)
			if err != nil {
				return err
			}
			return f.Print(added, func() error {
				_, err := fmt.Fprintln(f.Out, "added rule", added.ID)
				return err
			})
		},
	}
	flags := c.Flags()
	flags.StringVar(&r.API, "api", "", "select the requests of the API with this `NAME`, such as Produce or OffsetCommit")
	flags.StringVar(&r.Topic, "topic", "", "select requests that name this `TOPIC`")
	flags.StringVar(&r.ClientID, "client-id", "", "select the requests of clients with this `ID`")
	flags.Int32Var(&r.Broker, "broker", 0, "select requests to the broker with this `ID`")
	flags.IntVar(&r.Nth, "nth", 0, "begin with the `N`th selected request (default: the first)")
	flags.IntVar(&r.Times, "times", 0, "hit at most `N` requests (default: no limit)")
	flags.Float64Var(&r.Chance, "chance", 0, "hit a request with this `PROBABILITY`, such as 0.1 (default: always)")
	flags.StringVar(&r.Action, "action", "", "error, delay, drop-request or drop-response (default: what --error or --delay implies)")
	flags.StringVar(&r.Error, "error", "", "respond with the error of this `NAME`, such as NOT_LEADER_OR_FOLLOWER")
	flags.DurationVar(&delay, "delay", 0, "delay the response, or the end of a dropped connection, for this long")
	flags.BoolVar(&r.Force, "force", false, "allow an error that the API never returns")
	return c
}

func (f *client) listRulesCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the rules and their hits", Args: cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			all, err := call[faultwire.Rules](f, c, http.MethodGet, "/rules", nil)
			if err != nil {
				return err
			}
			return cli.List[faultwire.RuleStatus]{
				Key: "rules", Empty: "there are no rules", Columns: []string{"ID", "API", "TOPIC", "CLIENT", "BROKER", "ACTION", "MATCHES", "HITS"},
				Row: func(r *faultwire.RuleStatus) []any {
					broker, hits := "-", fmt.Sprint(r.Hits)
					if r.Broker != 0 {
						broker = fmt.Sprint(r.Broker)
					}
					if r.Times != 0 {
						hits += fmt.Sprintf(" of %d", r.Times)
					}
					return []any{r.ID, human.OrDash(r.API), human.OrDash(r.Topic), human.OrDash(r.ClientID), broker, describeAction(r.Rule), r.Matches, hits}
				},
			}.Print(f.Session, all.Rules)
		},
	}
}

func describeAction(r faultwire.Rule) string {
	text := strings.TrimSpace(r.Action + " " + r.Error)
	if r.DelayMs != 0 {
		if r.Action != string(faultrule.Delay) {
			text += " after"
		}
		text += " " + time.Duration(r.DelayMs*float64(time.Millisecond)).String()
	}
	if r.Nth > 1 {
		text += fmt.Sprintf(", from match %d", r.Nth)
	}
	if r.Chance != 0 {
		text += fmt.Sprintf(", chance %g", r.Chance)
	}
	return text
}

func (f *client) deleteRuleCommand() *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use: "delete [ID]", Short: "Delete a rule, or all rules", Args: cobra.MaximumNArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			if all == (len(args) == 1) {
				return cli.Usage(c, errors.New("specify either the ID of a rule or --all"))
			}
			deleted, err := f.deleteRules(c, args)
			if err != nil {
				return err
			}
			return cli.PrintResults(f.Session, deleted, deleted.Rules, nil, func(r faultwire.RuleStatus) {
				fmt.Fprintf(f.Out, "deleted rule %d after %s\n", r.ID, human.Count(r.Hits, "hit"))
			})
		},
	}
	c.Flags().BoolVar(&all, "all", false, "delete all rules")
	return c
}

// deleteRules deletes the rule that args names, or all if there is no argument.
func (f *client) deleteRules(c *cobra.Command, args []string) (faultwire.Rules, error) {
	if len(args) == 0 {
		return call[faultwire.Rules](f, c, http.MethodDelete, "/rules", nil)
	}
	id, err := parseID(c, "rule", args[0])
	if err != nil {
		return faultwire.Rules{}, err
	}
	one, err := call[faultwire.RuleStatus](f, c, http.MethodDelete, fmt.Sprintf("/rules/%d", id), nil)
	return faultwire.Rules{Rules: []faultwire.RuleStatus{one}}, err
}

func (f *client) errorsCommand() *cobra.Command {
	return &cobra.Command{
		Use: "errors API", Short: "List the errors that an API can return", Example: "  millrace fault rule errors Produce", Args: cobra.ExactArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			names, err := faultrule.Errors(args[0])
			if err != nil {
				return cli.Usage(c, err)
			}
			return cli.PrintResults(f.Session, map[string][]string{"errors": names}, names, nil, func(name string) { fmt.Fprintln(f.Out, name) })
		},
	}
}

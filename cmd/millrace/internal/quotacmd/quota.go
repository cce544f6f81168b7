package quotacmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
)

// Command returns `millrace quota`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "quota",
		SuggestFor: []string{"quotas", "limit"},
		Short:      "Manage client quotas",
		Long: "Manage client quotas, which each broker enforces separately. A quota applies to a user, a client ID, both together, or " +
			"an IP address; the most specific one wins. --each-user, --each-client-id and --each-ip set the default for entities " +
			"without a quota of their own. See docs/quotas.md.",
	}
	cli.Family(c)
	s.AddClientCommands(c, setCommand(s), listCommand(s), removeCommand(s), exportCommand(s), importCommand(s))
	return c
}

// entityFlags select the entity of a quota.
type entityFlags struct {
	user, client, address             string
	eachUser, eachClient, eachAddress bool
}

func (o *entityFlags) flags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&o.user, "user", "", "user that the quota applies to")
	f.StringVar(&o.client, "client-id", "", "client ID that the quota applies to")
	f.StringVar(&o.address, "ip", "", "IP address that the quota applies to")
	f.BoolVar(&o.eachUser, "each-user", false, "the default for users without a quota of their own")
	f.BoolVar(&o.eachClient, "each-client-id", false, "the default for client IDs without a quota of their own")
	f.BoolVar(&o.eachAddress, "each-ip", false, "the default for IP addresses without a quota of their own")
}

// entity returns the selected entity.
func (o *entityFlags) entity() (kadm.ClientQuotaEntity, error) {
	var entity kadm.ClientQuotaEntity
	for _, part := range []struct {
		kind, flag, name string
		each             bool
	}{{"user", "user", o.user, o.eachUser}, {"client-id", "client-id", o.client, o.eachClient}, {"ip", "ip", o.address, o.eachAddress}} {
		switch {
		case part.name != "" && part.each:
			return nil, fmt.Errorf("--%s and --each-%s are mutually exclusive", part.flag, part.flag)
		case part.name != "":
			entity = append(entity, kadm.ClientQuotaEntityComponent{Type: part.kind, Name: &part.name})
		case part.each:
			entity = append(entity, kadm.ClientQuotaEntityComponent{Type: part.kind})
		}
	}
	if len(entity) == 0 {
		return nil, errors.New("specify an entity: --user, --client-id, --ip, --each-user, --each-client-id or --each-ip")
	}
	return entity, nil
}

func setCommand(s *cli.Session) *cobra.Command {
	var of entityFlags
	var consent changecheck.Consent
	values := make([]string, len(admin.QuotaKinds))
	c := &cobra.Command{
		Use:         "set",
		Short:       "Set quotas, leaving the entity's other quotas unchanged",
		Example:     "  millrace quota set --user bob --produce 10MB --consume 20MB\n  millrace quota set --each-user --requests 50\n  millrace quota set --each-ip --connections 20",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			entity, err := of.entity()
			var ops []kadm.AlterClientQuotaOp
			for i, kind := range admin.QuotaKinds {
				if err != nil || !c.Flags().Changed(kind.Name) {
					continue
				}
				var value float64
				if value, err = kind.Parse(values[i]); err != nil {
					err = fmt.Errorf("--%s: %w", kind.Name, err)
				}
				ops = append(ops, kadm.AlterClientQuotaOp{Key: kind.Key, Value: value})
			}
			if err == nil && len(ops) == 0 {
				err = errors.New("specify a quota: --produce, --consume, --requests, --changes or --connections")
			}
			if err != nil {
				return cli.Usage(c, err)
			}
			return alter(c.Context(), s, entity, ops, consent, "set")
		},
	}
	of.flags(c)
	cli.LockoutFlag(c, &consent.Lockout)
	for i, kind := range admin.QuotaKinds {
		c.Flags().StringVar(&values[i], kind.Name, "", kind.Help)
	}
	return c
}

// alter sets the quotas of one entity, or with nil ops removes all of them.
func alter(
	ctx context.Context, s *cli.Session, entity kadm.ClientQuotaEntity, ops []kadm.AlterClientQuotaOp,
	consent changecheck.Consent, done string,
) error {
	return s.Do(ctx, func(ctx context.Context, k admin.Client) (err error) {
		if ops == nil {
			if ops, err = k.QuotaRemovals(ctx, entity); err != nil {
				return err
			}
		}
		warnings, err := s.Checker(ctx, k).Approve(ctx, consent, changecheck.QuotaChanges(entity, ops)...)
		if err != nil {
			return err
		}
		q, err := k.AlterQuotas(ctx, entity, ops)
		if err != nil {
			return err
		}
		return s.PrintWarned(map[string]any{done: []admin.Quota{q}}, warnings, func() error {
			_, err := cli.Printf(s.Out, "%s %s of %s\n", done, human.Count(len(ops), "quota"), q.Name)
			return err
		})
	})
}

func removeCommand(s *cli.Session) *cobra.Command {
	var of entityFlags
	var consent changecheck.Consent
	c := &cobra.Command{
		Use:        "remove",
		Aliases:    []string{"delete"},
		SuggestFor: []string{"rm"},
		Short:      "Remove all quotas of a user, client ID or IP address",
		Example:    "  millrace quota remove --user bob",
		Args:       cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			entity, err := of.entity()
			if err != nil {
				return cli.Usage(c, err)
			}
			return alter(c.Context(), s, entity, nil, consent, "removed")
		},
	}
	of.flags(c)
	cli.LockoutFlag(c, &consent.Lockout)
	s.Destroys(c, cli.Ask("Remove all quotas of %s", "user", "client-id", "ip", "each-user", "each-client-id", "each-ip"))
	return c
}

func listCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "list",
		SuggestFor:  []string{"ls"},
		Short:       "List all quotas",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				all, err := k.ListQuotas(ctx)
				if err != nil {
					return err
				}
				return quotaList.Print(s, all)
			})
		},
	}
}

// quotaList is the output of the list command.
var quotaList = cli.List[admin.Quota]{
	Key:     "quotas",
	Empty:   "no quotas; add some with `millrace quota set`",
	Columns: []string{"FOR", "QUOTAS"},
	Row: func(q *admin.Quota) []any {
		return []any{q.Name, describeQuotas(q.Quotas)}
	},
}

// describeQuotas lists quotas by the flags that set them.
func describeQuotas(values map[string]float64) string {
	var words []string
	for _, kind := range admin.QuotaKinds {
		if v, ok := values[kind.Key]; ok {
			words = append(words, kind.Name+" "+kind.Format(v))
		}
	}
	return strings.Join(words, ", ")
}

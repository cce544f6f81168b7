package quotacmd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/admin"
	"millrace/internal/human"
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

// quotaKinds lists each quota's flag, Kafka key, unit and help.
var quotaKinds = []struct{ flag, key, unit, help string }{
	{"produce", "producer_byte_rate", "/s", "produce rate in bytes per second, such as 10MB"},
	{"consume", "consumer_byte_rate", "/s", "consume rate in bytes per second, such as 10MB"},
	{"requests", "request_percentage", "%", "request processing time, in percent of one CPU"},
	{"changes", "controller_mutation_rate", "/s", "partitions created or deleted per second"},
	{"connections", "connection_creation_rate", "/s", "new connections per second from an IP address"},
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
	switch {
	case len(entity) == 0:
		return nil, errors.New("specify an entity: --user, --client-id, --ip, --each-user, --each-client-id or --each-ip")
	case len(entity) > 1 && entity[len(entity)-1].Type == "ip":
		return nil, errors.New("an IP quota cannot be combined with a user or client ID")
	}
	return entity, nil
}

func setCommand(s *cli.Session) *cobra.Command {
	var of entityFlags
	values := make([]string, len(quotaKinds))
	c := &cobra.Command{
		Use:     "set",
		Short:   "Set quotas, leaving the entity's other quotas unchanged",
		Example: "  millrace quota set --user bob --produce 10MB --consume 20MB\n  millrace quota set --each-user --requests 50\n  millrace quota set --each-ip --connections 20",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			entity, err := of.entity()
			var ops []kadm.AlterClientQuotaOp
			for i, kind := range quotaKinds {
				if err != nil || !c.Flags().Changed(kind.flag) {
					continue
				}
				var value float64
				if value, err = human.ParseRate(values[i], strings.HasSuffix(kind.key, "byte_rate")); err != nil {
					err = fmt.Errorf("--%s: %w", kind.flag, err)
				}
				ops = append(ops, kadm.AlterClientQuotaOp{Key: kind.key, Value: value})
			}
			if err == nil && len(ops) == 0 {
				err = errors.New("specify a quota: --produce, --consume, --requests, --changes or --connections")
			}
			if err != nil {
				return cli.Usage(c, err)
			}
			return alter(c.Context(), s, entity, ops, "set")
		},
	}
	of.flags(c)
	for i, kind := range quotaKinds {
		c.Flags().StringVar(&values[i], kind.flag, "", kind.help)
	}
	return c
}

// alter sets the quotas of one entity, or with nil ops removes all of them.
func alter(ctx context.Context, s *cli.Session, entity kadm.ClientQuotaEntity, ops []kadm.AlterClientQuotaOp, done string) error {
	return s.Do(ctx, func(ctx context.Context, k admin.Client) (err error) {
		if ops == nil {
			if ops, err = k.QuotaRemovals(ctx, entity); err != nil {
				return err
			}
		}
		q, err := k.AlterQuotas(ctx, entity, ops)
		if err != nil {
			return err
		}
		return s.Print(map[string]any{done: []admin.Quota{q}}, func() error {
			_, err := cli.Printf(s.Out, "%s %s of %s\n", done, human.Count(len(ops), "quota"), q.Name)
			return err
		})
	})
}

func removeCommand(s *cli.Session) *cobra.Command {
	var of entityFlags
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
			return alter(c.Context(), s, entity, nil, "removed")
		},
	}
	of.flags(c)
	return c
}

func listCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:        "list",
		SuggestFor: []string{"ls"},
		Short:      "List all quotas",
		Args:       cobra.NoArgs,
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
	for _, kind := range quotaKinds {
		v, ok := values[kind.key]
		if !ok {
			continue
		}
		text := strconv.FormatFloat(v, 'f', -1, 64) + kind.unit
		if strings.HasSuffix(kind.key, "byte_rate") {
			text = human.ByteRate(v)
		}
		words = append(words, kind.flag+" "+text)
	}
	return strings.Join(words, ", ")
}

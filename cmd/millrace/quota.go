package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// quotaCommands are those of `millrace quota`.
type quotaCommands struct{ *session }

func (s quotaCommands) family() *cobra.Command {
	c := &cobra.Command{
		Use:        "quota",
		SuggestFor: []string{"quotas", "limit"},
		Short:      "Manage client quotas",
		Long: "Manage client quotas, which each broker enforces separately. A quota applies to a user, a client ID, both together, or " +
			"an IP address; the most specific one wins. --each-user, --each-client-id and --each-ip set the default for entities " +
			"without a quota of their own. See docs/quotas.md.",
	}
	family(c)
	s.addClientCommands(c, s.set(), s.list(), s.remove())
	return c
}

// quotaKinds are what can be bounded: the flag, Kafka's name, the unit and its help.
var quotaKinds = []struct{ flag, key, unit, help string }{
	{"produce", "producer_byte_rate", "/s", "produce rate in bytes per second, such as 10MB"},
	{"consume", "consumer_byte_rate", "/s", "consume rate in bytes per second, such as 10MB"},
	{"requests", "request_percentage", "%", "request processing time, in percent of one CPU"},
	{"changes", "controller_mutation_rate", "/s", "partitions created or deleted per second"},
	{"connections", "connection_creation_rate", "/s", "new connections per second from an IP address"},
}

// quotaOf names whom a quota is for.
type quotaOf struct {
	user, client, address             string
	eachUser, eachClient, eachAddress bool
}

func (o *quotaOf) flags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&o.user, "user", "", "user that the quota applies to")
	f.StringVar(&o.client, "client-id", "", "client ID that the quota applies to")
	f.StringVar(&o.address, "ip", "", "IP address that the quota applies to")
	f.BoolVar(&o.eachUser, "each-user", false, "the default for users without a quota of their own")
	f.BoolVar(&o.eachClient, "each-client-id", false, "the default for client IDs without a quota of their own")
	f.BoolVar(&o.eachAddress, "each-ip", false, "the default for IP addresses without a quota of their own")
}

// entity is whom the flags name, in Kafka's form.
func (o *quotaOf) entity() (kadm.ClientQuotaEntity, error) {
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

// entityWords name whom a quota is for.
func entityWords(entity kadm.ClientQuotaEntity) string {
	var words []string
	for _, part := range entity {
		if part.Name == nil {
			words = append(words, "each "+part.Type)
		} else {
			words = append(words, part.Type+" "+printable(*part.Name))
		}
	}
	if len(words) > 1 && entity[0].Type == "client-id" { // brokers name the parts in any order
		slices.Reverse(words)
	}
	return strings.Join(words, " with ")
}

// units are what a number of bytes may end in.
var units = map[string]float64{"": 1, "B": 1, "KB": 1e3, "MB": 1e6, "GB": 1e9, "KIB": 1 << 10, "MIB": 1 << 20, "GIB": 1 << 30}

// parseRate reads a number with a unit of bytes, if the quota is one of bytes.
func parseRate(text string, bytes bool) (float64, error) {
	digits := strings.TrimRight(text, "BKMGibkmg")
	factor, known := units[strings.ToUpper(text[len(digits):])]
	value, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	if err != nil || !known || !(value > 0) || value*factor > 1e18 || !bytes && digits != text {
		return 0, fmt.Errorf("%q is not a positive number%s", text, map[bool]string{true: ", such as 500KB or 10MB"}[bytes])
	}
	return value * factor, nil
}

func (s quotaCommands) set() *cobra.Command {
	var of quotaOf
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
				if value, err = parseRate(values[i], strings.HasSuffix(kind.key, "byte_rate")); err != nil {
					err = fmt.Errorf("--%s: %w", kind.flag, err)
				}
				ops = append(ops, kadm.AlterClientQuotaOp{Key: kind.key, Value: value})
			}
			if err == nil && len(ops) == 0 {
				err = errors.New("specify a quota: --produce, --consume, --requests, --changes or --connections")
			}
			if err != nil {
				return usageOf(c, err)
			}
			return s.alter(c.Context(), entity, ops, "set")
		},
	}
	of.flags(c)
	for i, kind := range quotaKinds {
		c.Flags().StringVar(&values[i], kind.flag, "", kind.help)
	}
	return c
}

// alter sets the quotas of one entity, or with nil ops removes all of them.
func (s quotaCommands) alter(ctx context.Context, entity kadm.ClientQuotaEntity, ops []kadm.AlterClientQuotaOp, done string) error {
	return s.ask(ctx, func(ctx context.Context, k groupClient) (err error) {
		if ops == nil {
			if ops, err = k.quotaRemovals(ctx, entity); err != nil {
				return err
			}
		}
		q, err := k.alterQuotas(ctx, entity, ops)
		if err != nil {
			return err
		}
		return s.print(map[string]any{done: []shownQuota{q}}, func() error {
			_, err := printf(s.out, "%s %s of %s\n", done, count(len(ops), "quota"), q.name)
			return err
		})
	})
}

// listQuotas returns all quotas, sorted by entity.
func (k groupClient) listQuotas(ctx context.Context) ([]shownQuota, error) {
	all, err := k.admin.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return nil, fmt.Errorf("describing quotas: %w", err)
	}
	list := []shownQuota{}
	for _, q := range all {
		list = append(list, newQuota(q.Entity, q.Values))
	}
	slices.SortFunc(list, func(a, b shownQuota) int { return strings.Compare(a.name, b.name) })
	return list, nil
}

// quotaRemovals returns the operations that remove all quotas of an entity.
func (k groupClient) quotaRemovals(ctx context.Context, entity kadm.ClientQuotaEntity) (ops []kadm.AlterClientQuotaOp, err error) {
	all, err := k.listQuotas(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(q shownQuota) bool { return q.name == entityWords(entity) })
	if i < 0 {
		return nil, &failure{exit: exitNotFound, message: "no quota exists for " + entityWords(entity), hint: "see `millrace quota list`"}
	}
	for _, key := range sortedKeys(all[i].Quotas) {
		ops = append(ops, kadm.AlterClientQuotaOp{Key: key, Remove: true})
	}
	return ops, nil
}

// alterQuotas changes the quotas of an entity, and returns the changed values; removed ones are 0.
func (k groupClient) alterQuotas(ctx context.Context, entity kadm.ClientQuotaEntity, ops []kadm.AlterClientQuotaOp) (shownQuota, error) {
	altered, err := k.admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: entity, Ops: ops}})
	if err != nil {
		return shownQuota{}, fmt.Errorf("altering quotas: %w", err)
	}
	for _, r := range altered {
		var code *kerr.Error
		if r.ErrMessage != "" && errors.As(r.Err, &code) && refusedRight[code.Code] == "" {
			return shownQuota{}, &failure{exit: exitRefused, kafka: code.Message, message: r.ErrMessage}
		}
		if r.Err != nil {
			return shownQuota{}, fmt.Errorf("altering the quotas of %s: %w", entityWords(entity), r.Err)
		}
	}
	var values kadm.ClientQuotaValues
	for _, op := range ops {
		values = append(values, kadm.ClientQuotaValue{Key: op.Key, Value: op.Value})
	}
	return newQuota(entity, values), nil
}

func (s quotaCommands) remove() *cobra.Command {
	var of quotaOf
	c := &cobra.Command{
		Use:        "remove",
		SuggestFor: []string{"delete", "rm"},
		Short:      "Remove all quotas of a user, client ID or IP address",
		Example:    "  millrace quota remove --user bob",
		Args:       cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			entity, err := of.entity()
			if err != nil {
				return usageOf(c, err)
			}
			return s.alter(c.Context(), entity, nil, "removed")
		},
	}
	of.flags(c)
	return c
}

// shownQuota is a quota in JSON. A name that is missing means each one without a quota of its own.
type shownQuota struct {
	Entity []shownPart        `json:"entity"`
	Quotas map[string]float64 `json:"quotas"`
	// name is the entity in human-readable form.
	name string `json:"-"`
}

type shownPart struct {
	Type string  `json:"type"`
	Name *string `json:"name"`
}

func newQuota(entity kadm.ClientQuotaEntity, values kadm.ClientQuotaValues) shownQuota {
	q := shownQuota{Quotas: map[string]float64{}, name: entityWords(entity)}
	for _, part := range entity {
		q.Entity = append(q.Entity, shownPart{part.Type, part.Name})
	}
	for _, v := range values {
		q.Quotas[v.Key] = v.Value
	}
	return q
}

func (s quotaCommands) list() *cobra.Command {
	return &cobra.Command{
		Use:        "list",
		SuggestFor: []string{"ls"},
		Short:      "List all quotas",
		Args:       cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				all, err := k.listQuotas(ctx)
				if err != nil {
					return err
				}
				return quotaList.print(s.session, all)
			})
		},
	}
}

// quotaList is the output of the list command.
var quotaList = listing[shownQuota]{
	key:     "quotas",
	empty:   "no quotas; add some with `millrace quota set`",
	columns: []string{"FOR", "QUOTAS"},
	row: func(q *shownQuota) []any {
		return []any{q.name, quotaWords(q.Quotas)}
	},
}

// quotaWords lists quotas by the flags that set them.
func quotaWords(values map[string]float64) string {
	var words []string
	for _, kind := range quotaKinds {
		v, ok := values[kind.key]
		if !ok {
			continue
		}
		text := strconv.FormatFloat(v, 'f', -1, 64) + kind.unit
		if strings.HasSuffix(kind.key, "byte_rate") {
			text = byteRate(v)
		}
		words = append(words, kind.flag+" "+text)
	}
	return strings.Join(words, ", ")
}

// byteRate writes a rate of bytes with a unit if that loses nothing.
func byteRate(v float64) string {
	for _, unit := range []string{"GiB", "GB", "MiB", "MB", "KiB", "KB"} {
		if n := v / units[strings.ToUpper(unit)]; n >= 1 && n*100 == float64(int64(n*100)) {
			return strconv.FormatFloat(n, 'f', -1, 64) + " " + unit + "/s"
		}
	}
	return strconv.FormatFloat(v, 'f', -1, 64) + " B/s"
}

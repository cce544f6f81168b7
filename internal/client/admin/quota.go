package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
)

// Quota holds the quotas of one entity, by Kafka's keys.
type Quota struct {
	Entity []QuotaEntity      `json:"entity"`
	Quotas map[string]float64 `json:"quotas"`
	// Name is the entity in human-readable form.
	Name string `json:"-"`
}

// QuotaEntity is one component of a quota's entity. A nil Name is the default for its type.
type QuotaEntity struct {
	Type string  `json:"type"`
	Name *string `json:"name"`
}

// QuotaKind is one of the limits that an entity can have.
type QuotaKind struct {
	// Name is the short name, as in the command's flag, and Key is Kafka's.
	Name, Key, Unit, Help string
}

// QuotaKinds lists the limits.
var QuotaKinds = []QuotaKind{
	{"produce", "producer_byte_rate", "/s", "produce rate in bytes per second, such as 10MB"},
	{"consume", "consumer_byte_rate", "/s", "consume rate in bytes per second, such as 10MB"},
	{"requests", "request_percentage", "%", "request processing time, in percent of one CPU"},
	{"changes", "controller_mutation_rate", "/s", "partitions created or deleted per second"},
	{"connections", "connection_creation_rate", "/s", "new connections per second from an IP address"},
}

// AppliesTo reports whether entities of a type can have the limit. Only IP addresses have a connection rate, and they
// have nothing else.
func (k QuotaKind) AppliesTo(entityType string) bool {
	return (k.Name == "connections") == (entityType == "ip")
}

// InBytes reports whether the limit counts bytes.
func (k QuotaKind) InBytes() bool { return strings.HasSuffix(k.Key, "byte_rate") }

// QuotaKindOf returns the limit with one of Kafka's keys.
func QuotaKindOf(key string) (_ QuotaKind, known bool) {
	i := slices.IndexFunc(QuotaKinds, func(k QuotaKind) bool { return k.Key == key })
	if i < 0 {
		return QuotaKind{}, false
	}
	return QuotaKinds[i], true
}

// Misfit says why entities of a type cannot have the limit, or returns "".
func (k QuotaKind) Misfit(entityType string) string {
	switch {
	case k.AppliesTo(entityType):
		return ""
	case entityType == "ip":
		return "an IP address can have only a limit on connections, and none on " + k.Name
	}
	return "only an IP address can have a limit on connections"
}

// Parse reads a value as people write it.
func (k QuotaKind) Parse(text string) (float64, error) {
	if k.Unit == "%" && strings.HasSuffix(text, "/s") {
		return 0, fmt.Errorf("%.100q is a rate, but this limit is the %s", text, k.Help)
	}
	if k.Unit == "%" {
		text = strings.TrimSuffix(text, k.Unit)
	}
	return human.ParseRate(text, k.InBytes())
}

// Format returns a value with its unit.
func (k QuotaKind) Format(v float64) string {
	if k.InBytes() {
		return human.ByteRate(v)
	}
	return strconv.FormatFloat(v, 'f', -1, 64) + k.Unit
}

func newQuota(entity kadm.ClientQuotaEntity, values kadm.ClientQuotaValues) Quota {
	q := Quota{Quotas: map[string]float64{}, Name: entityName(entity)}
	for _, part := range entity {
		q.Entity = append(q.Entity, QuotaEntity{part.Type, part.Name})
	}
	for _, v := range values {
		q.Quotas[v.Key] = v.Value
	}
	return q
}

// QuotaEntityName returns an entity's display name.
func QuotaEntityName(entity []QuotaEntity) string {
	return entityName((&Quota{Entity: entity}).entity())
}

// entityName returns an entity's display name.
func entityName(entity kadm.ClientQuotaEntity) string {
	var words []string
	for _, part := range entity {
		if part.Name == nil {
			words = append(words, "each "+part.Type)
		} else {
			words = append(words, part.Type+" "+human.Printable(*part.Name))
		}
	}
	if len(words) > 1 && entity[0].Type == "client-id" { // brokers return the components in any order
		slices.Reverse(words)
	}
	return strings.Join(words, " with ")
}

// ListQuotas returns all quotas, sorted by entity.
func (k Client) ListQuotas(ctx context.Context) ([]Quota, error) {
	a, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, k)
	if err == nil {
		err = kerr.ErrorForCode(a.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("describing quotas: %w", err)
	}
	list := []Quota{}
	for _, e := range a.Entries {
		var q kadm.DescribedClientQuota
		for _, part := range e.Entity {
			q.Entity = append(q.Entity, kadm.ClientQuotaEntityComponent{Type: part.Type, Name: part.Name})
		}
		for _, v := range e.Values {
			q.Values = append(q.Values, kadm.ClientQuotaValue{Key: v.Key, Value: v.Value})
		}
		list = append(list, newQuota(q.Entity, q.Values))
	}
	slices.SortFunc(list, func(a, b Quota) int { return strings.Compare(a.Name, b.Name) })
	return list, nil
}

// QuotaRemovals returns the operations that remove all quotas of an entity.
func (k Client) QuotaRemovals(ctx context.Context, entity kadm.ClientQuotaEntity) (ops []kadm.AlterClientQuotaOp, err error) {
	all, err := k.ListQuotas(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(q Quota) bool { return q.Name == entityName(entity) })
	if i < 0 {
		return nil, &Error{Kind: NotFound, Message: "no quota exists for " + entityName(entity), Hint: "see `millrace quota list`"}
	}
	for _, key := range sortedKeys(all[i].Quotas) {
		ops = append(ops, kadm.AlterClientQuotaOp{Key: key, Remove: true})
	}
	return ops, nil
}

// AlterQuotas changes the quotas of an entity, and returns the changed values; removed ones are 0.
func (k Client) AlterQuotas(ctx context.Context, entity kadm.ClientQuotaEntity, ops []kadm.AlterClientQuotaOp) (Quota, error) {
	altered, err := k.Admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: entity, Ops: ops}})
	if err != nil {
		return Quota{}, fmt.Errorf("altering quotas: %w", err)
	}
	for _, r := range altered {
		var code *kerr.Error
		if r.ErrMessage != "" && errors.As(r.Err, &code) && deniedResources[code.Code] == "" {
			return Quota{}, &Error{Kind: Rejected, Code: code.Message, Message: r.ErrMessage}
		}
		if r.Err != nil {
			return Quota{}, fmt.Errorf("altering the quotas of %s: %w", entityName(entity), r.Err)
		}
	}
	var values kadm.ClientQuotaValues
	for _, op := range ops {
		values = append(values, kadm.ClientQuotaValue{Key: op.Key, Value: op.Value})
	}
	return newQuota(entity, values), nil
}

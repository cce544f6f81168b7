package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/node/access"
)

// QuotaFile is the format of exported quotas.
type QuotaFile struct {
	Quotas []Quota `json:"quotas"`
}

// ParseQuotaFile reads a QuotaFile. The brokers validate its keys and values.
func ParseQuotaFile(text []byte) ([]Quota, error) {
	var f struct {
		Quotas []struct {
			Entity []map[string]*string `json:"entity"` // a map tells a null name, which is the default, from a forgotten one
			Quotas map[string]float64   `json:"quotas"`
		} `json:"quotas"`
	}
	if err := decodeStrictly(text, &f); err != nil {
		return nil, err
	}
	if f.Quotas == nil {
		return nil, errors.New(`the list "quotas" is missing`)
	}
	var all []Quota
	seen := map[string]int{}
	for i, e := range f.Quotas {
		entity, err := parseEntity(e.Entity)
		if err != nil {
			return nil, fmt.Errorf("entry %d: %w", i+1, err)
		}
		q := newQuota(entity, nil)
		if q.Quotas = e.Quotas; len(q.Quotas) == 0 {
			return nil, fmt.Errorf(`entry %d: "quotas" is missing or empty`, i+1)
		}
		if first := seen[q.key()]; first > 0 {
			return nil, fmt.Errorf("entries %d and %d are both for %s", first, i+1, q.Name)
		}
		all, seen[q.key()] = append(all, q), i+1
	}
	return all, nil
}

func parseEntity(parts []map[string]*string) (entity kadm.ClientQuotaEntity, err error) {
	for _, part := range parts {
		name, named := part["name"]
		if part["type"] == nil || !named || len(part) != 2 {
			return nil, errors.New(`each part of "entity" has exactly a "type" and a "name", which is null for the default`)
		}
		kind := *part["type"]
		if slices.ContainsFunc(entity, func(c kadm.ClientQuotaEntityComponent) bool { return c.Type == kind }) {
			return nil, fmt.Errorf(`"entity" has the type %q twice`, kind)
		}
		if kind == "ip" && name != nil {
			if canonical, ok := access.Address(*name); ok { // as the brokers list it
				name = &canonical
			}
		}
		entity = append(entity, kadm.ClientQuotaEntityComponent{Type: kind, Name: name})
	}
	if len(entity) == 0 {
		return nil, errors.New(`"entity" is missing or empty`)
	}
	return entity, nil
}

func (q *Quota) entity() (entity kadm.ClientQuotaEntity) {
	for _, part := range q.Entity {
		entity = append(entity, kadm.ClientQuotaEntityComponent{Type: part.Type, Name: part.Name})
	}
	return entity
}

// key identifies the quota's entity, whatever the order of its components.
func (q *Quota) key() string {
	var parts []string
	for _, part := range q.Entity {
		if part.Name == nil {
			parts = append(parts, fmt.Sprintf("%q", part.Type))
		} else {
			parts = append(parts, fmt.Sprintf("%q=%q", part.Type, *part.Name))
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, ",")
}

// QuotaImport is what an import changes. Removed holds the former values, and Unchanged counts values.
type QuotaImport struct {
	Set       []Quota `json:"set"`
	Removed   []Quota `json:"removed"`
	Unchanged int     `json:"unchanged"`
}

// PlanQuotaImport finds the quotas to set, and with replace all others to remove.
func (k Client) PlanQuotaImport(ctx context.Context, quotas []Quota, replace bool) (*QuotaImport, error) {
	have, err := k.ListQuotas(ctx)
	if err != nil {
		return nil, err
	}
	done := &QuotaImport{Removed: []Quota{}}
	done.Set, done.Unchanged = quotasMissingFrom(have, quotas, true)
	if replace {
		done.Removed, _ = quotasMissingFrom(quotas, have, false)
	}
	return done, nil
}

// ImportQuotas carries out a plan in one change. With dry it only has it validated.
func (k Client) ImportQuotas(ctx context.Context, done *QuotaImport, dry bool) error {
	var entries []kadm.AlterClientQuotaEntry
	at := map[string]int{}
	for i, q := range slices.Concat(done.Set, done.Removed) {
		if _, ok := at[q.key()]; !ok {
			at[q.key()], entries = len(entries), append(entries, kadm.AlterClientQuotaEntry{Entity: q.entity()})
		}
		e := &entries[at[q.key()]]
		for _, key := range sortedKeys(q.Quotas) {
			e.Ops = append(e.Ops, kadm.AlterClientQuotaOp{Key: key, Value: q.Quotas[key], Remove: i >= len(done.Set)})
		}
	}
	if len(entries) == 0 {
		return nil
	}
	// Brokers apply the valid entries of a request that has invalid ones.
	if err := firstQuotaError(k.Admin.ValidateAlterClientQuotas(ctx, entries)); err != nil || dry {
		return err
	}
	return firstQuotaError(k.Admin.AlterClientQuotas(ctx, entries))
}

// quotasMissingFrom returns the values of quotas that others lacks, or with byValue has differently, and counts the rest.
func quotasMissingFrom(others, quotas []Quota, byValue bool) (missing []Quota, rest int) {
	values := map[string]map[string]float64{}
	for i := range others {
		values[others[i].key()] = others[i].Quotas
	}
	missing = []Quota{}
	for _, q := range quotas {
		differs := Quota{Entity: q.Entity, Name: q.Name, Quotas: map[string]float64{}}
		for key, value := range q.Quotas {
			if other, ok := values[q.key()][key]; !ok || (byValue && other != value) {
				differs.Quotas[key] = value
			} else {
				rest++
			}
		}
		if len(differs.Quotas) > 0 {
			missing = append(missing, differs)
		}
	}
	return missing, rest
}

func firstQuotaError(altered kadm.AlteredClientQuotas, err error) error {
	if err != nil {
		return fmt.Errorf("altering quotas: %w", err)
	}
	for _, r := range altered {
		if code, ok := errors.AsType[*kerr.Error](r.Err); ok && r.ErrMessage != "" && deniedResources[code.Code] == "" {
			return &Error{Kind: Rejected, Code: code.Message, Message: entityName(r.Entity) + ": " + r.ErrMessage}
		}
		if r.Err != nil {
			return fmt.Errorf("altering the quotas of %s: %w", entityName(r.Entity), r.Err)
		}
	}
	return nil
}

package changecheck

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/node/access"
)

// Quota sets or removes one limit of an entity.
type Quota struct {
	Findings
	Entity []admin.QuotaEntity
	Key    string
	Value  float64
	Remove bool
	// Imported marks a limit that copies an export.
	Imported bool
	// Listed marks an entity that was chosen among those with quotas, so that its names are not doubted again.
	Listed bool
}

func (q *Quota) String() string {
	verb := "setting"
	if q.Remove {
		verb = "removing"
	}
	return fmt.Sprintf("%s %s of %s", verb, q.Key, admin.QuotaEntityName(q.Entity))
}

// QuotaChanges returns the changes for the arguments of admin.Client.AlterQuotas.
func QuotaChanges(entity kadm.ClientQuotaEntity, ops []kadm.AlterClientQuotaOp) (changes []Change) {
	var parts []admin.QuotaEntity
	for _, part := range entity {
		parts = append(parts, admin.QuotaEntity{Type: part.Type, Name: part.Name})
	}
	for _, op := range ops {
		changes = append(changes, &Quota{Entity: parts, Key: op.Key, Value: op.Value, Remove: op.Remove})
	}
	return changes
}

// rateFloors are the rates below which the requests of a command can time out. A client opens up to five connections to
// a broker.
var rateFloors = map[string]float64{
	connectionRate: 5, "connection_creation_rate": 5,
	"producer_byte_rate": 100_000, "consumer_byte_rate": 100_000, "request_percentage": 1,
}

func (c *Checker) checkQuotas(ctx context.Context, changes []*Quota) error {
	var candidates []*Quota
	for _, q := range changes {
		if !q.Remove {
			q.checkEntity()
			q.checkLimit()
		}
		if q.Remove || q.Value < rateFloors[q.Key] {
			candidates = append(candidates, q)
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	principal, err := c.principal(ctx)
	if err != nil {
		return err
	}
	candidates = slices.DeleteFunc(candidates, func(q *Quota) bool { return !c.mayBeCaller(principal, q.Entity) })
	var low map[string]bool
	if slices.ContainsFunc(candidates, func(q *Quota) bool { return q.Remove }) {
		if low, err = c.remainingLowQuotas(ctx, principal, changes); err != nil {
			return err
		}
	}
	for _, q := range candidates {
		if !q.Remove || low[q.Key] { // another quota takes the place of a removed one
			q.Lockout = fmt.Sprintf("it can lock you out, since a quota below %s can make your requests time out",
				strconv.FormatFloat(rateFloors[q.Key], 'f', -1, 64))
		}
	}
	return nil
}

// checkEntity refuses a quota that would apply to no client.
func (q *Quota) checkEntity() {
	for _, part := range q.Entity {
		if part.Type == "ip" && len(q.Entity) > 1 {
			q.refuse(false, "an IP quota cannot be combined with a user or client ID", "")
		}
		if part.Name == nil {
			continue
		}
		if part.Type == "client-id" && !q.Listed {
			q.checkClientID(*part.Name)
		}
		if why := entityProblem(part.Type, *part.Name); why != "" {
			q.refuse(q.Imported, fmt.Sprintf("the quota of %s %q would never match: %s", part.Type, *part.Name, why),
				"give one exact name, or set the default for each "+part.Type+"; groups have no quotas")
		}
	}
}

func (q *Quota) checkClientID(id string) {
	why := oddName(id)
	if strings.Contains(id, "*") && id != access.Anything {
		why = "a client ID is compared exactly, and is no pattern"
	}
	if why != "" {
		q.doubt("the quota of client ID %q may never match: %s", id, why)
	}
}

// checkLimit refuses a limit that the entity cannot have, and doubts one that lacks its unit.
func (q *Quota) checkLimit() {
	kind, known := admin.QuotaKindOf(q.Key)
	if !known || len(q.Entity) == 0 {
		return
	}
	if why := kind.Misfit(q.Entity[0].Type); why != "" {
		q.refuse(false, why, "")
	}
	if doubt := admin.TinySize("the "+kind.Name+" quota", q.Value, "/s"); doubt != "" && kind.InBytes() {
		q.doubt("%s; %s", doubt, ThrottleOutlasts)
	}
}

// ThrottleOutlasts says what the removal of a quota does not end.
const ThrottleOutlasts = "a client that was throttled may wait up to ten minutes even after the quota is removed, " +
	"unless it is restarted"

func entityProblem(kind, name string) string {
	_, isAddress := access.Address(name)
	switch {
	case name == access.Anything || name == "<default>":
		return "the name does not stand for all others"
	case kind == "user":
		return userProblem(name)
	case kind == "ip" && !isAddress:
		return "it is not one IP address"
	}
	return ""
}

// remainingLowQuotas returns the keys for which a quota below its floor stays, and may apply to the caller.
func (c *Checker) remainingLowQuotas(ctx context.Context, principal string, changes []*Quota) (map[string]bool, error) {
	var all []admin.Quota
	var err error
	if c.Snapshot != nil {
		all = c.Snapshot.Quotas
	} else if all, err = c.Admin.ListQuotas(ctx); err != nil {
		return nil, err
	}
	changed, low := map[[2]string]bool{}, map[string]bool{}
	for _, q := range changes {
		changed[[2]string{admin.QuotaEntityName(q.Entity), q.Key}] = true
	}
	for _, q := range all {
		for key, value := range q.Quotas {
			stays := !changed[[2]string{admin.QuotaEntityName(q.Entity), key}]
			if stays && value < rateFloors[key] && c.mayBeCaller(principal, q.Entity) {
				low[key] = true
			}
		}
	}
	return low, nil
}

// mayBeCaller reports whether a quota's entity can match the caller, whose principal is "" if unknown.
func (c *Checker) mayBeCaller(principal string, entity []admin.QuotaEntity) bool {
	return !slices.ContainsFunc(entity, func(part admin.QuotaEntity) bool {
		switch {
		case part.Name == nil:
			return false
		case part.Type == "user":
			return principal != "" && principal != "User:"+*part.Name
		case part.Type == "client-id":
			return c.Admin.Kafka.OptValue(kgo.ClientID) != *part.Name
		}
		return false
	})
}

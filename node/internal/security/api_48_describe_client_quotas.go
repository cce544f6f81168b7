package security

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/quota"
)

// How a component of a filter matches.
const (
	matchExact   = 0
	matchDefault = 1
	matchAny     = 2 // that is specified
)

// Kafka's names of the types of entities.
const (
	entityUser     = "user"
	entityClientID = "client-id"
	entityAddress  = "ip"
)

// describeClientQuotas returns the quotas of the entities that match every component of the filter. A strict filter excludes
// entities with further components.
func (s *Service) describeClientQuotas(c *core.Request, q *wire.DescribeClientQuotasRequest) wire.Message {
	a := wire.NewDescribeClientQuotasResponse()
	if a.ErrorCode, a.ErrorMessage = c.AuthorizeCluster(access.DescribeConfigs); a.ErrorCode != wire.ErrNone {
		return a
	}
	filter, code, why := quotaFilterOf(q)
	if code != wire.ErrNone {
		a.ErrorCode, a.ErrorMessage = code, core.NullString(why)
		return a
	}
	a.Entries, a.ErrorMessage = []wire.DescribeClientQuotasResponseEntryData{}, new(string)
	for _, entry := range c.LatestCatalog().Quotas.All {
		if !filter.matches(entry.Entity) {
			continue
		}
		e := wire.DescribeClientQuotasResponseEntryData{}
		for _, part := range partsOf(entry.Entity) {
			e.Entity = append(e.Entity, wire.DescribeClientQuotasResponseEntityData{EntityType: part.kind, EntityName: part.name()})
		}
		for _, v := range entry.Values {
			e.Values = append(e.Values, wire.DescribeClientQuotasResponseValueData{Key: v.Key, Value: v.Rate})
		}
		a.Entries = append(a.Entries, e)
	}
	return a
}

// entityPart is one part of an entity under Kafka's name of its type.
type entityPart struct {
	kind string
	whom quota.Whom
}

// name is nil for the default.
func (p entityPart) name() *string {
	if p.whom.Scope == quota.Default {
		return nil
	}
	return &p.whom.Name
}

// partsOf lists the parts that an entity has.
func partsOf(e quota.Entity) []entityPart {
	var parts []entityPart
	for _, p := range []entityPart{{entityUser, e.User}, {entityClientID, e.ClientID}, {entityAddress, e.Address}} {
		if p.whom.Scope != quota.Any {
			parts = append(parts, p)
		}
	}
	return parts
}

// quotaFilter holds the required components by entity type. A nil value matches any name, but the component must be present.
type quotaFilter struct {
	parts  map[string]*quota.Whom
	strict bool
}

func (f *quotaFilter) matches(e quota.Entity) bool {
	parts, matched := partsOf(e), 0
	for _, p := range parts {
		if want, ok := f.parts[p.kind]; ok && (want == nil || *want == p.whom) {
			matched++
		}
	}
	return matched == len(f.parts) && (!f.strict || matched == len(parts))
}

func quotaFilterOf(q *wire.DescribeClientQuotasRequest) (f quotaFilter, code wire.ErrorCode, why string) {
	f = quotaFilter{parts: make(map[string]*quota.Whom), strict: q.Strict}
	invalid := func(format string, args ...any) (quotaFilter, wire.ErrorCode, string) {
		return f, wire.ErrInvalidRequest, fmt.Sprintf(format, args...)
	}
	for i := range q.Components {
		p := &q.Components[i]
		_, double := f.parts[p.EntityType]
		switch {
		case p.EntityType == "":
			return invalid("Invalid empty entity type.")
		case double:
			return invalid("Entity type %s cannot appear more than once in the filter.", p.EntityType)
		case p.EntityType != entityUser && p.EntityType != entityClientID && p.EntityType != entityAddress:
			return f, wire.ErrUnsupportedVersion, "Unsupported entity type " + p.EntityType
		}
		switch p.MatchType {
		case matchExact:
			if p.Match == nil {
				return invalid("Request specified MATCH_TYPE_EXACT, but set match string to null.")
			}
			whom := quota.Name(*p.Match)
			if address, ok := access.Address(whom.Name); ok && p.EntityType == entityAddress {
				whom.Name = address // canonical form
			}
			f.parts[p.EntityType] = &whom
		case matchDefault:
			if p.Match != nil {
				return invalid("Request specified MATCH_TYPE_DEFAULT, but also specified a match string.")
			}
			f.parts[p.EntityType] = &quota.Whom{Scope: quota.Default}
		case matchAny:
			if p.Match != nil {
				return invalid("Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.")
			}
			f.parts[p.EntityType] = nil
		default:
			return invalid("Unknown match type %d", p.MatchType)
		}
	}
	if _, address := f.parts[entityAddress]; address && len(f.parts) > 1 {
		return invalid("Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component.")
	}
	return f, wire.ErrNone, ""
}

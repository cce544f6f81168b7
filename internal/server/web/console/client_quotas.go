package console

import (
	"net/url"

	"millrace/internal/client/admin"
	"millrace/node"
	"millrace/node/access"
	"millrace/node/quota"
)

// clientDetails is a client with the quotas that apply to it.
type clientDetails struct {
	admin.TopClient
	// SeesQuotas is false if the user's ACLs hide Limits.
	SeesQuotas bool
	Limits     []clientLimit
	mayChange  bool
}

// Remedies returns the link to the form that carries out a piece of advice, if the user may. That is the form of the
// existing quota if the entity has such a limit already.
func (d clientDetails) Remedies(advice admin.QuotaAdvice) []anchor {
	if !d.mayChange || advice.Entity == nil {
		return nil
	}
	entity, label := entityQuery(admin.Quota{Entity: advice.Entity}), "Set a quota for this client"
	if advice.Limit == "connections" {
		label = "Limit the connections of its address"
	}
	for _, l := range d.Limits {
		if l.kind == advice.Limit && l.Entity == admin.QuotaEntityName(advice.Entity) {
			return []anchor{{Label: "Change this quota", URL: l.Edit}}
		}
	}
	to := link("new-quota") + "?" + entity
	if advice.Value != "" {
		to += "&" + url.Values{advice.Limit: {advice.Value}}.Encode()
	}
	return []anchor{{Label: label, URL: to}}
}

// clientLimit is one limit of a quota. Edit is the address of its form, if the user may change it.
type clientLimit struct{ kind, Label, Value, Entity, Edit string }

// detailsOf finds a client's limits as the broker does when it applies them.
func (q *request) detailsOf(c admin.TopClient) clientDetails {
	d := clientDetails{TopClient: c}
	d.SeesQuotas = q.user.Allowed(access.DescribeConfigs, access.Cluster, access.ClusterName)
	d.mayChange = q.mayOnCluster(access.AlterConfigs)
	if !d.SeesQuotas {
		return d
	}
	table := node.Newest(q.server.Broker()).Quotas
	for _, shown := range admin.QuotaKinds {
		kind, _ := quota.KindOf(shown.Key)
		limit, found := quota.Find(table, kind, c.User, c.ClientID)
		if kind == quota.Connections {
			limit, found = quota.FindAddress(table, c.Address)
		}
		if !found {
			continue
		}
		entity := entityOf(limit.Entity)
		row := clientLimit{kind: shown.Name, Label: quotaLabel(shown), Value: shown.Format(limit.Rate)}
		row.Entity = admin.QuotaEntityName(entity)
		if d.mayChange {
			row.Edit = link("quotas", "edit") + "?" + entityQuery(admin.Quota{Entity: entity})
		}
		d.Limits = append(d.Limits, row)
	}
	return d
}

func entityOf(e quota.Entity) (parts []admin.QuotaEntity) {
	for i, whom := range []quota.Whom{e.User, e.ClientID, e.Address} {
		switch whom.Scope {
		case quota.Named:
			parts = append(parts, admin.QuotaEntity{Type: entityTypes[i].name, Name: &whom.Name})
		case quota.Default:
			parts = append(parts, admin.QuotaEntity{Type: entityTypes[i].name})
		}
	}
	return parts
}

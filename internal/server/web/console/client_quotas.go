package console

import (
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
	// NewQuota is the address of the form for a quota of its own, if the user may set one.
	NewQuota string
}

// clientLimit is one limit of a quota. Edit is the address of its form, if the user may change it.
type clientLimit struct{ Label, Value, Entity, Edit string }

// detailsOf finds a client's limits as the broker does when it applies them.
func (q *request) detailsOf(c admin.TopClient) clientDetails {
	d := clientDetails{TopClient: c}
	d.SeesQuotas = q.user.Allowed(access.DescribeConfigs, access.Cluster, access.ClusterName)
	mayChange := q.mayOnCluster(access.AlterConfigs)
	if mayChange && c.Quota.Entity != nil {
		d.NewQuota = link("new-quota") + "?" + entityQuery(admin.Quota{Entity: c.Quota.Entity})
	}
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
		row := clientLimit{Label: quotaLabel(shown), Value: shown.Format(limit.Rate)}
		row.Entity = admin.QuotaEntityName(entity)
		if mayChange {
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

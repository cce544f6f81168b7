package namespaces

import (
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/node/internal/core"
	"millrace/node/quota"
)

// otherClientID stands for the client IDs that no quota names. A request cannot carry one that is this long.
var otherClientID = strings.Repeat("x", 1<<15)

// ownQuotas returns the quotas that apply to a client's user and address. It leaves out those for a client ID of any
// user, which would disclose the client IDs of other teams.
func ownQuotas(c *core.Request) []adminapi.OwnQuota {
	own, table := []adminapi.OwnQuota{}, c.Broker.Store.Catalog().Quotas
	if table.Len() == 0 || c.Principal == nil {
		return own
	}
	user := c.User()
	for kind := range quota.Connections {
		if l, ok := quota.Find(table, kind, user, otherClientID); ok {
			own = append(own, adminapi.OwnQuota{Key: kind.String(), Rate: l.Rate})
		}
	}
	if l, ok := quota.FindAddress(table, c.Principal.Host); ok {
		own = append(own, adminapi.OwnQuota{Key: l.Kind.String(), Rate: l.Rate})
	}
	for entity, entry := range table.All {
		if entity.User != quota.Name(user) || entity.ClientID.Scope != quota.Named {
			continue
		}
		for _, v := range entry.Values {
			own = append(own, adminapi.OwnQuota{Key: v.Key, Rate: v.Rate, ClientID: &entity.ClientID.Name})
		}
	}
	return own
}

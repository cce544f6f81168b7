package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"millrace/internal/api/adminapi"
)

// GroupClients returns the latest metrics that the members of a group have pushed (KIP-714), sorted by client id. A client pushes to
// any one broker, so all are asked.
func (k Client) GroupClients(ctx context.Context, g *Group) []adminapi.TelemetryClient {
	if len(g.Members) == 0 {
		return nil
	}
	q := &adminapi.TelemetryQuery{Group: g.Group}
	for _, m := range g.Members {
		q.ClientIDs = append(q.ClientIDs, m.Client)
	}
	return k.Activity(ctx, adminapi.ActivityQuery{Clients: q}).clientsOf(g.Members)
}

// clientsOf returns the newest push of each client that is a member. It is recognized by its member id or, since that may be
// missing or outdated, by its client id and address.
func (a Activity) clientsOf(members []GroupMember) []adminapi.TelemetryClient {
	newest := map[string]adminapi.TelemetryClient{}
	for _, r := range a {
		for _, c := range r.Clients {
			isMember := slices.ContainsFunc(members, func(m GroupMember) bool {
				return c.Member == m.Member || (c.Client == m.Client && c.Host == m.Host)
			})
			if isMember && c.At >= newest[c.Instance].At {
				newest[c.Instance] = c
			}
		}
	}
	return slices.SortedFunc(maps.Values(newest), func(a, b adminapi.TelemetryClient) int {
		return cmp.Or(cmp.Compare(a.Client, b.Client), cmp.Compare(a.Instance, b.Instance))
	})
}

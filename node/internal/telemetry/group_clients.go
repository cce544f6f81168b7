package telemetry

import (
	"math"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// maxReported limits the series that GroupClients returns.
const maxReported = 10_000

// Short names for the types of package adminapi.
type (
	GroupQuery = adminapi.TelemetryQuery
	Client     = adminapi.TelemetryClient
	Value      = adminapi.TelemetryValue
)

// GroupClients returns the clients that may be members of a group and have pushed to this broker. It needs DESCRIBE on the group,
// on the topic of a series that has one, and on the cluster for clients that do not name their group.
func (s *Service) GroupClients(c *core.Request, q *GroupQuery) []Client {
	if s.used.Load() == 0 || !c.Allowed(core.OnGroup(access.Describe, q.Group)) {
		return nil
	}
	var instances []instance
	s.locked(func(t *table, _ host.Instant) { instances = t.reporting() })
	named := map[string]bool{}
	if c.Allowed(core.OnCluster(access.Describe)) {
		for _, id := range q.ClientIDs {
			named[clip(id)] = true
		}
	}
	ofConsumer := func(s series) bool { return strings.HasPrefix(s.family, standardPrefix+"consumer_") }
	var list []Client
	room := maxReported
	for _, i := range instances {
		r := i.report
		member := r.group == q.Group
		if r.group == "" {
			member = named[i.client] && slices.ContainsFunc(r.series, ofConsumer)
		}
		if member && len(r.series) <= room {
			room -= len(r.series)
			list = append(list, Client{
				Instance: i.id.String(), Client: i.client, Host: i.host, Software: i.software + " " + i.version,
				Member: r.member, At: r.at.UnixMilli(), Metrics: visibleValues(c, r),
			})
		}
	}
	return list
}

func visibleValues(c *core.Request, r *report) []Value {
	values := []Value{}
	for _, s := range r.series {
		v := Value{Name: s.family, Labels: map[string]string{}, Value: s.value}
		for _, l := range s.labels {
			v.Labels[l[0]] = l[1]
		}
		topic, ok := v.Labels["topic"]
		if !math.IsInf(v.Value, 0) && (!ok || c.Allowed(core.OnTopic(access.Describe, topic))) { // deltas can add up to infinity, which JSON lacks
			values = append(values, v)
		}
	}
	return values
}

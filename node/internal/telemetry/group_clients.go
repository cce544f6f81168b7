package telemetry

import (
	"math"
	"slices"
	"strings"

	"millrace/node/access"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// maxReported limits the series that GroupClients returns.
const maxReported = 10_000

// GroupQuery asks for the metrics of a group's members.
type GroupQuery struct {
	Group string `json:"group"`
	// ClientIDs are those of the members. They select consumers that do not name their group in their pushes.
	ClientIDs []string `json:"clientIds,omitempty"`
}

// Client is the latest push of a client instance.
type Client struct {
	Instance string `json:"instance"`
	Client   string `json:"client"`
	Host     string `json:"host"`
	Software string `json:"software"`
	// Member is the member id that the client has reported, if any.
	Member string `json:"member,omitempty"`
	// At is the time of the push in Unix milliseconds.
	At      int64   `json:"at"`
	Metrics []Value `json:"metrics"`
}

// Value is one series, with its name in /metrics.
type Value struct {
	Name   string            `json:"name"`
	Labels map[string]string `json:"labels,omitempty"`
	Value  float64           `json:"value"`
}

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
			list = append(list, Client{i.id.String(), i.client, i.host, i.software + " " + i.version, r.member, r.at.UnixMilli(), visibleValues(c, r)})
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

package activity

import (
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
)

// Short names for the types of package adminapi.
type (
	Query  = adminapi.ActivityRequest
	Report = adminapi.ActivityReport
	Sample = adminapi.ActivitySample
	Load   = adminapi.ActivityLoad
)

const maxUnstable = 20

func (s *Service) report(c *core.Request, q *Query) (*Report, error) {
	r, cluster := &Report{}, c.Allowed(core.OnCluster(access.Describe))
	if q.Load && cluster {
		s.addLoad(c, q, r)
	}
	lag := s.groups.LastLag()
	if q.History || q.Consumers || q.Lag {
		c.Blocked(func() { lag = s.groups.CurrentLag() })
	}
	if q.History {
		s.record(lag)
		h := s.history.Load()
		switch {
		case q.Group != nil:
			r.Samples = s.groupSamples(c, h, lag, *q.Group)
		case cluster:
			r.Faults, r.Spread = h.faults, h.spread()
			for _, sample := range h.samples {
				r.Samples = append(r.Samples, sample.Sample)
			}
		}
	}
	if q.Lag {
		r.Lag = groups.SumLag(lag.Lags, func(l *groups.PartitionLag) bool { return l.Records() != 0 && visible(c, l) })
		r.LagIncomplete = lag.Incomplete()
	}
	if q.Consumers {
		r.Consumers = consumers(c, lag, q.Topics)
	}
	if q.Clients != nil {
		r.Clients = s.telemetry.GroupClients(c, q.Clients)
	}
	return r, nil
}

func visible(c *core.Request, l *groups.PartitionLag) bool {
	return c.Allowed(core.OnGroup(access.Describe, l.Group)) && c.Allowed(core.OnTopic(access.Describe, l.Topic))
}

func (s *Service) addLoad(c *core.Request, q *Query, r *Report) {
	m, asked := s.measure(), map[string]bool{}
	for _, name := range q.Topics {
		asked[name] = true
	}
	r.Total, r.Measured, r.Topics = &Load{}, m.base != nil, map[string]Load{}
	for _, t := range s.broker.Store.Catalog().Topics.All {
		l := m.load(t.ID)
		r.Total.Add(l)
		listed, unstable := asked[t.Name] || (q.AllTopics && l.Bytes > 0), l.Unstable > 0 && len(r.Unstable) < maxUnstable
		if (!listed && !unstable) || !c.Allowed(core.OnTopic(access.Describe, t.Name)) {
			continue
		}
		if listed {
			r.Topics[t.Name] = l
		}
		if unstable {
			r.Unstable = append(r.Unstable, t.Name)
		}
	}
}

func consumers(c *core.Request, lag *groups.LagReport, topics []string) map[string][]groups.GroupLag {
	of := map[string][]groups.PartitionLag{}
	for _, name := range topics {
		of[name] = nil
	}
	for _, l := range lag.Lags {
		if list, asked := of[l.Topic]; asked {
			of[l.Topic] = append(list, l)
		}
	}
	all := map[string][]groups.GroupLag{}
	for _, name := range topics {
		// An empty entry would reveal that the topic exists and is consumed.
		if sums := groups.SumLag(of[name], func(l *groups.PartitionLag) bool { return visible(c, l) }); len(sums) > 0 {
			all[name] = sums
		}
		delete(of, name)
	}
	return all
}

// groupSamples returns the history of one group's lag. That is a sum over its topics, so the principal must see them all.
// Like the broker's total, a sample counts the partitions whose lag is known, and is unknown only if those have none.
func (s *Service) groupSamples(c *core.Request, h *history, lag *groups.LagReport, group string) (samples []Sample) {
	hidden := func(l groups.PartitionLag) bool { return l.Group == group && !visible(c, &l) }
	if !c.Allowed(core.OnGroup(access.Describe, group)) || slices.ContainsFunc(lag.Lags, hidden) {
		return nil
	}
	coordinator := s.groups.PartitionOf(group)
	for _, stored := range h.samples {
		samples = append(samples, stored.ofGroup(group, coordinator))
	}
	return samples
}

// ofGroup returns the lag of one group, which belongs to the given partition of the offsets topic.
func (s *storedSample) ofGroup(group string, coordinator int32) Sample {
	out := Sample{At: s.At, Brokers: s.Brokers, Coordinators: 1}
	if !slices.Contains(s.coordinated, coordinator) {
		return out
	}
	out.Coordinated = 1
	if i := slices.IndexFunc(s.lagging, func(g groups.GroupLag) bool { return g.Group == group }); i >= 0 {
		out.LagRecords, out.LagSeconds = s.lagging[i].Records, s.lagging[i].Seconds
		if s.lagging[i].Incomplete && out.LagRecords == 0 {
			out.LagRecords, out.LagSeconds = -1, -1
		}
	} else if s.omitted {
		out.LagRecords, out.LagSeconds = -1, -1
	}
	return out
}

package v3

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/rest"
	"millrace/node/access"
)

const groupsPath = "consumer-groups"

func (c *call) group(name string) (*admin.Group, error) {
	if err := rest.Require(c.user, access.Describe, access.Group, name); err != nil {
		return nil, err
	}
	g, err := c.admin.DescribeGroup(c.Context(), name)
	if errors.Is(err, kerr.GroupIDNotFound) || (err == nil && (g.State == "Dead" || g.Type == "share" || g.Type == "streams")) {
		return nil, rest.Errorf(404, "Consumer group %s cannot be found.", name)
	}
	return g, err
}

func groups(c *call) (out []object, err error) {
	names := []string{c.PathValue("group")}
	listing := names[0] == ""
	if listing {
		list, err := c.admin.ListGroups(c.Context(), nil, nil)
		if err != nil {
			return nil, err
		}
		names = nil
		for _, g := range list {
			if (g.Protocol == "" || g.Protocol == "consumer") && c.user.Allowed(access.Describe, access.Group, g.Group) {
				names = append(names, g.Group)
			}
		}
	}
	for _, name := range names {
		g, err := c.group(name)
		if err != nil && listing && rest.Explain(err).Status() == 404 {
			continue
		} else if err != nil {
			return nil, err
		}
		out = append(out, c.resource(object{
			"consumer_group_id": name, "is_simple": g.Protocol == "", "partition_assignor": g.Assignor, "type": strings.ToUpper(g.Type),
			"state": strings.ToUpper(strings.Replace(g.State, "Rebalance", "_Rebalance", 1)), "coordinator": c.link("brokers", g.Coordinator),
			"consumers": c.link(groupsPath, name, "consumers"), "lag_summary": c.link(groupsPath, name, "lag-summary"),
		}, groupsPath, name))
	}
	return out, nil
}

// instanceID returns a member's static id, or nil.
func instanceID(g *admin.Group, member string) any {
	if i := slices.IndexFunc(g.Members, func(m admin.GroupMember) bool { return m.Member == member }); i >= 0 && g.Members[i].Instance != "" {
		return g.Members[i].Instance
	}
	return nil
}

func consumers(c *call) (out []object, err error) {
	g, err := c.group(c.PathValue("group"))
	if err != nil {
		return nil, err
	}
	for _, m := range g.Members {
		if !c.excludes("consumer", m.Member) {
			out = append(out, c.resource(object{
				"consumer_group_id": g.Group, "consumer_id": m.Member, "instance_id": instanceID(g, m.Member), "client_id": m.Client,
				"assignments": c.link(groupsPath, g.Group, "consumers", m.Member, "assignments"),
			}, groupsPath, g.Group, "consumers", m.Member))
		}
	}
	return out, nil
}

func assignments(c *call) (out []object, err error) {
	g, err := c.group(c.PathValue("group"))
	if err != nil {
		return nil, err
	}
	member := c.PathValue("consumer")
	if !slices.ContainsFunc(g.Members, func(m admin.GroupMember) bool { return m.Member == member }) {
		return nil, rest.Errorf(404, "Consumer %s cannot be found.", member)
	}
	for _, p := range g.Partitions {
		if p.Member == member && !c.excludes("topic", p.Topic) && !c.excludes("partition", p.Partition) {
			out = append(out, c.resource(object{
				"consumer_group_id": g.Group, "consumer_id": member, "topic_name": p.Topic, "partition_id": p.Partition,
				"partition": c.link("topics", p.Topic, "partitions", p.Partition), "lag": c.link(groupsPath, g.Group, "lags", p.Topic, "partitions", p.Partition),
			}, groupsPath, g.Group, "consumers", member, "assignments", p.Topic, "partitions", p.Partition))
		}
	}
	return out, nil
}

func lags(c *call) (out []object, err error) {
	g, err := c.group(c.PathValue("group"))
	if err != nil {
		return nil, err
	}
	for _, p := range g.Partitions {
		if p.Lag >= 0 && !c.excludes("topic", p.Topic) && !c.excludes("partition", p.Partition) {
			out = append(out, c.resource(object{
				"consumer_group_id": g.Group, "topic_name": p.Topic, "partition_id": p.Partition, "current_offset": p.Committed, "log_end_offset": p.End,
				"lag": p.Lag, "consumer_id": p.Member, "instance_id": instanceID(g, p.Member), "client_id": p.Client,
			}, groupsPath, g.Group, "lags", p.Topic, "partitions", p.Partition))
		}
	}
	return out, nil
}

func lagSummary(c *call) (any, error) {
	g, err := c.group(c.PathValue("group"))
	if err != nil {
		return nil, err
	}
	known := slices.DeleteFunc(g.Partitions, func(p admin.GroupPartition) bool { return p.Lag < 0 })
	if len(known) == 0 {
		return nil, rest.Errorf(404, "Consumer group %s has no committed offsets.", g.Group)
	}
	p := slices.MaxFunc(known, func(a, b admin.GroupPartition) int { return cmp.Compare(a.Lag, b.Lag) })
	return c.resource(object{
		"kind": "KafkaConsumerGroupLagSummary", "consumer_group_id": g.Group, "total_lag": g.Lag, "total_lag_incomplete": g.LagIncomplete,
		"max_lag": p.Lag, "max_lag_consumer_id": p.Member,
		"max_lag_instance_id": instanceID(g, p.Member), "max_lag_client_id": p.Client, "max_lag_topic_name": p.Topic, "max_lag_partition_id": p.Partition,
		"max_lag_consumer": c.link(groupsPath, g.Group, "consumers", p.Member), "max_lag_partition": c.link("topics", p.Topic, "partitions", p.Partition),
	}, groupsPath, g.Group, "lag-summary"), nil
}

package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/human"
	"millrace/node/config"
)

// reorderTimeout limits ReorderWarnings, so that an unavailable coordinator leaves time for the change itself.
const reorderTimeout = 5 * time.Second

// ReorderWarnings returns, by topic, why adding partitions can break the order of share groups: a key's new records may
// go to another partition, and pass its unfinished ones. What cannot be checked is a warning too. Groups that the
// principal may not describe are not found.
func (k Client) ReorderWarnings(ctx context.Context, topics []string) map[string][]string {
	ctx, cancel := context.WithTimeout(ctx, reorderTimeout)
	defer cancel()
	warnings := map[string][]string{}
	groups, err := k.ShareGroups(ctx)
	if err != nil {
		for _, topic := range topics {
			warnings[topic] = []string{fmt.Sprintf(
				"whether an ordered share group has unfinished records in topic %s is unknown: %s",
				topic, human.OneLine(err.Error()))}
		}
	}
	if len(groups) == 0 {
		return warnings
	}
	var names []string
	for _, g := range groups {
		names = append(names, g.Group)
	}
	described, _ := k.Admin.DescribeShareGroupOffsets(ctx, names...) // the backlog of a missing group is unknown
	for _, group := range names {
		d, found := described[group]
		for _, topic := range topics {
			lag := sumShareLag(d.Offsets[topic])
			unknown := !found || d.Err != nil || lag.known < len(d.Offsets[topic])
			if lag.records == 0 && !unknown {
				continue
			}
			if warning := k.reorderWarning(ctx, group, topic, lag.records); warning != "" {
				warnings[topic] = append(warnings[topic], warning)
			}
		}
	}
	return warnings
}

// reorderWarning describes the backlog of a group, which is unknown if 0. It returns "" if the group keeps no order.
func (k Client) reorderWarning(ctx context.Context, group, topic string, backlog int64) string {
	name := human.OneLine(group)
	subject := "ordered share group " + name
	switch ordered, err := k.keepsOrder(ctx, group); {
	case err != nil:
		subject = "share group " + name + ", whose config cannot be read and which may be ordered,"
	case !ordered:
		return ""
	}
	has := "may have unfinished records"
	if backlog > 0 {
		has = "has " + human.Count(int(backlog), "unfinished record")
	}
	return fmt.Sprintf("%s %s in topic %s, which new records of their keys can pass once partitions are added; "+
		"to keep the order, pause the producers until the group's lag is 0", subject, has, topic)
}

func (k Client) keepsOrder(ctx context.Context, group string) (bool, error) {
	kind, err := ConfigKindNamed("group")
	if err != nil {
		return false, err
	}
	configs, err := k.DescribeConfigs(ctx, ConfigResource{kind, group}, nil)
	return slices.ContainsFunc(configs, func(c Config) bool {
		return c.Name == config.ShareOrder && c.Value != nil && *c.Value == "key"
	}), err
}

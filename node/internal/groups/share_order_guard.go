package groups

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/human"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
)

// orderTimeout limits each step of an OrderGuard, so that its refusal arrives before the client gives up.
const orderTimeout = 2 * time.Second

// OrderGuard refuses new partitions while an ordered share group has unfinished records in the topic: a key's new
// records could go to another partition, and overtake them. It serves one request.
type OrderGuard struct {
	service *Service
	request *core.Request
	// groups is valid once listed is set.
	groups []orderedGroup
	listed bool
}

// orderedGroup is a share group that keeps the order of each key.
type orderedGroup struct {
	id string
	// topics has an error if the group's coordinator has not listed them.
	topics topicsResult
}

// NewOrderGuard returns the guard for a request. It does no work until a topic is checked.
func (s *Service) NewOrderGuard(c *core.Request) *OrderGuard {
	return &OrderGuard{service: s, request: c}
}

// Check returns the refusal of new partitions in a topic, if there is one. An unknown backlog is a retriable error.
func (g *OrderGuard) Check(image *catalog.Image, topic string) catalog.Result {
	t, exists := image.Topic(topic)
	if !exists || g.service.broker.TopicConfig(image, t).Reordering {
		return catalog.Result{}
	}
	if !g.listed {
		g.groups, g.listed = g.listGroups(image), true
	}
	for _, group := range g.groups {
		if group.topics.Error == wire.ErrNone && !slices.Contains(group.topics.Topics, t.ID) {
			continue
		}
		switch records, known := g.backlog(group.id, t); {
		case records > 0:
			return catalog.Result{Error: wire.ErrPolicyViolation, Message: g.refusal(group.id, topic, records)}
		case !known:
			return catalog.Result{Error: wire.ErrRequestTimedOut, Message: g.refusal(group.id, topic, 0)}
		}
	}
	return catalog.Result{}
}

// listGroups returns the ordered groups with their topics, so that only the leaders of those topics are asked.
func (g *OrderGuard) listGroups(image *catalog.Image) (groups []orderedGroup) {
	b := g.service.broker
	for _, r := range image.Resources.All {
		if r.Type == catalog.ResourceGroup && b.Layers(image).Group(r.Configs).String(config.ShareOrder) == "key" {
			groups = append(groups, orderedGroup{r.Name, topicsResult{Error: wire.ErrCoordinatorNotAvailable}})
		}
	}
	if len(groups) == 0 {
		return groups
	}
	defer g.request.EndWait(g.request.BeginWait())
	deadline := b.Host.Clock.Now().Add(orderTimeout)
	for i := 0; i < len(groups) && b.Host.Clock.Now() < deadline; i++ {
		groups[i].topics = g.service.findTopics(groups[i].id, deadline)
	}
	return groups
}

// backlog counts the unfinished records of a group in a topic. known is false if a leader has not responded.
func (g *OrderGuard) backlog(group string, t *catalog.Topic) (records int64, known bool) {
	defer g.request.EndWait(g.request.BeginWait())
	s, clock := g.service, g.service.broker.Host.Clock
	keys := make([]share.Key, len(t.Partitions))
	for i := range keys {
		keys[i] = share.Key{Group: group, Topic: t.ID, Partition: int32(i)}
	}
	known = true
	for _, p := range s.leaders.Positions(keys, clock.Now().Add(orderTimeout)) {
		records += max(p.Lag, 0)
		known = known && p.Error == wire.ErrNone
	}
	return records, known
}

// refusal returns the message for a group's backlog, which is unknown if it is 0.
func (g *OrderGuard) refusal(group, topic string, records int64) string {
	subject := "an ordered share group that you may not describe"
	if g.request.Allowed(core.OnGroup(access.Describe, group), core.OnCluster(access.Describe)) {
		subject = "ordered share group " + human.Printable(group)
	}
	has, remedy := "has "+human.Count(int(records), "unfinished record"), "pause the producers until its lag is 0"
	if records == 0 {
		has, remedy = "may have unfinished records", "retry when every partition has a leader"
	}
	consent := "topic " + topic + " --set " + config.ShareReordering + "=true"
	return fmt.Sprintf("%s %s, which new records of their keys could overtake in new partitions; "+
		"%s, or accept that with `millrace config alter %s`", subject, has, remedy, consent)
}

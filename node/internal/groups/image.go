package groups

import (
	"strconv"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// groupCluster adapts a catalog image to the coordinator's view of the cluster.
type groupCluster struct{ image *catalog.Image }

func (c *groupCluster) Version() int64 { return int64(c.image.Index) }

func (c *groupCluster) Topic(name string) (group.Topic, bool) {
	t, ok := c.image.Topic(name)
	return groupTopic(t), ok
}

func (c *groupCluster) TopicByID(id [16]byte) (group.Topic, bool) {
	t, ok := c.image.TopicByID(id)
	return groupTopic(t), ok
}

func (c *groupCluster) Restorable(name string, id [16]byte) bool {
	d, ok := c.image.Deleted.Get(id)
	return ok && d.Topic.Name == name
}

func (c *groupCluster) Mirrored(topic [16]byte) (number uint64, since int64) {
	x := c.image.ImportOf(topic)
	if x.Active && x.Kind == catalog.Mirrored {
		number = x.Number
	}
	return number, x.Owner.Since
}

func (c *groupCluster) RestoredMillis() (millis int64) {
	c.image.Document(core.RestoreTimeDocument, &millis)
	return millis
}

// IsReplayPosition does not depend on the queue's config, so that the offsets outlast a short change of it.
func (c *groupCluster) IsReplayPosition(groupID, topic string) bool {
	if _, named := adminapi.ReplayedGroup(groupID); !named {
		return false
	}
	enabled, _ := c.image.Configs(catalog.ResourceTopic, topic).Get(config.AcceptsDeadLetters)
	return enabled == "true"
}

func (c *groupCluster) TopicNames(prefix string, f func(string) bool) {
	c.image.Topics.From(ordered.String(prefix), func(name ordered.String, _ *catalog.Topic) bool {
		return strings.HasPrefix(string(name), prefix) && f(string(name))
	})
}

func (c *groupCluster) GroupConfig(groupID, name string) (int64, bool) {
	value, ok := c.image.Configs(catalog.ResourceGroup, groupID).Get(name)
	if !ok {
		return 0, false
	}
	ms, err := strconv.ParseInt(value, 10, 64)
	return ms, err == nil
}

func groupTopic(t *catalog.Topic) group.Topic {
	if t == nil {
		return group.Topic{}
	}
	return group.Topic{ID: t.ID, Name: t.Name, Partitions: int32(len(t.Partitions))}
}

// createdTopics reports whether any topic was created or recreated between two images.
func createdTopics(before, after *catalog.Image) bool {
	created := false
	ordered.Diff(before.Topics, after.Topics, func(_ ordered.String, was, is **catalog.Topic) {
		if is != nil && (was == nil || (*was).ID != (*is).ID) {
			created = true
		}
	})
	return created
}

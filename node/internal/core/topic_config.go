package core

import (
	"encoding/binary"
	"slices"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/config"
)

// topicConfigCache has an entry for each topic with overrides, by a part of its ID, and one for all other topics. Any
// task may replace it. Entries are checked on use, so a lost update or a shared key only costs a computation.
type topicConfigCache = ordered.Map[ordered.Int, *cachedTopicConfig]

// cachedTopicConfig is a config with its inputs. Resources compare by pointer: images share what did not change.
type cachedTopicConfig struct {
	overrides       catalog.Configs
	broker, cluster *catalog.Resource
	config          config.Topic
}

// spareTopicConfigs keeps a cluster with few topics from emptying its cache often.
const spareTopicConfigs = 64

// TopicConfig returns the effective config of a topic. It is cached, so callers need no cache of their own.
func (s *Settings) TopicConfig(image *catalog.Image, t *catalog.Topic) config.Topic {
	if s.topicConfigs == nil {
		return s.Layers(image).Topic(t.Configs)
	}
	var key ordered.Int
	if len(t.Configs) > 0 {
		key = ordered.Int(binary.LittleEndian.Uint64(t.ID[:]))
	}
	broker, _ := image.Resources.Get(s.BrokerResource)
	cluster, _ := image.Resources.Get(s.ClusterResource)
	cache := *s.topicConfigs.Load()
	if c, ok := cache.Get(key); ok && c.broker == broker && c.cluster == cluster && slices.Equal(c.overrides, t.Configs) {
		return c.config
	}
	if cache.Len() >= 2*image.Topics.Len()+spareTopicConfigs { // most entries are of deleted topics
		cache = topicConfigCache{}
	}
	c := &cachedTopicConfig{t.Configs, broker, cluster, s.Layers(image).Topic(t.Configs)}
	s.topicConfigs.Store(new(cache.Set(key, c)))
	return c.config
}

package records

import (
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
)

// clientState is what this feature keeps for each connection.
type clientState struct {
	// configs and rejected belong to the read task.
	configs  map[catalog.ID]cachedConfig
	rejected rejectedBatches
	// session is the fetch session that was used last. It belongs to the write task.
	session *sessionSlot
}

// cachedConfig is right as long as what it was computed from is the same: images share what did not change.
type cachedConfig struct {
	topic           *catalog.Topic
	broker, cluster *catalog.Resource
	config          config.Topic
	writes          cachedDecision
}

// cachedDecision is whether somebody may do something, as long as the same person asks and no access entry has changed.
type cachedDecision struct {
	principal *access.Who
	access    uint64 // of the image by which it was decided
	allowed   bool
}

// valid says that the judgement holds.
func (j *cachedDecision) valid(image *catalog.Image, who *access.Who) bool {
	return j.principal == who && j.access == image.Access
}

// cachedTopics is how many topics' configurations a connection keeps.
const cachedTopics = 32

// TopicConfig is what is in force for a topic, computed anew only after a change. For the read task.
func (k *clientState) topicConfig(s *core.Settings, image *catalog.Image, t *catalog.Topic) config.Topic {
	broker, _ := image.Resources.Get(s.BrokerResource)
	cluster, _ := image.Resources.Get(s.ClusterResource)
	if have, ok := k.configs[t.ID]; ok && have.topic == t && have.broker == broker && have.cluster == cluster {
		return have.config
	}
	if k.configs == nil || len(k.configs) >= cachedTopics {
		k.configs = make(map[catalog.ID]cachedConfig)
	}
	c := s.TopicConfig(image, t)
	k.configs[t.ID] = cachedConfig{topic: t, broker: broker, cluster: cluster, config: c}
	return c
}

// mayWrite says whether the client of a call may write to a topic whose configuration is in the cache. For the read task.
func (k *clientState) mayWrite(c *core.Request, image *catalog.Image, t *catalog.Topic) bool {
	if c.Unrestricted() {
		return true
	}
	have := k.configs[t.ID]
	if !have.writes.valid(image, c.Principal) {
		have.writes = cachedDecision{c.Principal, image.Access, c.AllowedIn(image, []core.Permission{core.OnTopic(access.Write, t.Name)})}
		k.configs[t.ID] = have
	}
	return have.writes.allowed
}

// leaveSession says that the connection does not go on with its fetch session. Another one may.
func (k *clientState) leaveSession(sessions *sessionSlots) {
	if k.session != nil {
		sessions.leave(k.session)
		k.session = nil
	}
}

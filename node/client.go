package node

import (
	"millrace/net/server"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
)

// client is what the node keeps of a connection.
type client struct {
	// Of the read task: who the client is, and the configuration in force for topics that were produced to.
	who        *access.Who
	login      *admission // nil where nobody logs in
	configs    map[catalog.ID]cachedConfig
	turnedAway turnedAway

	// Of the write task, which runs the handlers.
	softwareName, softwareVersion string
	session                       *sessionSlot // that was used last
	throttledFetches              int          // in a row, for the fetch quota
	stranded                      stranded
	scratch                       [256]byte // short answers are put together here
}

// cachedConfig is right as long as what it was computed from is the same: images share what did not change.
type cachedConfig struct {
	topic           *catalog.Topic
	broker, cluster *catalog.Resource
	config          config.Topic
	writes          judged
}

// judged is whether somebody may do something, as long as the same person asks and no access entry has changed.
type judged struct {
	who     *access.Who
	access  uint64 // of the image by which it was decided
	allowed bool
}

// still says that the judgement holds.
func (j *judged) still(image *catalog.Image, who *access.Who) bool {
	return j.who == who && j.access == image.Access
}

// cachedTopics is how many topics' configurations a connection keeps.
const cachedTopics = 32

func clientOf(c *server.Connection) *client {
	if c.State == nil {
		c.State = &client{who: access.Unknown(c.RemoteAddr)}
	}
	return c.State.(*client)
}

// topicConfig is what is in force for a topic, computed anew only after a change. For the read task.
func (k *client) topicConfig(s *settings, image *catalog.Image, t *catalog.Topic) config.Topic {
	broker, _ := image.Resources.Get(s.brokerResource)
	cluster, _ := image.Resources.Get(s.clusterResource)
	if have, ok := k.configs[t.ID]; ok && have.topic == t && have.broker == broker && have.cluster == cluster {
		return have.config
	}
	if k.configs == nil || len(k.configs) >= cachedTopics {
		k.configs = make(map[catalog.ID]cachedConfig)
	}
	c := s.topicConfig(image, t)
	k.configs[t.ID] = cachedConfig{topic: t, broker: broker, cluster: cluster, config: c}
	return c
}

// mayWrite says whether the client of a call may write to a topic whose configuration is in the cache. For the read task.
func (k *client) mayWrite(c *call, image *catalog.Image, t *catalog.Topic) bool {
	if c.free() {
		return true
	}
	have := k.configs[t.ID]
	if !have.writes.still(image, c.who) {
		have.writes = judged{c.who, image.Access, c.has(image, []need{onTopic(access.Write, t.Name)})}
		k.configs[t.ID] = have
	}
	return have.writes.allowed
}

// leaveSession says that the connection does not go on with its fetch session. Another one may.
func (k *client) leaveSession(b *Broker) {
	if k.session != nil {
		b.sessions.leave(k.session)
		k.session = nil
	}
}

package records

import (
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/registry"
)

// clientState is what this feature keeps for each connection.
type clientState struct {
	// configs and rejected belong to the read task.
	configs  map[catalog.ID]cachedConfig
	rejected rejectedBatches
	// session is the fetch session that was used last. It belongs to the write task.
	session *sessionSlot
}

// cachedConfig is valid while its inputs are the same pointers: images share what did not change.
type cachedConfig struct {
	topic           *catalog.Topic
	broker, cluster *catalog.Resource
	config          config.Topic
	writes          cachedDecision
	schemas         *registry.Validator // created by the first batch that needs it
}

// cachedDecision is an authorization decision. It is valid while the principal and the ACLs are unchanged.
type cachedDecision struct {
	principal *access.Who
	access    uint64 // Image.Access at the time of the decision
	allowed   bool
}

// valid reports whether the decision still applies.
func (j *cachedDecision) valid(image *catalog.Image, who *access.Who) bool {
	return j.principal == who && j.access == image.Access
}

// cachedTopics is how many topics' configurations a connection keeps.
const cachedTopics = 32

// topicConfig returns the effective config of a topic, and recomputes it only after a change. It runs in the read task.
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

// schemaValidator returns the validator of a topic whose config c is cached, or nil if its records are not validated. It runs in
// the read task.
func (k *clientState) schemaValidator(r *registry.Service, t *catalog.Topic, c *config.Topic) *registry.Validator {
	if c.KeySchema.Check == config.CheckNone && c.ValueSchema.Check == config.CheckNone {
		return nil
	}
	have := k.configs[t.ID]
	if have.schemas == nil {
		have.schemas = r.NewValidator(t.Name, &have.config)
		k.configs[t.ID] = have
	}
	return have.schemas
}

// mayWrite reports whether the client may write to a topic whose config is cached. It runs in the read task.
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

// leaveSession detaches the connection from its fetch session. Another connection may continue it.
func (k *clientState) leaveSession(sessions *sessionSlots) {
	if k.session != nil {
		sessions.leave(k.session)
		k.session = nil
	}
}

package records

import (
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/schemalog"
	"millrace/node/shard"
	"millrace/partition"
)

// clientState is what this feature keeps for each connection.
type clientState struct {
	// topics belongs to the read task.
	topics   map[catalog.ID]*topicState
	producer producerState
	// route is set at most once, by the read task.
	route *routeState
	// session is the fetch session that was used last. It belongs to the write task.
	session *sessionSlot
	// unknownEpochs belongs to the write task, and is nil until it is needed.
	unknownEpochs map[partition.ID]unknownEpoch
	// overdueReads has, by shard, the last ReadIndex that a fetch timed out on. It belongs to the write task.
	overdueReads map[uint64]*shard.Pending
}

// topicState is what a connection keeps for a topic that it produces to.
type topicState struct {
	topic  *catalog.Topic
	writes cachedDecision
	// schemas is created by the first batch that needs it, for the settings keySchema and valueSchema.
	schemas                *schemalog.Validator
	keySchema, valueSchema config.SchemaValidation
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

// maxTopicStates limits clientState.topics.
const maxTopicStates = 32

// stateOf returns the connection's state for a topic, which starts anew when the topic changes. It runs in the read task.
func (k *clientState) stateOf(t *catalog.Topic) *topicState {
	if have := k.topics[t.ID]; have != nil && have.topic == t {
		return have
	}
	if k.topics == nil || len(k.topics) >= maxTopicStates {
		k.topics = make(map[catalog.ID]*topicState)
	}
	k.topics[t.ID] = &topicState{topic: t}
	return k.topics[t.ID]
}

// schemaValidator returns the validator of a topic, or nil if its records are not validated. It runs in the read task.
func (k *clientState) schemaValidator(r *schemalog.Service, t *catalog.Topic, c *config.Topic) *schemalog.Validator {
	if c.KeySchema.Check == config.CheckNone && c.ValueSchema.Check == config.CheckNone {
		return nil
	}
	have := k.stateOf(t)
	if have.schemas == nil || have.keySchema != c.KeySchema || have.valueSchema != c.ValueSchema {
		have.schemas = r.NewValidator(t.Name, c)
		have.keySchema, have.valueSchema = c.KeySchema, c.ValueSchema
	}
	return have.schemas
}

// mayWrite reports whether the client may write to a topic. It runs in the read task.
func (k *clientState) mayWrite(c *core.Request, image *catalog.Image, t *catalog.Topic) bool {
	if c.Unrestricted() {
		return true
	}
	have := k.stateOf(t)
	if !have.writes.valid(image, c.Principal) {
		have.writes = cachedDecision{c.Principal, image.Access, c.AllowedIn(image, []core.Permission{core.OnTopic(access.Write, t.Name)})}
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

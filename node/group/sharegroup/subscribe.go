package sharegroup

import (
	"millrace/net/wire"
	"millrace/node/group/kind"
)

// Subscribe lets leaders open the queues of a topic before a member has joined. It creates the group if necessary.
// There is no reply body.
//
// An existing subscription keeps its epoch, so queues that are open do not change, and the group may have members.
type Subscribe struct {
	request
	Topic kind.Topic
	// Earliest starts the other queues at the first record, whatever share.auto.offset.reset says.
	Earliest bool
}

// Evaluate implements kind.Request.
func (r *Subscribe) Evaluate(env *kind.Env, of kind.Group) (out kind.Outcome) {
	g := of.(*group)
	switch {
	case kind.Blank(&g.id):
		return kind.Refuse(wire.ErrInvalidGroupId, "The group id is invalid.")
	case !env.Exists && env.Rival != kind.NoRival:
		return kind.NotFound(env, Name)
	case !env.Exists:
		out.Put(kind.GroupKey(keyGroup, g.id), &wire.ShareGroupMetadataValue{Epoch: g.Epoch})
	}
	t := g.subscribed(env, r.Topic)
	if r.Earliest {
		t.initial = 0
	}
	g.putTopics(&out, map[wire.UUID]*topicState{r.Topic.ID: t})
	return out
}

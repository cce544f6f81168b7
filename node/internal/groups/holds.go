package groups

import (
	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// Entry is a request by which a group would begin to run in this cluster: a join, or a commit.
type Entry struct {
	Group string
	// Kind is that of adminapi.GroupKind, and empty for a commit.
	Kind string
	// Topics are those that it reads. AnyTopic is set if the request does not name all of them.
	Topics   []string
	AnyTopic bool
}

// Holder keeps groups from running here while they run at the source of a rolling mirror.
type Holder interface {
	// HoldsGroups reports whether any group may be held.
	HoldsGroups() bool
	// Admit returns NONE if an authorized request may reach the coordinator. It may wait for a few seconds.
	Admit(c *core.Request, e Entry) (code wire.ErrorCode, message string)
}

// SetHolder must precede the start.
func (s *Service) SetHolder(h Holder) { s.holder = h }

// admitRequest applies the holds to an authorized JoinGroup or commit.
func (s *Service) admitRequest(c *core.Request, r group.Request) (code wire.ErrorCode) {
	switch r := r.(type) {
	case *group.JoinRequest:
		if s.holder.HoldsGroups() {
			code, _ = s.holder.Admit(c, entryOfJoin(r))
		}
	case *group.OffsetCommitRequest:
		if s.holder.HoldsGroups() {
			code, _ = s.holder.Admit(c, entryOfCommit(r))
		}
	}
	return code
}

func entryOfCommit(r *group.OffsetCommitRequest) Entry {
	e := Entry{Group: r.GroupID}
	for _, t := range r.Topics {
		e.Topics = append(e.Topics, t.Topic)
	}
	return e
}

func entryOfJoin(r *group.JoinRequest) Entry {
	e := Entry{Group: r.GroupID}
	for _, p := range r.Protocols {
		topics, known := SubscribedTopics(r.ProtocolType, p.Metadata)
		e.Kind = adminapi.GroupKind(r.ProtocolType, p.Name)
		e.Topics = append(e.Topics, topics...)
		e.AnyTopic = e.AnyTopic || !known
	}
	return e
}

// SubscribedTopics returns the topics in the metadata of a classic member, if it is a consumer.
func SubscribedTopics(protocolType string, metadata []byte) (topics []string, known bool) {
	if protocolType != adminapi.GroupConsumer {
		return nil, false
	}
	subscription, err := decodeSubscription(metadata)
	return subscription.Topics, err == nil
}

func decodeSubscription(metadata []byte) (wire.ConsumerProtocolSubscription, error) {
	var subscription wire.ConsumerProtocolSubscription
	r := wire.NewReader(metadata)
	r.Int16() // every version begins like version 0
	subscription.Decode(r, 0)
	return subscription, r.Err()
}

// admitHeartbeat applies the holds to an authorized heartbeat. Only one that joins or changes its subscription names
// topics, and one with a negative epoch leaves.
func (s *Service) admitHeartbeat(c *core.Request, epoch int32, e Entry) (wire.ErrorCode, string) {
	subscribes := len(e.Topics) > 0 || e.AnyTopic
	if epoch < 0 || !subscribes {
		return wire.ErrNone, ""
	}
	return s.holder.Admit(c, e)
}

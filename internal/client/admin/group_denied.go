package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// findVisibleGroup is findGroup for a caller that can do without the members. As in Kafka, a consumer, share or streams
// group is not described to a user who lacks DESCRIBE on one of its topics, but its explanation has the type and state.
func (k Client) findVisibleGroup(ctx context.Context, name string) (*Group, error) {
	g, err := k.findGroup(ctx, name)
	if !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return g, err
	}
	coordinator, lookupErr := k.coordinator(ctx, name)
	if lookupErr != nil {
		return nil, lookupErr
	}
	g, _ = k.describeClassic(ctx, name, coordinator) // it fails, since the group has another type
	if g.Explanation == nil {
		return nil, err
	}
	g.Type, g.State, g.Protocol, g.MembersHidden = g.Explanation.Type, g.Explanation.State, g.Explanation.Type, true
	return g, nil
}

// Omissions says what the description lacks because of the user's ACLs, or is empty.
func (g *Group) Omissions() string {
	switch {
	case g.MembersHidden:
		return "the group uses a topic that you may not describe, so that topic and the members are left out"
	case g.TopicsHidden:
		return "the group uses topics that you may not describe, which are left out"
	case len(g.DeniedTopics) > 0:
		return "offsets are left out for topics that you may not describe: " + strings.Join(g.DeniedTopics, ", ")
	}
	return ""
}

// deniedTopics returns those of topics on which the user may not perform an operation.
func (k Client) deniedTopics(ctx context.Context, topics []string, operation kmsg.ACLOperation) ([]string, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.AllowAutoTopicCreation, q.IncludeTopicAuthorizedOperations = false, true
	for _, name := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	a, err := q.RequestWith(ctx, k.Kafka)
	if err != nil {
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	}
	denied := map[string]bool{}
	for _, t := range a.Topics {
		hidden := t.ErrorCode == kerr.TopicAuthorizationFailed.Code
		lacking := t.AuthorizedOperations > 0 && t.AuthorizedOperations&(1<<operation) == 0
		if t.Topic != nil && (hidden || lacking) {
			denied[*t.Topic] = true
		}
	}
	return sortedKeys(denied), nil
}

// nameDenied adds the topic to an authorization error, which the client library returns without it. In a commit, the
// library also reports a denied topic as unknown. Other errors are unchanged.
func (k Client) nameDenied(ctx context.Context, err error, topics []string, operation kmsg.ACLOperation) error {
	mayBeDenial := errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.UnknownTopicOrPartition)
	if !mayBeDenial || len(topics) == 0 {
		return err
	}
	denied, _ := k.deniedTopics(ctx, topics, operation) // the error is of use without a name
	if len(denied) == 0 {
		return err
	}
	return TopicError{Topic: denied[0], Err: kerr.TopicAuthorizationFailed}
}

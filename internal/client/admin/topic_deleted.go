package admin

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// askDeleted sends a request about deleted topics, in the tagged field of DeleteTopics.
func (k Client) askDeleted(ctx context.Context, to kmsg.Requestor, asked adminapi.DeletedTopicsRequest) (*adminapi.DeletedTopicsResult, error) {
	question, err := json.Marshal(asked)
	if err != nil {
		return nil, err
	}
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.TimeoutMillis = int32(max(k.timeout-replyMargin, replyMargin).Milliseconds())
	q.UnknownTags.Set(adminapi.TellTag, append(binary.AppendUvarint(nil, uint64(len(question)+1)), question...)) // compact bytes
	a, err := q.RequestWith(ctx, to)
	if err != nil {
		return nil, fmt.Errorf("requesting deleted topics: %w", err)
	}
	result := new(adminapi.DeletedTopicsResult)
	if !taggedJSON(&a.UnknownTags, result) {
		return nil, &Error{Kind: Rejected, Message: "the broker does not keep deleted topics", Hint: "it is not Millrace"}
	}
	return result, nil
}

// DeletedTopics returns the topics that can be restored. Their sizes are the sum over the brokers that respond.
func (k Client) DeletedTopics(ctx context.Context) ([]adminapi.DeletedTopic, error) {
	list := adminapi.DeletedTopicsRequest{Action: adminapi.ListDeleted}
	result, err := k.askDeleted(ctx, k.Kafka, list)
	if err != nil {
		return nil, err
	}
	if len(result.Topics) == 0 {
		return []adminapi.DeletedTopic{}, nil
	}
	brokers, err := k.brokerIDs(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing brokers: %w", err)
	}
	bytes := map[string]int64{}
	replies := askEach(ctx, brokers, func(ctx context.Context, id int32) (*adminapi.DeletedTopicsResult, error) {
		return k.askDeleted(ctx, k.Kafka.Broker(int(id)), list)
	})
	for _, local := range replies {
		if local.err != nil {
			continue
		}
		for _, t := range local.value.Topics {
			bytes[t.ID] += t.Bytes
		}
	}
	for i := range result.Topics {
		result.Topics[i].Bytes = bytes[result.Topics[i].ID]
	}
	return result.Topics, nil
}

// FindDeleted returns the deleted topics of a name, oldest first, or only the one with the ID if that is not empty.
func (k Client) FindDeleted(ctx context.Context, name, id string) ([]adminapi.DeletedTopic, error) {
	result, err := k.askDeleted(ctx, k.Kafka, adminapi.DeletedTopicsRequest{Action: adminapi.ListDeleted})
	if err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(result.Topics, func(t adminapi.DeletedTopic) bool { return t.Name != name || (id != "" && t.ID != id) })
	if len(found) > 0 {
		return found, nil
	}
	missing := &Error{Kind: NotFound, Message: "there is no deleted topic " + human.Printable(name),
		Hint: "see `millrace topic list-deleted`; a topic is kept only for the undelete window that was set when it was deleted (docs/deleting-topics.md)"}
	if id != "" {
		missing.Message += " with ID " + human.Printable(id)
	}
	return nil, missing
}

// UndeleteTopic restores a deleted topic under a name.
func (k Client) UndeleteTopic(ctx context.Context, t adminapi.DeletedTopic, name string) error {
	return k.changeDeleted(ctx, name, adminapi.DeletedTopicsRequest{Action: adminapi.UndeleteDeleted, ID: t.ID, Name: name})
}

// PurgeTopic removes a deleted topic for good.
func (k Client) PurgeTopic(ctx context.Context, t adminapi.DeletedTopic) error {
	return k.changeDeleted(ctx, t.Name, adminapi.DeletedTopicsRequest{Action: adminapi.PurgeDeleted, ID: t.ID})
}

func (k Client) changeDeleted(ctx context.Context, name string, asked adminapi.DeletedTopicsRequest) error {
	result, err := k.askDeleted(ctx, k.Kafka, asked)
	if err != nil {
		return err
	}
	switch err := kerr.ErrorForCode(result.Code); {
	case err == nil:
		return nil
	case errors.Is(err, kerr.UnknownTopicID):
		return &Error{Kind: NotFound, Code: kerr.UnknownTopicID.Message, Message: result.Message, Hint: "see `millrace topic list-deleted`"}
	case errors.Is(err, kerr.InvalidTopicException):
		return &Error{Kind: Rejected, Code: kerr.InvalidTopicException.Message, Message: result.Message}
	default:
		return TopicError{Topic: name, Err: err, Detail: result.Message}
	}
}

package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/system/ctxtime"
)

// QueueRequest asks for the queue of a share group in a topic.
type QueueRequest struct {
	Group, Topic string
	// Partitions is the number that the topic must have, or -1 for any.
	Partitions int32
	// Configs are the group configs that the user has given. Only a new group gets others, except for a hold.
	Configs map[string]string
	// MaxDelay, unless it is 0, is how far ahead the topic must let producers schedule jobs.
	MaxDelay time.Duration
}

// CreatedQueue is the result of CreateQueue.
type CreatedQueue struct {
	Group        string `json:"group"`
	Topic        string `json:"topic"`
	GroupExisted bool   `json:"groupExisted"`
	// CreatedTopics and Changes are what this call has done to topics and group configs.
	CreatedTopics []string               `json:"createdTopics"`
	Changes       []ConfigChange         `json:"changes"`
	LetterTopic   string                 `json:"deadLetterTopic,omitempty"`
	Partitions    []adminapi.QueueOpened `json:"partitions"`
	Warnings      []string               `json:"warnings"`
	// TopicChanges are what it has done to the configs of the queue's topic.
	TopicChanges []ConfigChange `json:"topicChanges,omitempty"`
}

// CreateQueue creates what is missing of a queue: its topics, the group, and its state in each partition. The group is
// created after its configs are set, so a repetition completes an interrupted call. Only a retention hold follows the
// subscription, so that the broker checks it for the topic before it is set. With an error, the result has what was
// done before it, or is nil.
func (k Client) CreateQueue(ctx context.Context, q QueueRequest) (*CreatedQueue, error) {
	kind, err := k.GroupType(ctx, q.Group)
	if err != nil {
		return nil, err
	}
	if kind != "" && kind != "share" {
		return nil, NotShareGroup(q.Group, kind)
	}
	r := &CreatedQueue{Group: q.Group, Topic: q.Topic, GroupExisted: kind != "",
		CreatedTopics: []string{}, Changes: []ConfigChange{}, Warnings: []string{}}
	if err := k.planQueueConfigs(ctx, q, r); err != nil {
		return nil, err
	}
	if err := k.alterQueueConfigs(ctx, r, true); err != nil {
		return nil, err
	}
	hold := takeHoldChange(r)
	partitions, err := k.prepareQueue(ctx, q, r)
	if err != nil {
		r.Changes = []ConfigChange{} // they were only planned
		return r, err
	}
	if err := k.subscribeQueue(ctx, q); err != nil {
		return r, err
	}
	if err := k.setQueueHold(ctx, r, hold); err != nil {
		return r, err
	}
	if err := k.openQueues(ctx, r, partitions); err != nil {
		return r, err
	}
	if warning := k.backoffWarning(ctx, q); warning != "" {
		r.Warnings = append(r.Warnings, warning)
	}
	for _, h := range k.limitedHolds(ctx, q.Group) {
		r.Warnings = append(r.Warnings, h.String())
	}
	return r, nil
}

// prepareQueue creates the topics, sets the configs, and returns the number of partitions.
func (k Client) prepareQueue(ctx context.Context, q QueueRequest, r *CreatedQueue) (int32, error) {
	lead, tooLong := k.timestampLead(ctx, q)
	explain := func(err error) error {
		refusal, explained := errors.AsType[*Error](err)
		byPolicy := errors.Is(err, kerr.PolicyViolation) || (explained && refusal.Code == kerr.PolicyViolation.Message)
		if tooLong != nil && byPolicy {
			return tooLong
		}
		return err
	}
	partitions, err := k.ensureQueueTopic(ctx, r, q.Topic, q.Partitions, newTopicDelayConfigs(lead))
	if err != nil {
		return 0, explain(err)
	}
	if q.Partitions > 0 && partitions != q.Partitions {
		return 0, &Error{Kind: Rejected, Hint: "leave out --partitions",
			Message: fmt.Sprintf("topic %s exists, and has %s", q.Topic, human.Count(int(partitions), "partition"))}
	}
	if err := k.allowDelays(ctx, r, lead); err != nil {
		return 0, explain(err)
	}
	if err := k.ensureLetterTopic(ctx, r); err != nil {
		return 0, err
	}
	return partitions, k.alterQueueConfigs(ctx, r, false)
}

// topicMetadata describes a topic without the client's cache, which may predate its creation.
func (k Client) topicMetadata(ctx context.Context, name string) (*kmsg.MetadataResponseTopic, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics, q.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: &name}}, false
	a, err := q.RequestWith(ctx, k.Kafka)
	switch {
	case err != nil:
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	case len(a.Topics) != 1:
		return nil, fmt.Errorf("the metadata omits topic %s", name)
	case a.Topics[0].ErrorCode != 0:
		return nil, TopicError{Topic: name, Err: kerr.ErrorForCode(a.Topics[0].ErrorCode)}
	}
	return &a.Topics[0], nil
}

// ensureQueueTopic creates a topic unless it exists, and returns its number of partitions. It looks first, so that an
// existing topic needs no permission to create it.
func (k Client) ensureQueueTopic(
	ctx context.Context, r *CreatedQueue, name string, partitions int32, configs map[string]*string,
) (count int32, _ error) {
	if _, err := k.topicMetadata(ctx, name); errors.Is(err, kerr.UnknownTopicOrPartition) {
		created, err := k.CreateTopics(ctx, []string{name}, partitions, -1, configs, true)
		if errors.Is(err, kerr.PolicyViolation) {
			created, err = k.createWithinNamespace(ctx, r, name, partitions, configs, err)
		}
		if err != nil {
			return 0, err
		}
		if !created[0].Existed {
			r.CreatedTopics = append(r.CreatedTopics, name)
		}
	}
	err := retryQueueStep(ctx, func() error {
		t, err := k.topicMetadata(ctx, name)
		if err == nil {
			count = int32(len(t.Partitions))
		}
		return err
	})
	return count, err
}

// retryQueueStep repeats a step after the errors that a new topic or a change of leader causes.
func retryQueueStep(ctx context.Context, step func() error) error {
	return ctxtime.Retry{Pause: 100 * time.Millisecond, For: changePatience}.Do(ctx, func() (bool, error) {
		err := step()
		if refusal, ok := errors.AsType[*adminapi.Error](err); ok {
			switch int16(refusal.Code) {
			case kerr.UnsupportedVersion.Code, kerr.PolicyViolation.Code: // their messages have the remedy
				return true, callError(err)
			}
			err = kerr.ErrorForCode(int16(refusal.Code))
		}
		code, known := errors.AsType[*kerr.Error](err)
		return err == nil || (known && !code.Retriable), err
	})
}

func (k Client) subscribeQueue(ctx context.Context, q QueueRequest) error {
	from, chosen := q.Configs[QueueStartConfig]
	request := &adminapi.QueueSubscribeRequest{Group: []byte(q.Group), Topic: q.Topic}
	request.Earliest = !chosen || from == "earliest"
	err := retryQueueStep(ctx, func() error {
		node, err := k.coordinator(ctx, q.Group)
		if err == nil {
			_, err = adminapi.CallQueueSubscribe.Invoke(k.transport(ctx, node), request)
		}
		return err
	})
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return TopicError{Topic: q.Topic, Err: err}
	case err != nil:
		return GroupError{q.Group, err}
	}
	return nil
}

// openQueues has the leader of each partition store its queue.
func (k Client) openQueues(ctx context.Context, r *CreatedQueue, partitions int32) error {
	leaders := map[int32]int32{}
	for index := range partitions {
		err := retryQueueStep(ctx, func() error {
			if _, known := leaders[index]; !known {
				t, err := k.topicMetadata(ctx, r.Topic)
				if err != nil {
					return err
				}
				for _, p := range t.Partitions {
					leaders[p.Partition] = p.Leader
				}
			}
			leader, known := leaders[index]
			delete(leaders, index) // a retry looks it up again
			if !known || leader < 0 {
				return kerr.LeaderNotAvailable
			}
			id := &adminapi.QueueID{Group: []byte(r.Group), Topic: r.Topic, Partition: index}
			opened, err := adminapi.CallQueueOpen.Invoke(k.transport(ctx, leader), id)
			if err == nil {
				r.Partitions = append(r.Partitions, *opened)
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("the queue is not ready from %s-%d on, so repeat the command: %w", r.Topic, index, err)
		}
	}
	return nil
}

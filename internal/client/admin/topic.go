package admin

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CreatedTopic is a topic that was created, or already existed.
type CreatedTopic struct {
	Name              string `json:"name"`
	ID                string `json:"id"`
	Partitions        int32  `json:"partitions"`
	ReplicationFactor int16  `json:"replicationFactor"`
	Existed           bool   `json:"existed,omitempty"`
}

// CreateTopics creates topics; -1 selects the broker's default partition count or replication factor. If only some fail, it
// returns the rest together with the first error.
func (k Client) CreateTopics(ctx context.Context, names []string, partitions int32, replication int16, configs map[string]*string, ifNotExists bool) ([]CreatedTopic, error) {
	responses, err := k.Admin.CreateTopics(ctx, partitions, replication, configs, names...)
	if err != nil {
		return nil, fmt.Errorf("creating topics: %w", err)
	}
	created := []CreatedTopic{}
	var failed error
	for _, name := range names {
		r := responses[name]
		existed := errors.Is(r.Err, kerr.TopicAlreadyExists) && ifNotExists
		if r.Err != nil && !existed {
			if failed == nil {
				failed = TopicError{Topic: name, Err: r.Err, Detail: r.ErrMessage}
			}
			continue
		}
		created = append(created, CreatedTopic{name, topicID(r.ID), r.NumPartitions, r.ReplicationFactor, existed})
	}
	return created, failed
}

// TopicSummary is a topic as it is listed.
type TopicSummary struct {
	Name              string `json:"name"`
	ID                string `json:"id"`
	Partitions        int    `json:"partitions"`
	ReplicationFactor int    `json:"replicationFactor"`
	Internal          bool   `json:"internal"`
	// UnderReplicated counts the partitions with replicas that are not in sync.
	UnderReplicated int `json:"underReplicatedPartitions"`
	// Bytes is the size of one replica of all partitions, or -1 if unknown. MeasureTopics sets it.
	Bytes int64 `json:"bytes"`
}

// ListTopics returns the topics sorted by name, optionally including internal ones.
func (k Client) ListTopics(ctx context.Context, internal bool) ([]TopicSummary, error) {
	list := k.Admin.ListTopics
	if internal {
		list = k.Admin.ListTopicsWithInternal
	}
	topics, err := hedged(ctx, list)
	if err != nil {
		return nil, fmt.Errorf("listing topics: %w", err)
	}
	all := []TopicSummary{}
	for _, d := range topics.Sorted() {
		t := TopicSummary{Name: d.Topic, ID: topicID(d.ID), Partitions: len(d.Partitions), ReplicationFactor: d.Partitions.NumReplicas(), Internal: d.IsInternal, Bytes: -1}
		for _, p := range d.Partitions {
			if len(p.ISR) < len(p.Replicas) {
				t.UnderReplicated++
			}
		}
		all = append(all, t)
	}
	return all, nil
}

// AlteredTopic is a topic with its new partition count.
type AlteredTopic struct {
	Name       string `json:"name"`
	Partitions int32  `json:"partitions"`
}

// AddPartitions raises the partition count of topics. If only some fail, it returns the rest together with the first error.
func (k Client) AddPartitions(ctx context.Context, names []string, partitions int32) ([]AlteredTopic, error) {
	responses, err := k.Admin.UpdatePartitions(ctx, int(partitions), names...)
	if err != nil {
		return nil, fmt.Errorf("adding partitions: %w", err)
	}
	done := []AlteredTopic{}
	var failed error
	for _, name := range names {
		if r := responses[name]; r.Err != nil {
			if failed == nil {
				failed = TopicError{Topic: name, Err: r.Err, Detail: r.ErrMessage}
			}
			continue
		}
		done = append(done, AlteredTopic{name, partitions})
	}
	return done, failed
}

// Deletion is the result of deleting topics or groups.
type Deletion struct {
	Deleted []string `json:"deleted"`
	// Missing are the names that did not exist and were ignored.
	Missing []string `json:"-"`
	// Readers are those of each deleted topic just before its deletion, if the caller has set them.
	Readers map[string]TopicReaders `json:"readers,omitempty"`
}

// DeleteTopics deletes topics. If only some fail, it returns the result together with the first error.
func (k Client) DeleteTopics(ctx context.Context, names []string, ifExists bool) (*Deletion, error) {
	responses, err := k.Admin.DeleteTopics(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("deleting topics: %w", err)
	}
	d := &Deletion{Deleted: []string{}}
	for _, name := range names {
		switch r := responses[name]; {
		case r.Err == nil:
			d.Deleted = append(d.Deleted, name)
		case errors.Is(r.Err, kerr.UnknownTopicOrPartition) && ifExists:
			d.Missing = append(d.Missing, name)
		case err == nil:
			err = TopicError{Topic: name, Err: r.Err, Detail: r.ErrMessage}
		}
	}
	return d, err
}

// DeleteTopicByID deletes exactly the described topic, and not a later one of its name. The given broker
// gets the request.
func (k Client) DeleteTopicByID(ctx context.Context, t *Topic, broker int32) error {
	id, err := base64.RawURLEncoding.DecodeString(t.ID)
	if err != nil || len(id) != len(kadm.TopicID{}) {
		return fmt.Errorf("topic %s has the malformed ID %q", t.Name, t.ID)
	}
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.TimeoutMillis = int32(k.timeout.Milliseconds())
	q.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: kadm.TopicID(id)}}
	a, err := q.RequestWith(ctx, k.Kafka.Broker(int(broker)))
	if err != nil {
		return fmt.Errorf("deleting topic %s: %w", t.Name, err)
	}
	if len(a.Topics) != 1 {
		return fmt.Errorf("the deletion's response omits topic %s", t.Name)
	}
	if err := kerr.ErrorForCode(a.Topics[0].ErrorCode); err != nil {
		return TopicError{Topic: t.Name, Err: err, Detail: *cmp.Or(a.Topics[0].ErrorMessage, new(""))}
	}
	return nil
}

// ElectedLeader is a partition whose leader was elected.
type ElectedLeader struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// ElectLeaders runs a preferred or unclean election for the selected partitions, or for all without selectors; an unclean
// one then only in topics that enable it. If only some fail, it returns the rest together with the first error.
func (k Client) ElectLeaders(ctx context.Context, args []string, unclean bool) ([]ElectedLeader, error) {
	if unclean && len(args) == 0 {
		return k.electUncleanWhereEnabled(ctx)
	}
	how := kadm.ElectPreferredReplica
	if unclean {
		how = kadm.ElectLiveReplica
	}
	var chosen kadm.TopicsSet // nil: all
	if len(args) > 0 {
		partitions, err := k.selectPartitions(ctx, args)
		if err != nil {
			return nil, err
		}
		chosen = kadm.TopicsSet{}
		for topic, list := range partitions {
			chosen.Add(topic, list...)
		}
	}
	return k.elect(ctx, how, chosen)
}

func (k Client) elect(ctx context.Context, how kadm.ElectLeadersHow, chosen kadm.TopicsSet) ([]ElectedLeader, error) {
	responses, err := k.Admin.ElectLeaders(ctx, how, chosen)
	if err != nil {
		return nil, fmt.Errorf("electing leaders: %w", err)
	}
	elected := []ElectedLeader{}
	var failed error
	for _, topic := range sortedKeys(responses) {
		for _, p := range sortedPartitions(responses[topic]) {
			switch r := responses[topic][p]; {
			case r.Err == nil:
				elected = append(elected, ElectedLeader{topic, p})
			case errors.Is(r.Err, kerr.ElectionNotNeeded):
			case errors.Is(r.Err, kerr.PreferredLeaderNotAvailable) && failed == nil:
				failed = &Error{Kind: Rejected, Code: kerr.PreferredLeaderNotAvailable.Message,
					Message: fmt.Sprintf("the preferred replica of partition %d of topic %s cannot lead", p, topic),
					Hint:    "its broker is down or lagging; see `millrace topic describe " + topic + "`"}
			case failed == nil:
				failed = TopicError{Topic: topic, Err: r.Err, Detail: r.ErrMessage}
			}
		}
	}
	return elected, failed
}

// topicID formats a topic ID as Kafka's tools do.
func topicID(id kadm.TopicID) string {
	if id == (kadm.TopicID{}) {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}

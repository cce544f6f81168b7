package admin

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/health"
	"millrace/node"
	"millrace/node/store"
)

// Recover reports on partitions without a quorum, and with asked.Do recovers them. It is a tagged extension of ElectLeaders.
func (k Client) Recover(ctx context.Context, asked node.AskRecovery) (*node.ToldRecovery, error) {
	question, err := json.Marshal(asked)
	if err != nil {
		return nil, err
	}
	q := kmsg.NewPtrElectLeadersRequest()
	q.ElectionType, q.Topics = 1, []kmsg.ElectLeadersRequestTopic{}
	q.TimeoutMillis = int32(max(k.timeout-replyMargin, replyMargin).Milliseconds())
	value := binary.AppendUvarint(nil, uint64(len(question)+1)) // compact bytes: the length + 1
	q.UnknownTags.Set(node.TellTag, append(value, question...))
	a, err := q.RequestWith(ctx, k.Kafka)
	if err != nil {
		return nil, fmt.Errorf("requesting recovery: %w", err)
	}
	var report *node.ToldRecovery
	a.UnknownTags.Each(func(tag uint32, value []byte) {
		if _, n := binary.Uvarint(value); tag == node.TellTag && n > 0 {
			report = new(node.ToldRecovery)
			err = json.Unmarshal(value[n:], report)
		}
	})
	if report == nil || err != nil {
		return nil, &Error{Kind: Rejected, Message: "the broker did not return a recovery report", Hint: "it runs an older release, or the principal lacks ALTER on the cluster"}
	}
	return report, nil
}

// OtherOffline reports the partitions without a leader that are not in a report of Recover. They have a quorum, but a metadata
// recovery may have lost their reassignment or deletion.
func (k Client) OtherOffline(ctx context.Context, report *node.ToldRecovery) ([]node.Problem, error) {
	h, err := k.reportedHealth(ctx)
	if err != nil {
		return nil, err
	}
	listed := map[string]bool{}
	for _, at := range report.Shards {
		for _, name := range at.Partitions {
			listed[name] = true
		}
	}
	return slices.DeleteFunc(h.Problems, func(p node.Problem) bool {
		hasOthers := p.Partitions > len(listed) || slices.ContainsFunc(p.Examples, func(name string) bool { return !listed[name] })
		return !health.Offline.Is(p) || !hasOthers
	}), nil
}

// LostRecords is a range of offsets, both inclusive, that only a lost broker's data directory has.
type LostRecords struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
}

// Divergence lists the records that a lost broker's data directory has and the cluster lacks.
type Divergence struct {
	Broker int32 `json:"broker"`
	// Deleted counts the partitions of topics that no longer exist.
	Deleted int           `json:"deleted"`
	Records []LostRecords `json:"records"`
	// Unknown are partitions without a leader, which could not be compared.
	Unknown []string `json:"unknown"`
	// Partitions counts the directory's partitions that the cluster has too.
	Partitions int `json:"-"`
}

// CompareLostDirectory compares the partitions of a lost broker's data directory with the cluster, by leader epoch.
func (k Client) CompareLostDirectory(ctx context.Context, broker int32, left []store.OfflinePartition) (*Divergence, error) {
	topics, err := k.Admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing topics: %w", err)
	}
	var ask kadm.OffsetForLeaderEpochRequest
	deleted := 0
	names := map[[16]byte]string{}
	for _, t := range topics {
		names[t.ID] = t.Topic
	}
	left = slices.Clone(left)
	for i := range left { // the directory does not name topics that are newer than its last checkpoint
		left[i].Name = names[left[i].Topic]
	}
	left = slices.DeleteFunc(left, func(p store.OfflinePartition) bool {
		if p.Name == "" {
			deleted++
			return true
		}
		if len(p.Epochs) > 0 {
			ask.Add(p.Name, p.Index, p.Epochs[len(p.Epochs)-1].Epoch)
		}
		return len(p.Epochs) == 0
	})
	only, unknown := []LostRecords{}, []string{}
	if len(left) > 0 {
		responses, err := k.Admin.OffsetForLeaderEpoch(ctx, ask)
		if err != nil {
			return nil, fmt.Errorf("requesting the end offsets of leader epochs: %w", err)
		}
		for i := range left {
			p := &left[i]
			a, ok := responses[p.Name][p.Index]
			if !ok || a.Err != nil {
				unknown = append(unknown, TopicPartition{p.Name, p.Index}.String())
			} else if from := p.Parted(a.LeaderEpoch, a.EndOffset); from < p.End {
				only = append(only, LostRecords{p.Name, p.Index, from, p.End - 1})
			}
		}
	}
	slices.SortFunc(only, func(a, b LostRecords) int {
		return compareTopicPartitions(TopicPartition{a.Topic, a.Partition}, TopicPartition{b.Topic, b.Partition})
	})
	return &Divergence{Broker: broker, Deleted: deleted, Records: only, Unknown: unknown, Partitions: len(left)}, nil
}

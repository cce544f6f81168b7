package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/human"
	"millrace/node"
)

// Health returns the cluster's health. It tries every broker, since some may run a release without health checks.
func (k Client) Health(ctx context.Context) (*node.Health, error) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(node.TellTag, []byte{1}) // true
	a, err := q.RequestWith(ctx, k.Kafka)
	if err == nil {
		err = kerr.ErrorForCode(a.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("checking the cluster's health: %w", err)
	}
	h := new(node.Health)
	if taggedJSON(&a.UnknownTags, h) {
		return h, nil
	}
	for _, b := range a.Brokers {
		if other, err := q.RequestWith(ctx, k.Kafka.Broker(int(b.NodeID))); err == nil && taggedJSON(&other.UnknownTags, h) {
			return h, nil
		}
	}
	return nil, &Error{Kind: Rejected, Message: "no broker reports the cluster's health",
		Hint: "the brokers run an older release; `millrace cluster describe` shows under-replicated partitions"}
}

// DescribeProblem formats a health problem with examples of the affected partitions.
func DescribeProblem(p node.Problem) string {
	if p.Partitions == 0 {
		return p.Message
	}
	examples := strings.Join(p.Examples, ", ")
	if p.Partitions > len(p.Examples) {
		examples += ", …"
	}
	return fmt.Sprintf("%s: %s (%s)", human.Count(p.Partitions, "partition"), p.Message, examples)
}

// CheckDiskSpace returns an error if a broker reports that its disk is too full for writes. Producers only see timeouts,
// because they retry until there is space.
func (k Client) CheckDiskSpace(ctx context.Context) error {
	brokers, err := k.Admin.ListBrokers(ctx)
	if err != nil {
		return nil
	}
	for _, b := range brokers {
		dirs, text, err := k.describeLogDirsTagged(ctx, b.NodeID, []kmsg.DescribeLogDirsRequestTopic{}, []byte{1})
		var report node.ToldSpace
		if err != nil || json.Unmarshal(text, &report) != nil || !report.Full {
			continue
		}
		left := ""
		if len(dirs.Dirs) > 0 && dirs.Dirs[0].UsableBytes >= 0 {
			left = fmt.Sprintf(" (%d MiB are free in %s)", dirs.Dirs[0].UsableBytes>>20, dirs.Dirs[0].Dir)
		}
		return &Error{Kind: Rejected, Code: kerr.KafkaStorageError.Message,
			Message: fmt.Sprintf("the disk of broker %d is nearly full%s: it rejects writes", b.NodeID, left),
			Hint:    "free disk space there, or delete topics or records: `millrace topic delete-records`"}
	}
	return nil
}

package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// retentionLoss is what lies beyond other limits of retention, which deletes it by whole segments.
type retentionLoss struct {
	// records has the number for each partition. Those beyond retention.bytes are estimated from the partition's size.
	records   map[TopicPartition]int64
	estimated bool
}

// RetentionScope is what changed topic configs apply to. Without a Topic they are the defaults of a Broker, or of all.
type RetentionScope struct {
	Topic  string
	Broker *int32
}

// DescribeRetentionLoss says how many records retention deletes once the changed topic configs apply, and which holds
// delay that. The total includes the held records. A count that is not available in time is reported as unknown, with a
// total of -1.
func (k Client) DescribeRetentionLoss(
	ctx context.Context, scope RetentionScope, changed map[string]string,
) (text string, total int64) {
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	loss, err := k.retentionLoss(ctx, scope.Topic, changed)
	if err == nil && scope.Broker != nil {
		err = k.limitToReplicas(ctx, loss, *scope.Broker)
	}
	if err != nil {
		return "it is unknown how many records retention will delete (" + uncountedBecause(err) + ")", -1
	}
	topics := map[string]bool{}
	for p, n := range loss.records {
		total, topics[p.Topic] = AddOffsets(total, n), true
	}
	if total == 0 {
		return "no record is beyond the limits yet", 0
	}
	count := func(records int64) string {
		if loss.estimated && records > 0 {
			return "about " + human.Count(int(records), "record")
		}
		return human.Count(int(records), "record")
	}
	held := k.retentionHolders(ctx, loss)
	if held.Records > 0 {
		text = fmt.Sprintf("holds keep %s beyond the limits, which retention deletes only once they are released: %v",
			count(held.Records), held.Holders)
		if held.Records >= total {
			return text, total
		}
		text += "; "
	}
	deleted := count(total - held.Records)
	if scope.Topic == "" {
		deleted += " of " + human.Count(len(topics), "topic")
	}
	if scope.Broker != nil {
		text += fmt.Sprintf("retention can delete %s, in the partitions on broker %d", deleted, *scope.Broker)
		return text, total
	}
	return text + "retention will delete " + deleted + ", but none before its whole segment is beyond the limits", total
}

var errNoSize = errors.New("the size of a partition is not available")

// uncountedBecause words the failure of a count. The client library's own errors name addresses and system calls.
func uncountedBecause(err error) string {
	code, isCode := errors.AsType[*kerr.Error](err)
	_, unauthorized := errors.AsType[*kadm.AuthError](err)
	switch {
	case errors.Is(err, errNoSize):
		return "a leader did not report its size, which needs DESCRIBE on the cluster"
	case unauthorized, isCode && DeniedResource(code.Code) != "":
		return "you may not describe all that this needs"
	case isCode && !code.Retriable:
		return "a broker responded with " + code.Message
	}
	return "a partition has no leader, or its leader did not respond"
}

// retentionHolders asks the leaders what holds keep of a loss. The records of a leader that cannot tell, such as one of
// Kafka, count as deleted.
func (k Client) retentionHolders(ctx context.Context, loss *retentionLoss) (sum adminapi.RetentionHolders) {
	topics := map[string]bool{}
	for p := range loss.records {
		topics[p.Topic] = true
	}
	if foreign, err := k.isForeign(ctx); foreign || err != nil {
		return sum
	}
	described, err := k.Admin.ListTopics(ctx, sortedKeys(topics)...)
	if err != nil {
		return sum
	}
	led := map[int32][]adminapi.ExpiringRecords{}
	for p, records := range loss.records {
		if d, known := described[p.Topic].Partitions[p.Partition]; known && d.Leader >= 0 && records > 0 {
			expiring := adminapi.ExpiringRecords{Topic: p.Topic, Partition: p.Partition, Records: records}
			led[d.Leader] = append(led[d.Leader], expiring)
		}
	}
	ask := func(ctx context.Context, broker int32) (*adminapi.RetentionHolders, error) {
		q := &adminapi.RetentionHoldersRequest{Partitions: led[broker]}
		return Call(ctx, k, broker, adminapi.CallRetentionHolders, q)
	}
	for _, r := range askEach(ctx, slices.Sorted(maps.Keys(led)), ask) {
		if r.err == nil {
			sum.Records = AddOffsets(sum.Records, r.value.Records)
			sum.Holders = adminapi.SumHolders(sum.Holders, r.value.Holders)
		}
	}
	return sum
}

// limitToReplicas leaves out the partitions without a replica on a broker. It may come to lead any of the others.
func (k Client) limitToReplicas(ctx context.Context, loss *retentionLoss, broker int32) error {
	all, err := k.Admin.ListTopics(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(loss.records, func(p TopicPartition, _ int64) bool {
		return !slices.Contains(all[p.Topic].Partitions[p.Partition].Replicas, broker)
	})
	return nil
}

func (k Client) retentionLoss(ctx context.Context, topic string, changed map[string]string) (*retentionLoss, error) {
	configs, err := k.configsAfter(ctx, topic, changed)
	if err != nil {
		return nil, err
	}
	loss, byAge := &retentionLoss{records: map[TopicPartition]int64{}}, map[int64][]string{}
	for name, values := range configs {
		if ms := retentionLimit(values, "retention.ms"); ms >= 0 {
			byAge[ms] = append(byAge[ms], name)
		}
	}
	for ms, topics := range byAge {
		expired, err := k.olderThan(ctx, ms, topics...)
		if err != nil {
			return nil, err
		}
		for name, all := range expired {
			for _, e := range all {
				loss.records[TopicPartition{name, e.Partition}] = e.End - e.Start
			}
		}
	}
	for name, values := range configs {
		if limit := retentionLimit(values, "retention.bytes"); limit >= 0 {
			if err := k.addBeyondSize(ctx, loss, name, limit); err != nil {
				return nil, err
			}
		}
	}
	return loss, nil
}

// configsAfter returns the configs of the topics that a change affects, by topic, as they will be.
func (k Client) configsAfter(
	ctx context.Context, topic string, changed map[string]string,
) (map[string]map[string]string, error) {
	topics := []string{topic}
	if topic == "" {
		all, err := k.Admin.ListTopics(ctx)
		if err != nil {
			return nil, err
		}
		topics = all.Names()
	}
	if len(topics) == 0 {
		return nil, nil
	}
	names := slices.Concat([]string{"cleanup.policy", "retention.ms", "retention.bytes"}, sortedKeys(changed))
	described, err := hedged(ctx, func(ctx context.Context, topics ...string) (*kmsg.DescribeConfigsResponse, error) {
		q := kmsg.NewPtrDescribeConfigsRequest()
		for _, topic := range topics {
			q.Resources = append(q.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: names,
			})
		}
		return q.RequestWith(ctx, k.Kafka)
	}, topics...)
	if err != nil {
		return nil, err
	}
	after := map[string]map[string]string{}
	for _, r := range described.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return nil, err
		}
		if values, affected := applyChanged(r.Configs, changed, topic == ""); affected {
			after[r.ResourceName] = values
		}
	}
	return after, nil
}

func applyChanged(
	configs []kmsg.DescribeConfigsResponseResourceConfig, changed map[string]string, asDefaults bool,
) (map[string]string, bool) {
	values, affected := map[string]string{}, !asDefaults
	for _, c := range configs {
		if c.Value != nil {
			values[c.Name] = *c.Value
		}
		overridden := asDefaults && c.Source == kmsg.ConfigSourceDynamicTopicConfig
		if value, ok := changed[c.Name]; ok && !overridden {
			values[c.Name], affected = value, true
		}
	}
	return values, affected
}

// addBeyondSize adds the records by which the partitions of a topic exceed a limit in bytes.
func (k Client) addBeyondSize(ctx context.Context, loss *retentionLoss, topic string, limit int64) error {
	placed, err := k.Placements(ctx, topic)
	t := placed[topic]
	if t == nil {
		return fmt.Errorf("describing topic %s: %w", topic, err)
	}
	k.AddLogOffsets(ctx, topic, t.Partitions)
	for i, size := range k.MeasurePartitions(ctx, t) {
		p, bytes := t.Partitions[i], max(size.LocalBytes, size.RemoteBytes)
		if min(size.LocalBytes, p.LogStart, p.LogEnd) < 0 {
			return errNoSize
		}
		if bytes <= limit {
			continue
		}
		at := TopicPartition{topic, p.Partition}
		if n := int64(float64(p.LogEnd-p.LogStart) * float64(bytes-limit) / float64(bytes)); n > loss.records[at] {
			loss.records[at], loss.estimated = n, true
		}
	}
	return nil
}

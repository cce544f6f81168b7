package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/node/catalog"
	"millrace/node/config"
)

// EmptiedPartition is the result of emptying one partition.
type EmptiedPartition struct {
	Partition int32 `json:"partition"`
	// LogStart is the offset at which the partition now begins, or -1 if there is an Error.
	LogStart int64  `json:"logStartOffset"`
	Error    string `json:"error,omitempty"`
}

const (
	compactedReason = "its cleanup.policy is compact, and Kafka's DeleteRecords needs a policy with delete"
	compactedHint   = "write tombstones, or first set `cleanup.policy=compact,delete`, which also turns retention on"
	// undeletableReason explains POLICY_VIOLATION, for which DeleteRecords has no message.
	undeletableReason = "the topic is read-only, or " + compactedReason
)

// CheckEmptiable returns why a topic must not be emptied up to the LogEnd of its partitions, or nil. The image is a broker's metadata.
// DeleteRecords itself does not wait for a table.
//
// It is no method: every package that uses a Client would then compile the generic maps of catalog.Image.
func CheckEmptiable(ctx context.Context, k Client, image *catalog.Image, t *Topic) error {
	refuse := func(reason, hint string) error { return notEmptiable(t.Name, reason, hint) }
	if err := NeverEmptiable(image, t.Name); err != nil {
		return err
	}
	stored, _ := image.Topic(t.Name)
	switch {
	case k.onlyCompacted(ctx, t.Name): // by the brokers' default
		return refuse(compactedReason, compactedHint)
	case !config.TableEnabled(stored.Configs):
		return nil
	}
	const hint = "stop the producers and wait for the table's next commit, or set `" + config.TableEnable + "=false`; " +
		"`millrace topic delete-records` does not wait, and leaves a gap in the table"
	table, err := k.DescribeTable(ctx, t.Name)
	if err != nil {
		return refuse("it is unknown whether its table has all records ("+err.Error()+")", hint)
	}
	partitions := slices.Clone(t.Partitions)
	k.AddLogOffsets(ctx, t.Name, partitions) // for the start offsets
	for i := range partitions {
		partitions[i].LogEnd = t.Partitions[i].LogEnd
	}
	if behind := table.lacking(partitions); behind > 0 {
		return refuse("its table does not yet have all records of "+human.Count(behind, "partition"), hint)
	}
	return nil
}

func notEmptiable(topic, reason, hint string) error {
	return &Error{Kind: Rejected, Message: fmt.Sprintf("topic %s cannot be emptied: %s", topic, reason), Hint: hint}
}

// NeverEmptiable is the part of CheckEmptiable that needs no request, for deciding whether to offer the change.
func NeverEmptiable(image *catalog.Image, topic string) error {
	refuse := func(reason, hint string) error { return notEmptiable(topic, reason, hint) }
	stored, exists := image.Topic(topic)
	switch {
	case !exists:
		return TopicError{Topic: topic, Err: kerr.UnknownTopicOrPartition}
	case catalog.IsInternal(topic):
		return refuse("it is internal, and holds the state of groups or transactions",
			"delete a group to remove its records")
	case topic == catalog.SchemasTopic: // the advice for other compacted topics would let its schemas expire
		return refuse("it holds the Schema Registry's state", "delete a subject to remove its schemas")
	case image.ReadOnly(stored) != "":
		return refuse("its records are a copy", image.ReadOnly(stored))
	case SetToCompactOnly(stored):
		return refuse(compactedReason, compactedHint)
	}
	return nil
}

// SetToCompactOnly reports whether a topic's own cleanup.policy rules out retention and the deletion of records.
func SetToCompactOnly(t *catalog.Topic) bool {
	policy, _ := t.Configs.Get("cleanup.policy")
	return compactsOnly(policy)
}

func compactsOnly(policy string) bool {
	return strings.Contains(policy, "compact") && !strings.Contains(policy, "delete")
}

// onlyCompacted is false if the client may not see the configs. The brokers then refuse the deletion themselves.
func (k Client) onlyCompacted(ctx context.Context, topic string) bool {
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	described, _ := k.TopicConfigs(ctx, topic)
	for _, resource := range described {
		for _, c := range resource.Configs {
			if c.Key == "cleanup.policy" {
				return compactsOnly(c.MaybeValue())
			}
		}
	}
	return false
}

// lacking counts the partitions with records that the table is not known to have.
func (t *Table) lacking(partitions []Partition) (count int) {
	for _, p := range partitions {
		if p.LogEnd <= max(p.LogStart, 0) {
			continue
		}
		complete := func(in adminapi.TablePartition) bool { return in.Partition == p.Partition && in.Offset >= p.LogEnd }
		if !slices.ContainsFunc(t.Partitions, complete) {
			count++
		}
	}
	return count
}

// EmptyTopic deletes the records before the end of each partition, and returns a result for each. Later records remain.
func (k Client) EmptyTopic(ctx context.Context, t *Topic, ends LogEnds) []EmptiedPartition {
	known := maps.Clone(ends)
	maps.DeleteFunc(known, func(_ TopicPartition, end LogEnd) bool { return end.Offset < 0 })
	done, failed := k.deleteBeforeEnds(ctx, known)
	starts := map[int32]int64{}
	for _, d := range done {
		starts[d.Partition] = d.LogStart
	}
	var results []EmptiedPartition
	for _, p := range t.Partitions {
		r := EmptiedPartition{Partition: p.Partition, LogStart: -1}
		id := TopicPartition{t.Name, p.Partition}
		switch err := failed[id]; {
		case ends.Of(id).Offset < 0:
			r.Error = "nothing was deleted: it has no leader, or the leader could not report its end offset as of the request"
		case err != nil:
			r.Error = deletionFailure(err)
		default:
			r.LogStart = starts[p.Partition]
		}
		results = append(results, r)
	}
	return results
}

// deletionFailure claims that nothing was deleted only for the codes that a broker returns before it proposes the deletion.
func deletionFailure(err error) string {
	switch {
	case errors.Is(err, kerr.PolicyViolation):
		return "nothing was deleted: " + undeletableReason
	case errors.Is(err, errTopicReplaced):
		return err.Error()
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return "nothing was deleted: DELETE on the topic is denied"
	}
	return "the deletion was not confirmed, and may still take effect: " + human.RootCause(err).Error()
}

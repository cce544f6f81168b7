package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/base/human"
)

// BlockedPartition is a partition in which an open transaction blocks read_committed consumers. Offsets are -1 if it has no
// leader.
type BlockedPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Stable is the last stable offset, up to which they read.
	Stable int64 `json:"stable"`
	End    int64 `json:"end"`
	// ProducerID and Epoch identify the oldest open transaction; -1 if it has just ended.
	ProducerID int64 `json:"producerId"`
	Epoch      int16 `json:"producerEpoch"`
	// Wrote is the time of its last write to this partition.
	Wrote *time.Time `json:"wrote,omitempty"`
	// Transaction is its state at the coordinator. Hanging means that no coordinator knows it. Hidden means that one may, but the
	// principal cannot describe all transactional IDs.
	Transaction *Transaction `json:"transaction,omitempty"`
	Hanging     bool         `json:"hanging"`
	Hidden      bool         `json:"hidden,omitempty"`
	// Leaderless are its partitions without a leader, which delay its completion.
	Leaderless []string `json:"withoutLeader,omitempty"`
	Text       []string `json:"text"`

	first            int64 // the transaction's first offset in this partition
	coordinatorEpoch int32
}

// Name returns the partition as topic-index.
func (h *BlockedPartition) Name() string { return fmt.Sprintf("%s-%d", h.Topic, h.Partition) }

// BlockedPartitions finds the blocked partitions among the given ones of a topic, or among all if partitions is nil.
func (k Client) BlockedPartitions(ctx context.Context, topic string, partitions []int32) ([]BlockedPartition, error) {
	details, err := k.Admin.ListTopicsWithInternal(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	}
	d := details[topic]
	if d.Err != nil {
		return nil, TopicError{Topic: topic, Err: d.Err}
	}
	if partitions == nil {
		partitions = d.Partitions.Numbers()
	}
	// List the stable offsets first, then the end offsets. Shard errors come from partitions without a leader, which are reported
	// below; a partition that only looks blocked because of a write in between is dropped by addTransactions.
	var some *kadm.ShardErrors
	stable, err := k.Admin.ListCommittedOffsets(ctx, topic)
	if err != nil && !errors.As(err, &some) {
		return nil, fmt.Errorf("listing last stable offsets: %w", err)
	}
	ends, err := k.Admin.ListEndOffsets(ctx, topic)
	if err != nil && !errors.As(err, &some) {
		return nil, fmt.Errorf("listing end offsets: %w", err)
	}
	all, noLeader := []BlockedPartition{}, []BlockedPartition{}
	for _, p := range partitions {
		at, ok := d.Partitions[p]
		if !ok {
			return nil, NoPartition(topic, p, len(d.Partitions))
		}
		upTo, err := LookupOffset(stable, topic, p)
		end, endErr := LookupOffset(ends, topic, p)
		if err = cmp.Or(err, endErr); leaderless(at) || errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.LeaderNotAvailable) {
			noLeader = append(noLeader, leaderlessPartition(topic, p))
			continue
		}
		if err != nil {
			return nil, err
		}
		if upTo < end {
			all = append(all, BlockedPartition{Topic: topic, Partition: p, Stable: upTo, End: end, ProducerID: -1, Epoch: -1})
		}
	}
	all, err = k.addTransactions(ctx, topic, all)
	return append(noLeader, all...), err
}

// leaderlessPartition describes a partition whose open transactions are unknown.
func leaderlessPartition(topic string, p int32) BlockedPartition {
	h := BlockedPartition{Topic: topic, Partition: p, Stable: -1, End: -1, ProducerID: -1, Epoch: -1}
	h.Leaderless = []string{h.Name()}
	h.Text = []string{h.Name() + ": it has no leader, so its open transactions are unknown",
		"`millrace topic describe " + human.ShellArgument(topic, "TOPIC") + "` lists its replicas: a majority of them must be up"}
	return h
}

// addTransactions identifies the blocking transactions, and omits partitions whose transaction has ended meanwhile.
func (k Client) addTransactions(ctx context.Context, topic string, all []BlockedPartition) ([]BlockedPartition, error) {
	if len(all) == 0 {
		return all, nil
	}
	all, err := k.addOldestProducers(ctx, topic, all)
	if err != nil || len(all) == 0 {
		return all, err
	}
	ids := map[int64]bool{}
	for i := range all {
		ids[all[i].ProducerID] = true
	}
	known, err := k.ListTransactions(ctx, slices.Sorted(maps.Keys(ids)), nil)
	if err != nil {
		return nil, err
	}
	for i := range all {
		h := &all[i]
		for j := range known {
			if t := &known[j]; t.ProducerID == h.ProducerID && slices.Contains(t.Partitions[topic], h.Partition) {
				h.Transaction = t
			}
		}
	}
	if all, err = k.markHanging(ctx, topic, all); err != nil {
		return nil, err
	}
	for i := range all {
		h := &all[i]
		if h.Transaction != nil && h.Transaction.completing() {
			if h.Leaderless, err = k.leaderlessPartitions(ctx, h.Transaction.Partitions); err != nil {
				return nil, err
			}
		}
		h.Text = h.explain(time.Now())
	}
	return all, nil
}

// addOldestProducers finds the producer of each partition's oldest open transaction, and omits partitions without one.
func (k Client) addOldestProducers(ctx context.Context, topic string, all []BlockedPartition) ([]BlockedPartition, error) {
	asked := kadm.TopicsSet{}
	for i := range all {
		asked.Add(topic, all[i].Partition)
	}
	producers, err := k.Admin.DescribeProducers(ctx, asked)
	if err != nil {
		return nil, fmt.Errorf("describing the producers of %s: %w", topic, err)
	}
	for i := range all {
		h := &all[i]
		p := producers[topic].Partitions[h.Partition]
		if p.Err != nil {
			return nil, TopicError{Topic: topic, Err: p.Err, Detail: p.ErrMessage}
		}
		h.takeOldest(p.ActiveProducers)
	}
	return slices.DeleteFunc(all, func(h BlockedPartition) bool { return h.ProducerID < 0 }), nil
}

// markHanging rechecks the transactions that no coordinator reported. They hang only if they are still open; those that ended
// between the two requests are omitted.
func (k Client) markHanging(ctx context.Context, topic string, all []BlockedPartition) ([]BlockedPartition, error) {
	var again []BlockedPartition
	for _, h := range all {
		if h.Transaction == nil {
			again = append(again, BlockedPartition{Partition: h.Partition, ProducerID: -1})
		}
	}
	if len(again) == 0 {
		return all, nil
	}
	again, err := k.addOldestProducers(ctx, topic, again)
	if err != nil {
		return nil, err
	}
	seesAll, err := k.seesAllTransactions(ctx)
	if err != nil {
		return nil, err
	}
	for i := range all {
		all[i].Hanging, all[i].Hidden = all[i].Transaction == nil && seesAll, all[i].Transaction == nil && !seesAll
	}
	return slices.DeleteFunc(all, func(h BlockedPartition) bool {
		return h.Transaction == nil && !slices.ContainsFunc(again, func(a BlockedPartition) bool {
			return a.Partition == h.Partition && a.ProducerID == h.ProducerID && a.first == h.first
		})
	}), nil
}

// seesAllTransactions reports whether the principal can describe every transactional ID, by trying one that does not exist.
func (k Client) seesAllTransactions(ctx context.Context) (bool, error) {
	const nobody = "millrace-transaction-explain-5f0c6d1e"
	_, err := k.DescribeTransactions(ctx, true, nobody)
	if errors.Is(err, kerr.TransactionalIDAuthorizationFailed) {
		return false, nil
	}
	return err == nil, err
}

// takeOldest notes the producer whose open transaction began first.
func (h *BlockedPartition) takeOldest(producers kadm.DescribedProducers) {
	h.first = -1
	for _, p := range producers.Sorted() {
		if at := p.CurrentTxnStartOffset; at >= 0 && (h.first < 0 || at < h.first) {
			// The producer chooses the timestamp, which may be in a year that JSON cannot express.
			wrote := time.UnixMilli(min(p.LastTimestamp, time.Now().UnixMilli())).UTC()
			h.first, h.ProducerID, h.Epoch, h.Wrote, h.coordinatorEpoch = at, p.ProducerID, p.ProducerEpoch, &wrote, p.CoordinatorEpoch
		}
	}
}

// leaderlessPartitions returns those of the partitions that have no leader.
func (k Client) leaderlessPartitions(ctx context.Context, partitions map[string][]int32) ([]string, error) {
	details, err := k.Admin.ListTopicsWithInternal(ctx, sortedKeys(partitions)...)
	if err != nil {
		return nil, fmt.Errorf("finding partition leaders: %w", err)
	}
	var names []string
	for _, topic := range sortedKeys(partitions) {
		for _, p := range partitions[topic] {
			if d, ok := details[topic].Partitions[p]; ok && leaderless(d) {
				names = append(names, fmt.Sprintf("%s-%d", topic, p))
			}
		}
	}
	return names, nil
}

// explain renders an explanation as sentences.
func (h *BlockedPartition) explain(now time.Time) []string {
	text := []string{fmt.Sprintf("%s: read_committed consumers are blocked at offset %d of %d", h.Name(), h.Stable, h.End)}
	wrote := "last wrote here " + human.Seconds(max(now.Sub(*h.Wrote).Seconds(), 0)) + " ago"
	t := h.Transaction
	if h.Hidden {
		return append(text,
			fmt.Sprintf("producer %d, epoch %d, has a transaction open in it, and %s", h.ProducerID, h.Epoch, wrote),
			"you are not authorized to describe its transactional id, or no coordinator knows it",
			"retry as a principal with DESCRIBE on all transactional ids")
	}
	if t == nil {
		return append(text,
			fmt.Sprintf("producer %d, epoch %d, has a transaction open in it, and %s", h.ProducerID, h.Epoch, wrote),
			"this is a hanging transaction: no coordinator knows it, so it never times out",
			fmt.Sprintf("abort it with `millrace transaction abort %s:%d`",
				human.ShellArgument(h.Topic, "TOPIC"), h.Partition))
	}
	text = append(text, fmt.Sprintf("transactional id %s is %s since %s (%s); its producer %d, epoch %d, %s", human.Printable(t.ID), t.State,
		human.TimestampUTC(t.startedMilli()), t.Age(), h.ProducerID, h.Epoch, wrote))
	text = append(text, t.Outlook())
	if len(h.Leaderless) > 0 {
		text = append(text, "completion is waiting for a leader of "+strings.Join(h.Leaderless, ", "))
	}
	if others := t.otherPartitions(h); others != "" {
		text = append(text, "it also blocks: "+others)
	}
	if t.open() {
		text = append(text, "to abort it now: `millrace transaction abort "+human.ShellArgument(t.ID, "ID")+"`")
	}
	return text
}

func (t *Transaction) startedMilli() int64 {
	if t.Started == nil {
		return 0
	}
	return t.Started.UnixMilli()
}

// otherPartitions formats the transaction's partitions except h.
func (t *Transaction) otherPartitions(h *BlockedPartition) string {
	rest := map[string][]int32{}
	for topic, list := range t.Partitions {
		for _, p := range list {
			if topic != h.Topic || p != h.Partition {
				rest[topic] = append(rest[topic], p)
			}
		}
	}
	return human.Partitions(rest)
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// heldPartition is a partition whose last records read_committed consumers do not get yet.
type heldPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Stable is the last stable offset, up to which they read.
	Stable int64 `json:"stable"`
	End    int64 `json:"end"`
	// ProducerID and Epoch are of the transaction that began first; -1 when it has just ended.
	ProducerID int64 `json:"producerId"`
	Epoch      int16 `json:"producerEpoch"`
	// Wrote is when it has last written here.
	Wrote *time.Time `json:"wrote,omitempty"`
	// Transaction is what its coordinator knows. Hanging says that there is none that knows it, Hidden that one may, but that who
	// asks is not told of all transactional ids.
	Transaction *transaction `json:"transaction,omitempty"`
	Hanging     bool         `json:"hanging"`
	Hidden      bool         `json:"hidden,omitempty"`
	// Silent are those of its partitions that have no leader, for which its end has to wait.
	Silent []string `json:"withoutLeader,omitempty"`
	Text   []string `json:"text"`

	first            int64 // where the transaction begins here
	coordinatorEpoch int32
}

func (h *heldPartition) name() string { return fmt.Sprintf("%s-%d", h.Topic, h.Partition) }

func (s transactionCommands) explain() *cobra.Command {
	return &cobra.Command{
		Use:   "explain TOPIC [PARTITION]",
		Short: "Show which transaction blocks read_committed consumers",
		Long: "Consumers with isolation.level=read_committed read a partition only up to its last stable offset: the first record of " +
			"the oldest open transaction. Show that transaction, its age, and what will end it.",
		Example: "  millrace transaction explain orders\n  millrace transaction explain orders 3",
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			var partitions []int32
			if len(args) > 1 {
				index, err := partitionNumber(c, args[1])
				if err != nil {
					return err
				}
				partitions = []int32{index}
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				held, err := k.held(ctx, args[0], partitions)
				if err != nil {
					return err
				}
				if s.json {
					return s.printJSON(map[string]any{"held": held})
				}
				if len(held) == 0 {
					fmt.Fprintf(s.out, "no transaction blocks consumers of %s: they can read all committed records\n", strings.Join(args, "-"))
				}
				for i := range held {
					fmt.Fprintln(s.out, strings.Join(held[i].Text, "\n  "))
				}
				return nil
			})
		},
	}
}

// partitionNumber reads an argument.
func partitionNumber(c *cobra.Command, text string) (int32, error) {
	index, err := strconv.ParseInt(text, 10, 32)
	if err != nil || index < 0 {
		return 0, usageOf(c, fmt.Errorf("%q is not a partition number", text))
	}
	return int32(index), nil
}

// held finds the partitions of a topic in which a transaction holds back consumers; all are looked at if none is named.
func (k groupClient) held(ctx context.Context, topic string, partitions []int32) ([]heldPartition, error) {
	details, err := k.admin.ListTopicsWithInternal(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	}
	d := details[topic]
	if d.Err != nil {
		return nil, onTopic{topic: topic, err: d.Err}
	}
	if partitions == nil {
		partitions = d.Partitions.Numbers()
	}
	// The stable offsets come first: what is written in between makes no partition look held. Partitions without a leader, which are
	// the reason for the errors of some shards, are told below.
	var some *kadm.ShardErrors
	stable, err := k.admin.ListCommittedOffsets(ctx, topic)
	if err != nil && !errors.As(err, &some) {
		return nil, fmt.Errorf("listing last stable offsets: %w", err)
	}
	ends, err := k.admin.ListEndOffsets(ctx, topic)
	if err != nil && !errors.As(err, &some) {
		return nil, fmt.Errorf("listing end offsets: %w", err)
	}
	all, silent := []heldPartition{}, []heldPartition{}
	for _, p := range partitions {
		at, ok := d.Partitions[p]
		if !ok {
			return nil, noPartition(topic, p, len(d.Partitions))
		}
		upTo, err := listed(stable, topic, p)
		end, endErr := listed(ends, topic, p)
		if err = cmp.Or(err, endErr); leaderless(at) || errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.LeaderNotAvailable) {
			silent = append(silent, leaderlessPartition(topic, p))
			continue
		}
		if err != nil {
			return nil, err
		}
		if upTo < end {
			all = append(all, heldPartition{Topic: topic, Partition: p, Stable: upTo, End: end, ProducerID: -1, Epoch: -1})
		}
	}
	all, err = k.holders(ctx, topic, all)
	return append(silent, all...), err
}

// leaderlessPartition is one of which nobody knows what is open in it.
func leaderlessPartition(topic string, p int32) heldPartition {
	h := heldPartition{Topic: topic, Partition: p, Stable: -1, End: -1, ProducerID: -1, Epoch: -1}
	h.Silent = []string{h.name()}
	h.Text = []string{h.name() + ": it has no leader, so its open transactions are unknown",
		"`millrace topic describe " + argument(topic, "TOPIC") + "` lists its replicas: a majority of them must be up"}
	return h
}

func leaderless(p kadm.PartitionDetail) bool {
	return p.Leader < 0 || errors.Is(p.Err, kerr.LeaderNotAvailable)
}

// holders finds the transactions. Partitions whose transactions have ended meanwhile are left out.
func (k groupClient) holders(ctx context.Context, topic string, all []heldPartition) ([]heldPartition, error) {
	if len(all) == 0 {
		return all, nil
	}
	all, err := k.oldest(ctx, topic, all)
	if err != nil || len(all) == 0 {
		return all, err
	}
	ids := map[int64]bool{}
	for i := range all {
		ids[all[i].ProducerID] = true
	}
	known, err := k.transactions(ctx, slices.Sorted(maps.Keys(ids)), nil)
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
	if all, err = k.unknown(ctx, topic, all); err != nil {
		return nil, err
	}
	for i := range all {
		h := &all[i]
		if h.Transaction != nil && h.Transaction.ending() {
			if h.Silent, err = k.silent(ctx, h.Transaction.Partitions); err != nil {
				return nil, err
			}
		}
		h.Text = h.explain(time.Now())
	}
	return all, nil
}

// oldest asks the leaders for the transaction that began first in each partition, and leaves out those without one.
func (k groupClient) oldest(ctx context.Context, topic string, all []heldPartition) ([]heldPartition, error) {
	asked := kadm.TopicsSet{}
	for i := range all {
		asked.Add(topic, all[i].Partition)
	}
	producers, err := k.admin.DescribeProducers(ctx, asked)
	if err != nil {
		return nil, fmt.Errorf("describing the producers of %s: %w", topic, err)
	}
	for i := range all {
		h := &all[i]
		p := producers[topic].Partitions[h.Partition]
		if p.Err != nil {
			return nil, onTopic{topic: topic, err: p.Err, detail: p.ErrMessage}
		}
		h.takeOldest(p.ActiveProducers)
	}
	return slices.DeleteFunc(all, func(h heldPartition) bool { return h.ProducerID < 0 }), nil
}

// unknown looks once more at transactions that no coordinator has told of: they hang only if they are still open, or else they ended
// between the two questions, and are left out.
func (k groupClient) unknown(ctx context.Context, topic string, all []heldPartition) ([]heldPartition, error) {
	var again []heldPartition
	for _, h := range all {
		if h.Transaction == nil {
			again = append(again, heldPartition{Partition: h.Partition, ProducerID: -1})
		}
	}
	if len(again) == 0 {
		return all, nil
	}
	again, err := k.oldest(ctx, topic, again)
	if err != nil {
		return nil, err
	}
	told, err := k.toldOfAll(ctx)
	if err != nil {
		return nil, err
	}
	for i := range all {
		all[i].Hanging, all[i].Hidden = all[i].Transaction == nil && told, all[i].Transaction == nil && !told
	}
	return slices.DeleteFunc(all, func(h heldPartition) bool {
		return h.Transaction == nil && !slices.ContainsFunc(again, func(a heldPartition) bool {
			return a.Partition == h.Partition && a.ProducerID == h.ProducerID && a.first == h.first
		})
	}), nil
}

// toldOfAll says whether brokers tell who asks of every transactional id: they do when they tell of one that nobody has.
func (k groupClient) toldOfAll(ctx context.Context) (bool, error) {
	const nobody = "millrace-transaction-explain-5f0c6d1e"
	_, err := k.describeTransactions(ctx, true, nobody)
	if errors.Is(err, kerr.TransactionalIDAuthorizationFailed) {
		return false, nil
	}
	return err == nil, err
}

// takeOldest notes the producer whose open transaction began first.
func (h *heldPartition) takeOldest(producers kadm.DescribedProducers) {
	h.first = -1
	for _, p := range producers.Sorted() {
		if at := p.CurrentTxnStartOffset; at >= 0 && (h.first < 0 || at < h.first) {
			wrote := time.UnixMilli(p.LastTimestamp).UTC()
			h.first, h.ProducerID, h.Epoch, h.Wrote, h.coordinatorEpoch = at, p.ProducerID, p.ProducerEpoch, &wrote, p.CoordinatorEpoch
		}
	}
}

// silent are the partitions without a leader.
func (k groupClient) silent(ctx context.Context, partitions map[string][]int32) ([]string, error) {
	details, err := k.admin.ListTopicsWithInternal(ctx, sortedKeys(partitions)...)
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

// explain says it in sentences.
func (h *heldPartition) explain(now time.Time) []string {
	text := []string{fmt.Sprintf("%s: read_committed consumers are blocked at offset %d of %d", h.name(), h.Stable, h.End)}
	wrote := "last wrote here " + seconds(max(now.Sub(*h.Wrote).Seconds(), 0)) + " ago"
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
			fmt.Sprintf("abort it with: millrace transaction abort %s %d", argument(h.Topic, "TOPIC"), h.Partition))
	}
	text = append(text, fmt.Sprintf("transactional id %s is %s since %s (%s); its producer %d, epoch %d, %s", printable(t.ID), t.State,
		clock(t.startedMilli()), t.age(), h.ProducerID, h.Epoch, wrote))
	text = append(text, t.fate())
	if len(h.Silent) > 0 {
		text = append(text, "completion is waiting for a leader of "+strings.Join(h.Silent, ", "))
	}
	if others := t.others(h); others != "" {
		text = append(text, "it also blocks: "+others)
	}
	if t.open() {
		text = append(text, "to abort it now: millrace transaction abort "+argument(t.ID, "ID"))
	}
	return text
}

func (t *transaction) startedMilli() int64 {
	if t.Started == nil {
		return 0
	}
	return t.Started.UnixMilli()
}

// others are the partitions of the transaction beside one.
func (t *transaction) others(h *heldPartition) string {
	rest := map[string][]int32{}
	for topic, list := range t.Partitions {
		for _, p := range list {
			if topic != h.Topic || p != h.Partition {
				rest[topic] = append(rest[topic], p)
			}
		}
	}
	return partitionsText(rest)
}

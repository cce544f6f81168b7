package recopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/browse"
)

// maxLatestValues limits the keys that NewerValues holds in memory, at about 80 bytes each.
const maxLatestValues = 1 << 22

// NewerValues finds the keys whose latest records in a topic would end up replaced by older ones of an input. Only the
// input's last record of a key counts, so a copy can be repeated.
type NewerValues struct {
	topic string
	// connect returns a client, which NewerValues closes.
	connect func(context.Context) (admin.Client, error)
	// configsErr is why it is unknown whether the topic keeps only the latest record of a key.
	configsErr error
	limit      int
	seed       maphash.Seed
	// partitions and latest are read when the first record needs them.
	partitions int
	latest     map[digest]latestValue
	// unlistedMillis is the highest timestamp among the records for which latest had no room.
	unlistedMillis int64
	// replaced counts the keys that the input so far would replace. example is one of them, or was.
	replaced int
	example  []byte
	// exampleID is the entry of example in latest.
	exampleID digest
}

// latestValue is the latest record of a key in a partition.
type latestValue struct {
	millis int64
	// hash is 0 for a tombstone.
	hash     uint64
	replaced bool
}

// NewNewerValues returns nil if the topic is neither compacted nor has an upsert table, does not exist, or has configs
// that the user may not read. After any other failure to read them, Add refuses the first copy of a record with a key.
func NewNewerValues(topic kadm.ResourceConfig, connect func(context.Context) (admin.Client, error)) *NewerValues {
	var d destination
	d.setConfigs(topic.Configs)
	if errors.Is(topic.Err, kerr.UnknownTopicOrPartition) || errors.Is(topic.Err, kerr.TopicAuthorizationFailed) {
		return nil
	}
	if topic.Err == nil && !d.compacted && !d.upserts {
		return nil
	}
	return &NewerValues{
		topic: topic.Name, connect: connect, configsErr: topic.Err, limit: maxLatestValues, seed: maphash.MakeSeed(),
	}
}

// Add takes the input's next record, whose partition is -1 if its key's hash decides. written is its timestamp at the
// source, or zero if it is no copy.
func (n *NewerValues) Add(ctx context.Context, r *kgo.Record, written time.Time) error {
	if r.Key == nil || (written.IsZero() && n.latest == nil) {
		return nil
	}
	if n.configsErr != nil {
		return fmt.Errorf("the configs of topic %s cannot be read to see whether it is compacted: %w",
			n.topic, n.configsErr)
	}
	if n.latest == nil {
		if err := n.read(ctx); err != nil {
			return fmt.Errorf("topic %s cannot be read to look for newer values of the keys: %w", n.topic, err)
		}
	}
	partition, millis := int(r.Partition), int64(math.MaxInt64)
	if partition < 0 {
		partition = kgo.StickyKeyPartitioner(nil).ForTopic(n.topic).Partition(r, max(n.partitions, 1))
	}
	if !written.IsZero() {
		millis = written.UnixMilli()
	}
	id := keyID(partition, r.Key)
	here, listed := n.latest[id]
	if !listed {
		if len(n.latest) >= n.limit && millis < n.unlistedMillis {
			return fmt.Errorf("topic %s has more than %d keys, too many to look for newer values", n.topic, n.limit)
		}
		return nil
	}
	replaced := millis < here.millis && n.hash(r.Value) != here.hash
	switch {
	case replaced && !here.replaced:
		n.replaced++
	case !replaced && here.replaced:
		n.replaced--
	}
	here.replaced = replaced
	n.latest[id] = here
	if replaced && !n.latest[n.exampleID].replaced {
		n.example, n.exampleID = slices.Clone(r.Key[:min(len(r.Key), maxNamedKey)]), id
	}
	return nil
}

// IsTopicEmpty reports whether the topic has turned out to have no keys, so that Add has no more effect.
func (n *NewerValues) IsTopicEmpty() bool { return n.latest != nil && len(n.latest) == 0 }

// Replaces reports whether the input would replace a newer record if it ended here.
func (n *NewerValues) Replaces() bool { return n.replaced > 0 }

// Risk describes what Replaces has found.
func (n *NewerValues) Risk() string {
	text := fmt.Sprintf("older records would replace the newer values or tombstones of %s in topic %s",
		human.Count(n.replaced, "key"), n.topic)
	if n.latest[n.exampleID].replaced {
		text += fmt.Sprintf(", such as %q", n.example)
	}
	return text
}

// keyID includes the partition, since a record replaces only those in its own.
func keyID(partition int, key []byte) digest { return digestOf([]byte(strconv.Itoa(partition)), key) }

func (n *NewerValues) hash(value []byte) uint64 {
	if value == nil {
		return 0
	}
	return maphash.Bytes(n.seed, value) | 1
}

// read finds the latest committed record of each key. It fails if a transaction stays open, since that hides some.
func (n *NewerValues) read(ctx context.Context) error {
	k, err := n.connect(ctx)
	if err != nil {
		return err
	}
	defer k.Kafka.Close()
	bounds, err := boundsOf(ctx, k, n.topic)
	if err != nil {
		return err
	}
	n.partitions, n.latest = len(bounds), map[digest]latestValue{}
	next, ends := map[int32]int64{}, map[int32]int64{}
	for at, b := range bounds {
		if b.start < b.end {
			next[at.Partition], ends[at.Partition] = b.start, b.end
		}
	}
	if len(ends) == 0 {
		return nil
	}
	open, err := browse.AwaitTransactions(ctx, k.Kafka, n.topic, ends, time.Now().Add(browse.TransactionWait))
	if err != nil {
		return err
	}
	for partition, stable := range open {
		return browse.OpenTransaction(n.topic, partition, stable)
	}
	return n.scan(ctx, k.Kafka, next, ends)
}

// scan notes the records of some partitions. Unlike logRange.scan, it also ends if the last ones are compacted.
func (n *NewerValues) scan(ctx context.Context, contact *kgo.Client, next, ends map[int32]int64) error {
	from := map[int32]kgo.Offset{}
	for partition, offset := range next {
		from[partition] = kgo.NewOffset().At(offset)
	}
	reader, err := kgo.NewClient(append(slices.Clone(contact.Opts()), kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500*time.Millisecond),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{n.topic: from}))...)
	if err != nil {
		return err
	}
	defer reader.Close()
	for lastRecord := time.Now(); len(ends) > 0; {
		limited, cancel := context.WithTimeout(ctx, time.Second)
		fetches := reader.PollFetches(limited)
		cancel()
		switch err := cmp.Or(ctx.Err(), fetches.Err()); {
		case errors.Is(err, context.DeadlineExceeded) && time.Since(lastRecord) < time.Minute:
			limited, cancel := context.WithTimeout(ctx, time.Minute)
			browse.SkipGaps(limited, contact, n.topic, true, next, ends) // the reader reports a lasting failure
			cancel()
		case err != nil:
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			lastRecord, next[r.Partition] = time.Now(), r.Offset+1
			if !r.Attrs.IsControl() {
				n.note(r)
			}
		})
		maps.DeleteFunc(ends, func(partition int32, end int64) bool { return next[partition] >= end })
	}
	return nil
}

// note takes the next record of a partition of the topic.
func (n *NewerValues) note(r *kgo.Record) {
	if r.Key == nil {
		return
	}
	id, millis := keyID(int(r.Partition), r.Key), r.Timestamp.UnixMilli()
	if _, listed := n.latest[id]; !listed && len(n.latest) >= n.limit {
		n.unlistedMillis = max(n.unlistedMillis, millis)
		return
	}
	n.latest[id] = latestValue{millis: millis, hash: n.hash(r.Value)}
}

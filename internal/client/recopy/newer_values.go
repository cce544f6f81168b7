package recopy

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

const (
	// maxLatestValues limits the keys that NewerValues holds in memory.
	maxLatestValues = 1 << 22
	// keyBytes is about the memory of one key, and reservedKeys is for how many NewerValues reserves memory at once.
	keyBytes     = 112
	reservedKeys = 1024
	// severalValues is the hash of a key whose value depends on an open transaction. It equals that of no value.
	severalValues = 2
	// maxTied limits NewerValues.tied, of which tiedPerKey entries take the memory of one key.
	maxTied    = 1 << 16
	tiedPerKey = 2
)

// NewerValues finds the keys whose latest records in a topic would end up replaced by older ones of an input. Only the
// input's last record of a key counts, so a copy can be repeated. The records of open transactions count as possibly
// the latest.
type NewerValues struct {
	// Reserve, if not nil, is asked for the total memory of the keys before that grows. Once it refuses, Add fails for
	// the records that may be older than a key which has found no room.
	Reserve func(bytes int) bool

	policy Policy
	k      admin.Client
	limit  int
	seed   maphash.Seed
	// logs is nil until the first record needs the topic. latest then has every key that may be newer than sinceMillis.
	logs        map[int32]*comparedLog
	latest      map[digest]latestValue
	sinceMillis int64
	// tied has the values that a record of the same key and millisecond has replaced.
	tied map[tiedValue]struct{}
	// undecided counts the records that a read holds until it finds the markers of their transactions.
	undecided int
	// reserved is the number of keys and undecided records that Reserve has allowed.
	reserved int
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
	offset, millis int64
	// hash is 0 for a tombstone.
	hash uint64
	// open means that the record may yet be aborted, so that millis and hash also cover the ones before it.
	open     bool
	replaced bool
	// reached means that the input has had this record, so that its later lines of the same millisecond are newer.
	reached bool
	// untracked means that NewerValues.tied has had no room for a value of the key.
	untracked bool
}

type tiedValue struct {
	id     digest
	millis int64
	hash   uint64
}

// NewNewerValues returns nil if the topic does not exist, or is known to be neither compacted nor to have an upsert
// table.
func NewNewerValues(k admin.Client, p Policy) *NewerValues {
	if p.NewPartitions > 0 || !p.mayReplaceKeys() {
		return nil
	}
	return &NewerValues{
		policy: p, k: k, limit: maxLatestValues, seed: maphash.MakeSeed(), latest: map[digest]latestValue{},
		tied: map[tiedValue]struct{}{}, sinceMillis: math.MaxInt64,
	}
}

// Prepare reads as much of the topic as records with this timestamp or a later one need. Without it, Add reads all.
func (n *NewerValues) Prepare(ctx context.Context, oldest time.Time) error {
	if n.Covers(oldest) {
		return nil
	}
	err := n.read(ctx, oldest.UnixMilli())
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return &UnreadableError{n.policy}
	case err != nil:
		return fmt.Errorf("topic %s cannot be read now to look for newer values of the keys (%w); "+
			"try again when all its partitions are available", n.policy.Topic, err)
	}
	return nil
}

// Covers reports whether the topic has been read for records with this timestamp.
func (n *NewerValues) Covers(written time.Time) bool { return written.UnixMilli() >= n.sinceMillis }

// UnreadableError means that the user may not read the topic whose values a copy may replace.
type UnreadableError struct{ policy Policy }

func (e *UnreadableError) Error() string {
	return fmt.Sprintf("the records may replace newer values of their keys in topic %s%s, "+
		"and checking that needs READ on it", e.policy.Topic, e.policy.policyDoubt())
}

// Add takes the input's next record, whose partition is -1 if its key's hash decides. written is its timestamp at the
// source, or zero if it is no copy. The record's offset is that at the source, or 0 if unknown.
func (n *NewerValues) Add(ctx context.Context, r *kgo.Record, written time.Time) error {
	if r.Key == nil || (written.IsZero() && n.logs == nil) {
		return nil
	}
	millis := int64(math.MaxInt64)
	if !written.IsZero() {
		millis = written.UnixMilli()
	}
	if millis < n.sinceMillis {
		if err := n.Prepare(ctx, time.UnixMilli(math.MinInt64)); err != nil {
			return err
		}
	}
	id := n.idOf(r)
	here, listed := n.latest[id]
	if !listed {
		if n.unlistedMillis > 0 && millis <= n.unlistedMillis {
			return fmt.Errorf("topic %s has more than %d keys, too many to look for newer values",
				n.policy.Topic, len(n.latest))
		}
		return nil
	}
	line := latestValue{offset: r.Offset, millis: millis, hash: n.hash(r.Value)}
	if line.millis == here.millis && line.hash == here.hash {
		here.reached = true
		n.latest[id] = here
	}
	replaced := line.hash != here.hash && n.mayPrecede(id, line, here)
	n.mark(id, replaced)
	if replaced && !n.latest[n.exampleID].replaced {
		n.example, n.exampleID = slices.Clone(r.Key[:min(len(r.Key), maxNamedKey)]), id
	}
	return nil
}

// mayPrecede reports whether a line may be older than its key's latest record. Timestamps do not order the records of
// one millisecond, so such a line needs other evidence. Either the input has had the latest record, or the line
// continues a copy: its offset is higher, and the topic has not had its value.
func (n *NewerValues) mayPrecede(id digest, line, latest latestValue) bool {
	if line.millis != latest.millis {
		return line.millis < latest.millis
	}
	if latest.reached {
		return false
	}
	_, had := n.tied[tiedValue{id, line.millis, line.hash}]
	return had || latest.untracked || latest.open || line.offset <= latest.offset
}

// mark sets whether the input replaces the value of a listed key.
func (n *NewerValues) mark(id digest, replaced bool) {
	here := n.latest[id]
	switch {
	case replaced == here.replaced:
		return
	case replaced:
		n.replaced++
	default:
		n.replaced--
	}
	here.replaced = replaced
	n.latest[id] = here
}

// IsTopicEmpty reports whether the topic has turned out to have no keys, so that Add has no more effect.
func (n *NewerValues) IsTopicEmpty() bool {
	return n.sinceMillis == math.MinInt64 && len(n.latest) == 0 && n.unlistedMillis == 0
}

// Replaces reports whether the input would replace a newer record if it ended here.
func (n *NewerValues) Replaces() bool { return n.replaced > 0 }

// ReplacesKeyOf is Replaces for the key of one record.
func (n *NewerValues) ReplacesKeyOf(r *kgo.Record) bool {
	return n.replaced > 0 && r.Key != nil && n.latest[n.idOf(r)].replaced
}

// Withdraw forgets the older records of a record's key, which the caller does not write.
func (n *NewerValues) Withdraw(r *kgo.Record) { n.mark(n.idOf(r), false) }

// Risk describes what Replaces has found.
func (n *NewerValues) Risk() string {
	text := fmt.Sprintf("older records would replace the newer values or tombstones of %s in topic %s",
		human.Count(n.replaced, "key"), n.policy.Topic)
	if example := n.latest[n.exampleID]; example.replaced {
		text += fmt.Sprintf(", such as %q", n.example)
		if example.open {
			text += ", which an open transaction has written"
		}
	}
	if n.policy.Err != nil {
		text += n.policy.policyDoubt()
	}
	return text
}

func (n *NewerValues) idOf(r *kgo.Record) digest {
	if r.Partition < 0 {
		return keyID(int(hashKey(r.Key, int32(max(len(n.logs), 1)))), r.Key)
	}
	return keyID(int(r.Partition), r.Key)
}

// keyID includes the partition, since a record replaces only those in its own.
func keyID(partition int, key []byte) digest { return digestOf([]byte(strconv.Itoa(partition)), key) }

func (n *NewerValues) hash(value []byte) uint64 {
	if value == nil {
		return 0
	}
	return maphash.Bytes(n.seed, value) | 1
}

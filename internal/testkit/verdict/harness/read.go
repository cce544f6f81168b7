package harness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/logread"
	"millrace/internal/system/ctxtime"
	"millrace/internal/testkit/verdict"
)

// maxID is the length from which an id is shortened, and completed by a hash.
const maxID = 100

var internalTopics = map[string]bool{"__consumer_offsets": true, "__transaction_state": true, "_schemas": true}

// transaction identifies the open transaction of a producer in a partition.
type transaction struct {
	verdict.Partition
	producer int64
}

// reader reads all topics. It reads uncommitted and follows the transaction markers itself, so that it also sees aborted
// records and those behind an open transaction.
type reader struct {
	client  *kgo.Client
	expect  verdict.Expectation
	feeding bool
	// late is true after the first update: the program gets no time to process later input.
	late     bool
	records  []verdict.Record
	overflow bool
	kept     int // bytes of keys and values
	next     map[verdict.Partition]int64
	open     map[transaction][]int // indexes of records
	seed     maphash.Seed
}

func (r *run) newReader() (*reader, error) {
	client, err := r.client()
	return &reader{client: client, expect: r.Expect, feeding: r.Feed, next: map[verdict.Partition]int64{},
		open: map[transaction][]int{}, seed: maphash.MakeSeed()}, err
}

// update reads up to the current end of every topic, and returns the offsets that the groups had committed before.
func (r *reader) update(ctx context.Context, groups map[string]bool) (committed map[verdict.Partition]int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	for {
		if committed, err = r.committed(ctx, groups); err == nil {
			err = r.readToEnd(ctx)
		}
		if err == nil {
			r.late = true
			return committed, nil
		}
		ctxtime.Sleep(ctx, 100*time.Millisecond)
		if ctx.Err() != nil {
			return nil, fmt.Errorf("reading the topics: %w", err)
		}
	}
}

// committed returns the highest offset of any group. That of a share group is its first unfinished record.
func (r *reader) committed(ctx context.Context, groups map[string]bool) (map[verdict.Partition]int64, error) {
	committed, admin := map[verdict.Partition]int64{}, kadm.NewClient(r.client)
	note := func(topic string, index int32, offset int64, err error) {
		if err == nil && offset >= 0 {
			p := verdict.Partition{Topic: topic, Index: index}
			committed[p] = max(committed[p], offset)
		}
	}
	for group, share := range groups {
		var err error
		if share {
			var described kadm.DescribedShareGroupsOffsets
			described, err = admin.DescribeShareGroupOffsets(ctx, group)
			described[group].Offsets.Each(func(o kadm.ShareOffset) { note(o.Topic, o.Partition, o.StartOffset, o.Err) })
		} else {
			var fetched kadm.OffsetResponses
			fetched, err = admin.FetchOffsets(ctx, group)
			fetched.Each(func(o kadm.OffsetResponse) { note(o.Topic, o.Partition, o.At, o.Err) })
		}
		if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return nil, err
		}
	}
	return committed, nil
}

func (r *reader) readToEnd(ctx context.Context) error {
	admin := kadm.NewClient(r.client)
	starts, startErr := admin.ListStartOffsets(ctx)
	ends, endErr := admin.ListEndOffsets(ctx)
	if err := errors.Join(startErr, endErr, starts.Error(), ends.Error()); err != nil {
		return err
	}
	wanted := map[string][]logread.Range{}
	ends.Each(func(end kadm.ListedOffset) {
		p := verdict.Partition{Topic: end.Topic, Index: end.Partition}
		start, _ := starts.Lookup(p.Topic, p.Index)
		if from := max(start.Offset, r.next[p]); from < end.Offset && !internalTopics[p.Topic] {
			wanted[p.Topic] = append(wanted[p.Topic], logread.Range{Partition: p.Index, From: from, To: end.Offset})
		}
	})
	for _, topic := range slices.Sorted(maps.Keys(wanted)) {
		if err := r.readTopic(ctx, topic, wanted[topic]); err != nil && !r.overflow {
			return fmt.Errorf("topic %s: %w", topic, err)
		}
	}
	return nil
}

var errOverflow = errors.New("too many records")

// readTopic gives up soon, since update tries again with the ends that the partitions have then.
func (r *reader) readTopic(ctx context.Context, topic string, ranges []logread.Range) error {
	if r.overflow {
		return errOverflow
	}
	log := logread.Reader{Client: r.client, Topic: topic}
	o := logread.Options{Markers: true, SkipDeleted: true, Patience: logread.RequestTimeout, ReadAhead: true}
	return log.Read(ctx, ranges, o, func(records []*kgo.Record) error {
		for _, k := range records {
			r.add(k)
		}
		if r.overflow {
			return errOverflow
		}
		return nil
	})
}

func (r *reader) add(k *kgo.Record) {
	p := verdict.Partition{Topic: k.Topic, Index: k.Partition}
	r.next[p] = k.Offset + 1
	txn := transaction{p, k.ProducerID}
	if k.Attrs.IsControl() {
		state := verdict.Aborted
		if bytes.HasSuffix(k.Key, []byte{0, 1}) { // a version, and the type 1 for a commit
			state = verdict.Committed
		}
		for _, i := range r.open[txn] {
			r.records[i].State = state
		}
		delete(r.open, txn)
		return
	}
	if r.overflow = len(r.records) >= verdict.MaxRecords || r.kept > 2*maxBytes; r.overflow {
		return
	}
	input := k.Topic == r.expect.From
	record := verdict.Record{Partition: p, Offset: k.Offset, ID: string(ID(r.expect, k)), Hash: r.hash(k), Timestamp: k.Timestamp.UnixMilli(),
		Producer: k.ProducerID, Fed: input && r.feeding, Late: input && r.late, Null: k.Value == nil}
	if r.expect.Check != "" || (r.expect.Compare != "" && r.expect.IsOutput(k.Topic)) {
		record.Key, record.Value = bytes.Clone(k.Key), bytes.Clone(k.Value)
		r.kept += len(k.Key) + len(k.Value)
	}
	if r.expect.Check != "" && len(k.Headers) > 0 {
		record.Headers = map[string][]byte{}
		for _, h := range k.Headers {
			record.Headers[h.Key] = bytes.Clone(h.Value)
			r.kept += len(h.Key) + len(h.Value)
		}
	}
	if len(record.ID) > maxID {
		record.ID = fmt.Sprintf("%s...%016x", record.ID[:maxID], maphash.String(r.seed, record.ID))
	}
	if k.Attrs.IsTransactional() {
		record.State, r.open[txn] = verdict.Open, append(r.open[txn], len(r.records))
	}
	r.records = append(r.records, record)
}

// ID returns the id of a record, which is empty if it has none.
func ID(e verdict.Expectation, r *kgo.Record) (id []byte) {
	if e.Field != "" {
		return []byte(verdict.Fields(r.Value)[e.Field])
	}
	if e.Header == "" {
		return r.Key
	}
	for _, h := range r.Headers {
		if h.Key == e.Header {
			id = h.Value
		}
	}
	return id
}

func (r *reader) hash(k *kgo.Record) uint64 {
	var h maphash.Hash
	h.SetSeed(r.seed)
	field := func(b []byte) {
		maphash.WriteComparable(&h, len(b))
		h.Write(b)
	}
	field(k.Key)
	field(k.Value)
	for _, header := range k.Headers {
		field([]byte(header.Key))
		field(header.Value)
	}
	return h.Sum64()
}

package recordapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/format/serde"
	"millrace/internal/server/web/rest"
	"millrace/internal/system/ctxtime"
)

const (
	// readTimeout bounds a read's retries while a partition has no leader, and retryPause separates them.
	readTimeout = 15 * time.Second
	retryPause  = 200 * time.Millisecond
	// longPoll is the longest wait of one fetch.
	longPoll = 5 * time.Second
	// pollBytes is how much one poll decompresses before it leaves the other batches to the next.
	pollBytes = 4 << 20
)

// reader reads a topic from a position. It has at most one fetch in flight to each leader.
type reader struct {
	kafka     *kgo.Client
	giveBack  func()
	topic     *rest.Topic
	committed bool
	// fetchBytes limits a leader's response, except for its first batch.
	fetchBytes int32
	position   position
	// deleted has the offsets that the position has passed because they were deleted.
	deleted []deletion
	// interrupt, if not nil, ends the wait of a poll.
	interrupt <-chan struct{}

	// fetching has the function that cancels each leader's fetch.
	fetching  map[int32]context.CancelFunc
	responses chan fetched
	// retrying is the retriable error of the last poll, after which the leaders are looked up again.
	retrying error
}

type fetched struct {
	leader     int32
	partitions []kmsg.FetchResponseTopicPartition
	err        error
}

// run is what a poll found in one partition. next is beyond the last record if transaction markers or aborted records follow.
type run struct {
	at      *cursor
	records []*kgo.Record
	next    int64
	// deleted is set if next is the start of the log.
	deleted bool
}

// openReader returns a reader without a position, which the caller closes.
func (c *call) openReader(ctx context.Context, fetchBytes int) (*reader, error) {
	isolation := cmp.Or(c.query.Get("isolation"), "read_committed")
	if isolation != "read_committed" && isolation != "read_uncommitted" {
		return nil, invalid("isolation must be read_committed or read_uncommitted, not %.100q", isolation)
	}
	if err := rest.CheckQuota(c.user); err != nil {
		return nil, err
	}
	k, giveBack, err := c.clients.take(c.user)
	if err != nil {
		return nil, err
	}
	t, err := rest.FindTopic(ctx, k, c.topic, http.StatusNotFound)
	if err != nil {
		giveBack()
		return nil, err
	}
	return &reader{kafka: k, giveBack: giveBack, topic: t, committed: isolation == "read_committed", fetchBytes: int32(fetchBytes),
		fetching: map[int32]context.CancelFunc{}, responses: make(chan fetched)}, nil
}

func (r *reader) close() {
	r.cancelFetches()
	r.giveBack()
}

// cancelFetches must precede a change of the position or the leaders from outside a poll.
func (r *reader) cancelFetches() {
	for _, cancel := range r.fetching {
		cancel()
	}
	for range r.fetching {
		<-r.responses
	}
	clear(r.fetching)
}

// refresh looks up the leaders again. It fails only for errors that a retry does not cure.
func (r *reader) refresh(ctx context.Context) error {
	t, err := rest.FindTopic(ctx, r.kafka, *r.topic.Topic, http.StatusNotFound)
	switch {
	case err != nil && explain(err).Status != http.StatusServiceUnavailable:
		return err
	case err != nil || (len(t.Partitions) < len(r.topic.Partitions) && t.TopicID == r.topic.TopicID): // from a broker that lags
		return nil
	case t.TopicID != r.topic.TopicID:
		return refuse(http.StatusNotFound, "topic %s was deleted", *t.Topic)
	}
	if !slices.EqualFunc(t.Partitions, r.topic.Partitions, func(a, b rest.Partition) bool { return a.Leader == b.Leader }) {
		r.cancelFetches()
	}
	r.topic = t
	return nil
}

// poll passes records to deliver, oldest first, until that returns false. The position is then already past the record.
// Without a wait it reads from all leaders, otherwise from the first that responds. It reports whether the position has moved.
func (r *reader) poll(ctx context.Context, wait time.Duration, deliver func(*kgo.Record) bool) (moved bool, err error) {
	if r.retrying != nil {
		if err := r.refresh(ctx); err != nil {
			return false, err
		}
		r.retrying = nil
	}
	r.startFetches(ctx, wait)
	var responses []fetched
	for len(r.fetching) > 0 && (wait == 0 || responses == nil) {
		select {
		case f := <-r.responses:
			r.fetching[f.leader]()
			delete(r.fetching, f.leader)
			responses = append(responses, f)
		case <-r.interrupt:
			return false, nil
		}
	}
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	runs, err := r.decode(ctx, responses)
	if err != nil {
		return false, err
	}
	moved = len(runs) > 0
	for len(runs) > 0 {
		oldest := 0
		for i := range runs {
			if runs[i].before(&runs[oldest]) {
				oldest = i
			}
		}
		u := &runs[oldest]
		if u.deleted {
			r.noteDeleted(*u.at, u.next)
		}
		if len(u.records) == 0 {
			u.at.offset = u.next
			runs = slices.Delete(runs, oldest, oldest+1)
			continue
		}
		record := u.records[0]
		if u.records, u.at.offset = u.records[1:], record.Offset+1; len(u.records) == 0 {
			u.at.offset = u.next
		}
		if !deliver(record) {
			break
		}
	}
	return moved, nil
}

func (u *run) before(v *run) bool {
	if len(u.records) == 0 || len(v.records) == 0 {
		return len(u.records) == 0
	}
	return cmp.Or(u.records[0].Timestamp.Compare(v.records[0].Timestamp), cmp.Compare(u.at.partition, v.at.partition)) < 0
}

func (r *reader) startFetches(ctx context.Context, wait time.Duration) {
	byLeader := map[int32][]kmsg.FetchRequestTopicPartition{}
	for _, i := range rand.Perm(len(r.position)) { // the first partitions may fill a response
		at := r.position[i]
		if leader := r.topic.Partitions[at.partition].Leader; r.fetching[leader] == nil {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition, p.FetchOffset, p.PartitionMaxBytes = at.partition, at.offset, r.fetchBytes
			byLeader[leader] = append(byLeader[leader], p)
		}
	}
	for leader, partitions := range byLeader {
		q := kmsg.NewPtrFetchRequest()
		q.MaxWaitMillis, q.MinBytes, q.MaxBytes = int32(min(wait, longPoll).Milliseconds()), 1, r.fetchBytes
		q.Topics = []kmsg.FetchRequestTopic{{Topic: *r.topic.Topic, TopicID: r.topic.TopicID, Partitions: partitions}}
		if r.committed {
			q.IsolationLevel = 1
		}
		ctx, cancel := context.WithCancel(ctx)
		r.fetching[leader] = cancel
		go func() { r.responses <- fetch(ctx, r.kafka, leader, q) }()
	}
}

// fetch pauses after a failure, so that retries do not spin while other leaders are still read.
func fetch(ctx context.Context, k *kgo.Client, leader int32, q *kmsg.FetchRequest) fetched {
	f := fetched{leader: leader, err: kerr.LeaderNotAvailable}
	if leader >= 0 {
		var a *kmsg.FetchResponse
		if a, f.err = q.RequestWith(ctx, k.Broker(int(leader))); f.err == nil {
			f.err = kerr.ErrorForCode(a.ErrorCode)
			for _, t := range a.Topics {
				f.partitions = append(f.partitions, t.Partitions...)
			}
		}
	}
	if f.err != nil || slices.ContainsFunc(f.partitions, func(p kmsg.FetchResponseTopicPartition) bool { return p.ErrorCode != 0 }) {
		_ = ctxtime.Sleep(ctx, retryPause) // the caller checks the context
	}
	return f
}

// decode returns the runs that move the position.
func (r *reader) decode(ctx context.Context, responses []fetched) (runs []run, err error) {
	limited := serde.LimitDecompression(r.kafka, pollBytes)
	o := kgo.ProcessFetchPartitionOpts{Topic: *r.topic.Topic}
	if r.committed {
		o.IsolationLevel = kgo.ReadCommitted()
	}
	for _, f := range responses {
		r.retrying = cmp.Or(r.retrying, f.err)
		for i := range f.partitions {
			at := r.position.find(f.partitions[i].Partition)
			o.Partition, o.Offset = at.partition, at.offset
			p, next := kgo.ProcessFetchPartition(o, &f.partitions[i], limited, nil)
			switch {
			case next > at.offset: // an error after these records recurs in the next poll
				runs = append(runs, run{at: at, records: p.Records, next: next})
			case p.Err == nil, errors.Is(p.Err, serde.ErrEnough):
			case errors.Is(p.Err, kerr.OffsetOutOfRange):
				first, err := r.listOffsets(ctx, []rest.TopicPartition{{Topic: o.Topic, Partition: at.partition}}, rest.Earliest, false)
				r.retrying = cmp.Or(r.retrying, err)
				if err == nil && first[0].offset <= at.offset {
					return nil, beyondEnd(*at)
				} else if err == nil { // retention has passed the position
					runs = append(runs, run{at: at, next: first[0].offset, deleted: true})
				}
			case kerr.IsRetriable(p.Err):
				r.retrying = p.Err
			case f.partitions[i].ErrorCode != 0:
				return nil, fmt.Errorf("partition %d: %w", at.partition, p.Err)
			default:
				return nil, refuse(http.StatusInternalServerError, "cannot read the batch at %v: %v", position{*at}, p.Err)
			}
		}
	}
	return runs, nil
}

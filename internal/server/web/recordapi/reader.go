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

	"millrace/internal/client/logread"
	"millrace/internal/format/schema"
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
	// decoder has the memory of the last poll's records, or is nil.
	decoder *logread.Decoder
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
	r.releaseRecords()
	r.giveBack()
}

func (r *reader) releaseRecords() {
	if r.decoder != nil {
		r.decoder.Release()
	}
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
	r.releaseRecords()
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
	byLeader := map[int32][]logread.Position{}
	for _, i := range rand.Perm(len(r.position)) { // the first partitions may fill a response
		at := r.position[i]
		if leader := r.topic.Partitions[at.partition].Leader; r.fetching[leader] == nil {
			p := logread.Position{Partition: at.partition, Offset: at.offset, MaxBytes: r.fetchBytes}
			byLeader[leader] = append(byLeader[leader], p)
		}
	}
	log := &logread.Reader{Client: r.kafka, Topic: *r.topic.Topic, ID: r.topic.TopicID, Committed: r.committed}
	for leader, positions := range byLeader {
		q := logread.Request{Leader: leader, Positions: positions, MaxBytes: r.fetchBytes, Wait: min(wait, longPoll)}
		ctx, cancel := context.WithCancel(ctx)
		r.fetching[leader] = cancel
		go func() { r.responses <- fetch(ctx, log, q) }()
	}
}

// fetch pauses after a failure, so that retries do not spin while other leaders are still read.
func fetch(ctx context.Context, log *logread.Reader, q logread.Request) fetched {
	a, err := log.FetchFrom(ctx, q)
	f := fetched{q.Leader, a.Partitions, err}
	if f.err != nil || slices.ContainsFunc(f.partitions, func(p kmsg.FetchResponseTopicPartition) bool { return p.ErrorCode != 0 }) {
		_ = ctxtime.Sleep(ctx, retryPause) // the caller checks the context
	}
	return f
}

// decode returns the runs that move the position.
func (r *reader) decode(ctx context.Context, responses []fetched) (runs []run, err error) {
	r.decoder = logread.NewDecoder(ctx, r.kafka, pollBytes)
	o := logread.Selection{Topic: *r.topic.Topic, Committed: r.committed}
	for _, f := range responses {
		r.retrying = cmp.Or(r.retrying, f.err)
		for i := range f.partitions {
			at := r.position.find(f.partitions[i].Partition)
			o.Offset = at.offset
			records, next, err := r.decoder.Decode(&f.partitions[i], o)
			switch {
			case next > at.offset: // an error after these records recurs in the next poll
				runs = append(runs, run{at: at, records: records, next: next})
			case err == nil:
			case errors.Is(err, schema.ErrBusy):
				return nil, err
			case errors.Is(err, kerr.OffsetOutOfRange):
				first, err := r.listOffsets(ctx, []rest.TopicPartition{{Topic: o.Topic, Partition: at.partition}}, rest.Earliest, false)
				r.retrying = cmp.Or(r.retrying, err)
				if err == nil && first[0].offset <= at.offset {
					return nil, beyondEnd(*at)
				} else if err == nil { // retention has passed the position
					runs = append(runs, run{at: at, next: first[0].offset, deleted: true})
				}
			case kerr.IsRetriable(err):
				r.retrying = err
			case f.partitions[i].ErrorCode != 0:
				return nil, fmt.Errorf("partition %d: %w", at.partition, err)
			default:
				return nil, refuse(http.StatusInternalServerError, "cannot read the batch at %v: %v", position{*at}, err)
			}
		}
	}
	return runs, nil
}

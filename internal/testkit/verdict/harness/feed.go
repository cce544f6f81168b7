package harness

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/system/ctxtime"
	"millrace/internal/testkit/simguest"
	"millrace/internal/testkit/verdict"
)

const (
	// feedInterval is the time between generated records.
	feedInterval = 25 * time.Millisecond
	// guestFeedInterval makes a guest of `millrace sim test` write the same records in groups. Its run takes as long as
	// the requests take to compute, and most programs would commit each single record.
	guestFeedInterval = 200 * time.Millisecond
	// After feedAhead without progress, or with more than maxBacklog records waiting, the input slows down to a record per
	// second, so that a slow program neither uses up a file nor falls far behind.
	feedAhead  = time.Second
	maxBacklog = 60
	// stepTime is about how long a step takes. The rest of a file is spread over the rest of the plan.
	stepTime = 3 * time.Second
	// usualSteps estimates a round before the program's cycle is known.
	usualSteps = 30
	// abortedRecords is the size of the transaction that feedAborted writes.
	abortedRecords = 2
)

// feeder writes the input topic while faults are injected.
type feeder struct {
	r      *run
	client *kgo.Client
	// steps is how many are left in the plan. urgent is set while the harness waits for a rare request.
	steps  atomic.Int64
	urgent atomic.Bool
	failed atomic.Pointer[error]
	stop   context.CancelFunc
	pacer  sync.WaitGroup

	sending sync.Mutex
	// sent has the records with their partitions and timestamps, so that a calm run gets the same.
	sent []*kgo.Record

	mu   sync.Mutex
	ends map[verdict.Partition]int64 // of the acknowledged records
}

func (r *run) newFeeder() (*feeder, error) {
	client, err := r.client(kgo.DefaultProduceTopic(r.Expect.From), kgo.ProducerLinger(2*time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MaxBufferedRecords(verdict.MaxRecords))
	if err != nil {
		return nil, err
	}
	f := &feeder{r: r, client: client, ends: map[verdict.Partition]int64{}, stop: func() {}}
	f.steps.Store(int64(r.Rounds * usualSteps))
	return f, nil
}

// start writes records steadily until finish.
func (f *feeder) start(ctx context.Context) {
	ctx, f.stop = context.WithCancel(ctx)
	interval := feedInterval
	if _, simulated := simguest.Seed(); simulated {
		interval = guestFeedInterval
	}
	f.pacer.Go(func() {
		for due := 1.0; ctx.Err() == nil && !f.exhausted(); ctxtime.Sleep(ctx, interval) {
			for due += f.rate() * interval.Seconds(); due >= 1; due-- {
				f.send(1)
			}
		}
	})
}

// rate returns the records per second.
func (f *feeder) rate() float64 {
	rate := 1 / feedInterval.Seconds()
	if f.r.Input != nil {
		rate = max(1, float64(f.allowance())/(stepTime+f.r.seen.cycle().commit().interval).Seconds())
		if f.urgent.Load() {
			rate *= 3
		}
	}
	s := f.r.seen.status()
	last := max(s.progressAt, s.readAt)
	idle := last > 0 && f.r.seen.now()-last > verdict.Time(feedAhead)
	if idle || f.backlog() > maxBacklog+int(rate*f.r.seen.cycle().commitInterval().Seconds()) {
		return 1
	}
	return rate
}

// allowance is how many records of a file one step may use.
func (f *feeder) allowance() int { return f.left() / int(f.steps.Load()+4) }

func (f *feeder) left() int {
	f.sending.Lock()
	defer f.sending.Unlock()
	return len(f.r.Input) - len(f.sent)
}

// exhausted reports whether no more input will come. A nil feeder has none.
func (f *feeder) exhausted() bool { return f == nil || (f.r.Input != nil && f.left() == 0) }

// endOffsets returns the end of each partition of the input. A nil feeder knows none.
func (f *feeder) endOffsets() map[verdict.Partition]int64 {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.ends)
}

// backlog counts the uncommitted records in the partitions that have a committed offset.
func (f *feeder) backlog() (n int) {
	committed := f.r.seen.positions().committed
	for p, end := range f.endOffsets() {
		if offset, ok := committed[p]; ok {
			n += int(max(0, end-offset))
		}
	}
	return n
}

// affordable limits a number of additional records to what a file can spare.
func (f *feeder) affordable(n int) int {
	switch {
	case f == nil:
		return 0
	case f.r.Input != nil:
		return min(n, max(2, f.allowance()*n/40), max(2, 2*f.allowance()))
	}
	return n
}

// burst writes up to n additional records, so that a fault meets a program with work in hand.
func (f *feeder) burst(n int) { f.send(f.affordable(n)) }

func (f *feeder) send(count int) {
	if count == 0 {
		return
	}
	f.sending.Lock()
	defer f.sending.Unlock()
	for ; count > 0 && (f.r.Input == nil || len(f.sent) < len(f.r.Input)); count-- {
		record := f.record(len(f.sent))
		kept := record
		f.sent = append(f.sent, &kept)
		id := string(ID(f.r.Expect, &record))
		if f.r.Input == nil && f.r.Generate == nil {
			id = fmt.Sprint("record-", len(f.sent))
		}
		f.r.seen.expectOutput(id)
		f.client.Produce(context.Background(), &record, func(r *kgo.Record, err error) { f.acknowledged(id, r, err) })
	}
}

// record returns the input record with an index.
func (f *feeder) record(i int) (record kgo.Record) {
	switch r := f.r; {
	case r.reference > 0:
		return *r.Input[i]
	case r.Input != nil:
		record = kgo.Record{Key: r.Input[i].Key, Value: r.Input[i].Value, Headers: r.Input[i].Headers}
	case r.Generate != nil && r.abortedInput:
		record = *r.Generate(abortedRecords + i + 1)
	case r.Generate != nil:
		record = *r.Generate(i + 1)
	default:
		record = *generated(r.Expect, "record", i+1)
		if r.Keys > 0 {
			record.Key = fmt.Appendf(nil, "key-%d", i%r.Keys+1)
			// Later records of a key would overwrite a loss, or make up for it.
			if r.Expect.Compare == verdict.CompareLast && rand.New(rand.NewPCG(r.Seed, uint64(i))).IntN(2) == 0 {
				record.Key = fmt.Appendf(nil, "key-%d", r.Keys+i+1)
			}
		}
	}
	record.Timestamp, record.Partition = time.Now(), int32(i)%f.r.Partitions
	if record.Key != nil {
		record.Partition = int32(kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&record, int(f.r.Partitions)))
	}
	return record
}

func (f *feeder) acknowledged(id string, r *kgo.Record, err error) {
	if err != nil {
		f.failed.CompareAndSwap(nil, &err)
		return
	}
	p := verdict.Partition{Topic: r.Topic, Index: r.Partition}
	f.r.seen.locate(id, position{p, r.Offset})
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ends[p] = r.Offset + 1
}

// generated returns a record that has its id in the key, the value, and the declared header.
func generated(e verdict.Expectation, prefix string, n int) *kgo.Record {
	id := fmt.Sprintf("%s-%d", prefix, n)
	r := &kgo.Record{Key: []byte(id), Value: fmt.Appendf(nil, `{"id":%q,"n":%d}`, id, n)}
	if e.Header != "" {
		r.Headers = []kgo.RecordHeader{{Key: e.Header, Value: []byte(id)}}
	}
	return r
}

// finish writes the rest of a file, and waits until all input is acknowledged.
func (f *feeder) finish(ctx context.Context) error {
	f.stop()
	f.pacer.Wait()
	f.send(len(f.r.Input))
	return f.flush(ctx)
}

func (f *feeder) flush(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	err := f.client.Flush(ctx)
	if failed := f.failed.Load(); failed != nil {
		err = *failed
	}
	if err != nil {
		return fmt.Errorf("writing the input: %w", err)
	}
	return nil
}

func (f *feeder) close() {
	f.stop()
	f.client.Close()
	f.pacer.Wait()
}

// feedAborted writes records in a transaction that it aborts. An exactly-once program must not process them.
func (r *run) feedAborted(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	client, err := r.client(kgo.DefaultProduceTopic(r.Expect.From), kgo.TransactionalID("millrace-chaos-input"))
	if err != nil {
		return err
	}
	defer client.Close()
	records := make([]*kgo.Record, abortedRecords)
	for i := range records {
		records[i] = generated(r.Expect, "aborted", i+1)
		if r.Generate != nil {
			records[i] = r.Generate(i + 1)
		}
	}
	if err = client.BeginTransaction(); err == nil {
		err = client.ProduceSync(ctx, records...).FirstErr()
		err = errors.Join(err, client.EndTransaction(ctx, kgo.TryAbort))
	}
	if err != nil {
		return fmt.Errorf("writing aborted input: %w", err)
	}
	return nil
}

package benchcmd

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/recordcmd"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// options are the flags of bench.
type options struct {
	topic       string
	partitions  int32
	replicas    int16
	records     int64
	seconds     float64
	size        int
	rate        float64
	acks        string
	compression string
}

// Command returns `millrace bench`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "bench",
		Short: "Benchmark Millrace or any Kafka-compatible cluster",
		Long: "Benchmark a cluster with records of random bytes: write throughput (produce), read throughput (consume), end-to-end " +
			"latency at a fixed rate (latency), or transactions (txn). The topic is created if it does not exist, and is not deleted " +
			"afterwards.",
	}
	cli.Family(c)
	c.AddCommand(produceCommand(s), consumeCommand(s), latencyCommand(s), txnCommand(s))
	return c
}

// commonFlags adds the flags that all benchmarks share.
func commonFlags(s *cli.Session, c *cobra.Command, o *options, records int64) {
	s.ClientFlags(c)
	f := c.Flags()
	f.StringVar(&o.topic, "topic", "millrace-bench", "topic to use; created if it does not exist")
	f.Int32VarP(&o.partitions, "partitions", "p", 4, "partition count, if the topic is created")
	f.Int16Var(&o.replicas, "replicas", -1, "replication factor, if the topic is created (-1: the cluster default)")
	f.Int64Var(&o.records, "records", records, "stop after this many records (0: no limit)")
	f.Float64Var(&o.seconds, "seconds", 0, "stop after this many seconds (0: no limit)")
}

func (o *options) writeFlags(c *cobra.Command) {
	f := c.Flags()
	f.IntVar(&o.size, "size", 1024, "size of a record value in bytes")
	f.StringVar(&o.acks, "acks", "all", "all, 1 or 0")
	f.StringVar(&o.compression, "compression", "none", "none, gzip, snappy, lz4 or zstd; the random payload is incompressible")
}

func (o *options) validate() error {
	switch {
	case o.records < 0 || o.seconds < 0 || o.rate < 0:
		return errors.New("--records, --seconds and --rate must not be negative")
	case o.records == 0 && o.seconds == 0:
		return errors.New("one of --records and --seconds must be positive")
	case o.size < 8 || o.size > 900_000:
		return errors.New("--size must be 8 to 900000 bytes")
	case o.partitions < 1:
		return errors.New("--partitions must be at least 1")
	}
	return nil
}

func produceCommand(s *cli.Session) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:         "produce",
		Short:       "Measure produce throughput, at full speed or at a fixed rate",
		Example:     "  millrace bench produce --records 5000000 --size 1000\n  millrace bench produce --seconds 30 --acks 1 --compression zstd",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.validate(); err != nil {
				return cli.Usage(c, err)
			}
			return benchProduce(c.Context(), s, o, false)
		},
	}
	commonFlags(s, c, &o, 1_000_000)
	o.writeFlags(c)
	c.Flags().Float64Var(&o.rate, "rate", 0, "records per second (0: no limit)")
	cli.AcceptRate(c.Flags().Lookup("rate"), false)
	return c
}

func latencyCommand(s *cli.Session) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "latency",
		Short: "Measure end-to-end latency at a fixed produce rate",
		Long: "Produce records at a fixed rate and consume them. Latency is measured from the time a record was due, not from the time " +
			"it was sent, so a stall of one second counts against every record due in that second. This avoids coordinated omission.",
		Example:     "  millrace bench latency --rate 2000 --seconds 30",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			if o.seconds == 0 && o.records == 0 {
				o.seconds = 10
			}
			err := o.validate()
			if err == nil && o.rate <= 0 {
				err = errors.New("--rate must be positive")
			}
			if err != nil {
				return cli.Usage(c, err)
			}
			return benchProduce(c.Context(), s, o, true)
		},
	}
	commonFlags(s, c, &o, 0)
	o.writeFlags(c)
	c.Flags().Float64Var(&o.rate, "rate", 1000, "records per second")
	cli.AcceptRate(c.Flags().Lookup("rate"), false)
	return c
}

func consumeCommand(s *cli.Session) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:         "consume",
		Short:       "Measure consume throughput from the start of the topic",
		Example:     "  millrace bench consume --records 5000000",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			o.size = 8
			if err := o.validate(); err != nil {
				return cli.Usage(c, err)
			}
			return benchConsume(c.Context(), s, o)
		},
	}
	commonFlags(s, c, &o, 1_000_000)
	return c
}

// ensureTopic creates the topic unless it exists.
func ensureTopic(ctx context.Context, s *cli.Session, o *options) error {
	return s.Do(ctx, func(ctx context.Context, k admin.Client) error {
		r, err := k.Admin.CreateTopic(ctx, o.partitions, o.replicas, nil, o.topic)
		if errors.Is(err, kerr.TopicAlreadyExists) || errors.Is(r.Err, kerr.TopicAlreadyExists) {
			return nil
		}
		if err == nil {
			err = r.Err
		}
		if err != nil {
			return admin.TopicError{Topic: o.topic, Err: err, Detail: r.ErrMessage}
		}
		return nil
	})
}

// latencies are recorded by one goroutine at a time.
type latencies struct{ h *hdrhistogram.Histogram }

// maxLatency is the histogram's upper limit; longer latencies are clamped to it.
const maxLatency = 10 * time.Minute

func newLatencies() latencies {
	return latencies{hdrhistogram.New(1, int64(maxLatency/time.Microsecond), 3)}
}

func (t latencies) record(d time.Duration) {
	t.h.RecordValue(min(max(int64(d/time.Microsecond), 1), int64(maxLatency/time.Microsecond)))
}

// Percentiles are latencies in milliseconds.
type Percentiles struct {
	Mean float64 `json:"mean"`
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99.9"`
	Max  float64 `json:"max"`
}

func (t latencies) percentiles() *Percentiles {
	at := func(p float64) float64 { return float64(t.h.ValueAtQuantile(p)) / 1000 }
	return &Percentiles{t.h.Mean() / 1000, at(50), at(90), at(99), at(99.9), float64(t.h.Max()) / 1000}
}

func (p *Percentiles) String() string {
	return fmt.Sprintf("mean %.2f ms, p50 %.2f, p90 %.2f, p99 %.2f, p99.9 %.2f, max %.2f", p.Mean, p.P50, p.P90, p.P99, p.P999, p.Max)
}

// Result is the output of a produce, consume or latency benchmark.
type Result struct {
	Topic            string       `json:"topic"`
	Records          int64        `json:"records"`
	Failed           int64        `json:"failed"`
	Seconds          float64      `json:"seconds"`
	RecordsPerSecond float64      `json:"recordsPerSecond"`
	MBPerSecond      float64      `json:"mbPerSecond"`
	Acknowledged     *Percentiles `json:"acknowledgedMs,omitempty"`
	Read             *Percentiles `json:"readMs,omitempty"`
	Late             int64        `json:"late,omitempty"`
}

func printResult(s *cli.Session, m Result, verb string) error {
	if s.JSON {
		return s.PrintJSON(m)
	}
	fmt.Fprintf(s.Out, "%s %s in %.1f s: %.0f records/s, %.1f MB/s\n", verb, human.Count(int(m.Records), "record"), m.Seconds, m.RecordsPerSecond, m.MBPerSecond)
	if m.Acknowledged != nil {
		fmt.Fprintf(s.Out, "acknowledged after: %v\n", m.Acknowledged)
	}
	if m.Read != nil {
		fmt.Fprintf(s.Out, "read after:         %v\n", m.Read)
	}
	if m.Late > 0 {
		fmt.Fprintf(s.Out, "%s sent more than 10 ms late: the benchmark client or its machine cannot sustain the rate\n", human.Count(int(m.Late), "record"))
	}
	return nil
}

// benchRun is one run of produce or latency.
type benchRun struct {
	s        *cli.Session
	o        options
	began    time.Time
	acked    chan ack
	total    atomic.Int64 // acknowledged
	late     int64
	open     sync.WaitGroup // unacknowledged records
	payloads [][]byte
}

// ack is the outcome of one record.
type ack struct {
	took time.Duration
	err  error
}

func benchProduce(ctx context.Context, s *cli.Session, o options, readBack bool) error {
	opts, err := recordcmd.ProducerOptions(o.topic, o.compression, o.acks)
	if err != nil {
		return cli.UsageError{Err: err, Command: "millrace bench"}
	}
	if err := ensureTopic(ctx, s, &o); err != nil {
		return err
	}
	opts = append(opts, kgo.MaxBufferedRecords(100_000), kgo.MaxBufferedBytes(256<<20), kgo.ProducerBatchMaxBytes(recordcmd.DefaultBatch))
	if !readBack {
		opts = append(opts, kgo.ProducerLinger(5*time.Millisecond))
	}
	c, err := s.Connect(ctx, opts...)
	if err != nil {
		return err
	}
	defer c.Close()
	r := &benchRun{s: s, o: o, acked: make(chan ack, 4096)}
	for range 64 {
		b := make([]byte, o.size)
		for i := range b {
			b[i] = byte(rand.Uint32())
		}
		r.payloads = append(r.payloads, b)
	}
	var reader *benchReader
	if readBack {
		if reader, err = startReader(ctx, s, o.topic); err != nil {
			return err
		}
		defer reader.close()
	}
	r.began = time.Now()
	if reader != nil {
		go reader.run(r.began)
	}
	m, err := r.produce(ctx, c)
	if err != nil {
		return err
	}
	if reader != nil {
		m.Read = reader.await(ctx, m.Records)
	}
	return printResult(s, m, "wrote")
}

// produce sends records until the limit, and waits for their acknowledgements.
func (r *benchRun) produce(ctx context.Context, c *kgo.Client) (Result, error) {
	m := Result{Topic: r.o.topic}
	result := make(chan error, 1)
	latency := newLatencies()
	go func() {
		var first error
		for a := range r.acked {
			if a.err != nil {
				m.Failed++
				if first == nil {
					first = a.err
				}
				continue
			}
			m.Records++
			latency.record(a.took)
		}
		result <- first
	}()
	progress := cli.Progress{Noun: "record", Done: &r.total}
	progress.SetGoal(r.o.records, r.o.seconds)
	stop := r.s.ShowProgress(progress)
	r.send(ctx, c)
	flushErr := c.Flush(ctx)
	took := time.Since(r.began)
	stop()
	if flushErr != nil {
		c.Close() // which fails the outstanding records
	}
	r.open.Wait()
	close(r.acked)
	if err := <-result; err != nil {
		cause := admin.NewClient(c, r.s.OptionalTimeout()).ExplainProduce(ctx, r.o.topic, err)
		return m, cmp.Or[error](cause, admin.TopicError{Topic: r.o.topic, Err: err})
	}
	if flushErr != nil {
		return m, flushErr
	}
	m.Seconds = took.Seconds()
	m.RecordsPerSecond = float64(m.Records) / m.Seconds
	m.MBPerSecond = m.RecordsPerSecond * float64(r.o.size) / 1e6
	m.Acknowledged, m.Late = latency.percentiles(), r.late
	return m, nil
}

// send produces each record when it is due. The value carries the due time, in nanoseconds since the start.
func (r *benchRun) send(ctx context.Context, c *kgo.Client) {
	end := time.Duration(r.o.seconds * float64(time.Second))
	for n := int64(0); (r.o.records == 0 || n < r.o.records) && ctx.Err() == nil; n++ {
		now := time.Since(r.began)
		due := now
		if r.o.rate > 0 {
			due = time.Duration(float64(n) / r.o.rate * float64(time.Second))
			if wait := due - now; wait > 0 {
				time.Sleep(wait)
			} else if wait < -10*time.Millisecond {
				r.late++
			}
		}
		if end > 0 && due >= end {
			return
		}
		value := append([]byte(nil), r.payloads[n%int64(len(r.payloads))]...)
		binary.BigEndian.PutUint64(value, uint64(due))
		r.open.Add(1)
		c.Produce(ctx, &kgo.Record{Topic: r.o.topic, Value: value}, func(_ *kgo.Record, err error) {
			if err == nil {
				r.total.Add(1)
			}
			r.acked <- ack{time.Since(r.began) - due, err}
			r.open.Done()
		})
	}
}

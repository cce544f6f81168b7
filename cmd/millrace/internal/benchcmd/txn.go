package benchcmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// benchTxn is one invocation of bench txn.
type benchTxn struct {
	*cli.Session
	options
	each, producers int
}

func txnCommand(s *cli.Session) *cobra.Command {
	o := benchTxn{Session: s}
	c := &cobra.Command{
		Use:   "txn",
		Short: "Measure transaction throughput and commit latency",
		Long: "Produce records in consecutive transactions and commit each one. Commit latency runs from the acknowledgement of a " +
			"transaction's last record to the coordinator's commit decision.",
		Example:     "  millrace bench txn --each 10 --producers 50 --seconds 30",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			if o.records == 0 && o.seconds == 0 {
				o.seconds = 10
			}
			err := o.validate()
			if err == nil && (o.each < 1 || o.each > 100_000 || o.producers < 1 || o.producers > 10_000) {
				err = errors.New("--each must be 1 to 100000, and --producers 1 to 10000")
			}
			if err != nil {
				return cli.Usage(c, err)
			}
			return o.run(c.Context())
		},
	}
	commonFlags(s, c, &o.options, 0)
	c.Flags().IntVar(&o.size, "size", 1024, "size of a record value in bytes")
	c.Flags().IntVar(&o.each, "each", 10, "records per transaction")
	c.Flags().IntVar(&o.producers, "producers", 1, "concurrent producers, each with its own transactional ID")
	return c
}

// TransactionResult is the output of bench txn.
type TransactionResult struct {
	Topic                 string       `json:"topic"`
	Transactions          int64        `json:"transactions"`
	Records               int64        `json:"records"`
	Seconds               float64      `json:"seconds"`
	TransactionsPerSecond float64      `json:"transactionsPerSecond"`
	RecordsPerSecond      float64      `json:"recordsPerSecond"`
	Commit                *Percentiles `json:"commitMs"`
}

// benchTransactor commits with one producer.
type benchTransactor struct {
	client  *kgo.Client
	o       *benchTxn
	value   []byte
	commits latencies
}

func (o *benchTxn) run(ctx context.Context) error {
	s := o.Session
	if err := ensureTopic(ctx, s, &o.options); err != nil {
		return err
	}
	all := make([]*benchTransactor, o.producers)
	for i := range all {
		// Two runs at a time must not fence each other.
		c, err := s.Connect(ctx, kgo.TransactionalID(fmt.Sprintf("millrace-bench-%s-%d", rand.Text(), i)), kgo.DefaultProduceTopic(o.topic),
			kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
		if err != nil {
			return err
		}
		defer c.Close()
		all[i] = &benchTransactor{client: c, o: o, value: make([]byte, o.size), commits: newLatencies()}
		rand.Read(all[i].value)
	}
	var records atomic.Int64
	progress := cli.Progress{Noun: "record", Done: &records}
	progress.SetGoal(o.records, o.seconds)
	stop := s.ShowProgress(progress)
	began := time.Now()
	errs := make(chan error, len(all))
	var running sync.WaitGroup
	for _, t := range all {
		running.Go(func() { errs <- t.run(ctx, began, &records) })
	}
	running.Wait()
	took := time.Since(began).Seconds()
	stop()
	commits := newLatencies()
	for _, t := range all {
		if err := <-errs; err != nil {
			return admin.TopicError{Topic: o.topic, Err: err}
		}
		commits.h.Merge(t.commits.h)
	}
	m := TransactionResult{Topic: o.topic, Transactions: commits.h.TotalCount(), Records: records.Load(), Seconds: took, Commit: commits.percentiles()}
	m.TransactionsPerSecond, m.RecordsPerSecond = float64(m.Transactions)/took, float64(m.Records)/took
	if s.JSON {
		return s.PrintJSON(m)
	}
	fmt.Fprintf(s.Out, "committed %s with %s in %.1f s: %.0f transactions/s, %.0f records/s\n", human.Count(int(m.Transactions), "transaction"),
		human.Count(int(m.Records), "record"), m.Seconds, m.TransactionsPerSecond, m.RecordsPerSecond)
	fmt.Fprintf(s.Out, "committed after: %v\n", m.Commit)
	return nil
}

// run commits until the time is over or all producers have written enough records.
func (t *benchTransactor) run(ctx context.Context, began time.Time, records *atomic.Int64) error {
	k := admin.NewClient(t.client, t.o.Session.OptionalTimeout())
	end := time.Duration(t.o.seconds * float64(time.Second))
	for (t.o.records == 0 || records.Load() < t.o.records) && (end == 0 || time.Since(began) < end) && ctx.Err() == nil {
		if err := t.client.BeginTransaction(); err != nil {
			return err
		}
		batch := make([]*kgo.Record, t.o.each)
		for i := range batch {
			batch[i] = &kgo.Record{Value: t.value}
		}
		if err := k.ProduceWithinBudget(ctx, t.client, t.o.topic, batch).FirstErr(); err != nil {
			return err
		}
		asked := time.Now()
		if err := t.client.EndTransaction(ctx, kgo.TryCommit); err != nil {
			return err
		}
		t.commits.record(time.Since(asked))
		records.Add(int64(t.o.each))
	}
	return ctx.Err()
}

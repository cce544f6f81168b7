//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// transactions has two producers whose transactions stay open, until the tool ends them.
func (s *suite) transactions(ctx context.Context) (string, error) {
	const t, class = "compat-tools-transactions", "TransactionsCommand"
	if err := s.create(ctx, t, 2); err != nil {
		return "", err
	}
	var open []*kgo.Client
	for i := range 2 {
		c, err := transactor(s.p, fmt.Sprint(t, "-", i))
		if err != nil {
			return "", err
		}
		defer c.Close()
		if err := errors.Join(c.BeginTransaction(), c.ProduceSync(ctx, &kgo.Record{Topic: t, Partition: int32(i), Value: []byte("open")}).FirstErr()); err != nil {
			return "", err
		}
		open = append(open, c)
	}
	gone := func(i int) func() error {
		return func() error {
			if err := open[i].EndTransaction(ctx, kgo.TryCommit); err == nil {
				return fmt.Errorf("%s-%d committed what the tool had aborted", t, i)
			}
			return nil
		}
	}
	return "list, describe, describe-producers, find-hanging, abort, forceTerminateTransaction: the producers cannot commit any more", steps(
		s.step(ctx, "", class, words("list"), "^"+t+`-0 \d+ \d+ Ongoing`, "^"+t+`-1 \d+ \d+ Ongoing`),
		s.step(ctx, "", class, words("describe --transactional-id "+t+"-1"), t+`-1 \d+ \d+ Ongoing 900000 \d+ \d+ `+t+"-1"),
		s.step(ctx, "", class, words("describe-producers --partition 1 --topic "+t), `^\d+ \d+ -?\d+ 0 \d+ 0`),
		s.step(ctx, "", class, words("find-hanging --topic "+t), `\A.*\n\z`), // the head only: their coordinator knows them
		s.step(ctx, "", class, words("abort --partition 0 --start-offset 0 --topic "+t)),
		s.step(ctx, "", class, words("forceTerminateTransaction --transactionalId "+t+"-1")),
		func() error {
			return until(ctx, "both are aborted", func() (bool, error) {
				out, err := s.tool(ctx, "", class, "list")
				if err == nil {
					err = fmt.Errorf("%.600q", out)
				}
				return len(regexp.MustCompile(t+`-\d\s.*(CompleteAbort|Empty)`).FindAllString(out, -1)) == 2, err
			})
		},
		gone(0), gone(1))
}

// copier is killed while it copies, and started again: each record is copied once, in order. The second one asks for its offsets
// before it ends the transaction of the first, so it waits for the timeout of that.
func (s *suite) copier(ctx context.Context) (string, error) {
	const from, to, n = "compat-copier-in", "compat-copier-out", 1000
	if err := errors.Join(s.create(ctx, from, 1), s.create(ctx, to, 1)); err != nil {
		return "", err
	}
	var records []*kgo.Record
	for i := range n {
		records = append(records, &kgo.Record{Topic: from, Value: fmt.Append(nil, i)})
	}
	if err := onCluster(s.p, func(c *cluster) error { return c.ProduceSync(ctx, records...).FirstErr() }); err != nil {
		return "", err
	}
	copied := func() (int64, error) {
		return onClusterValue(s.p, func(c *cluster) (int64, error) { return committed(ctx, c, to, from, 0) })
	}
	killed := 0
	for at := int64(0); at < n; {
		cmd := s.command(ctx, "org.apache.kafka.tools.TransactionalMessageCopier", words("--input-partition 0 --transaction-size 40 --transaction-timeout 3000 --enable-random-aborts --use-group-metadata --broker-list "+
			s.p.brokers()+" --input-topic "+from+" --output-topic "+to+" --consumer-group "+to+" --transactional-id "+to)...)
		if err := cmd.Start(); err != nil {
			return "", err
		}
		if killed == 0 {
			err := until(ctx, "a part is copied", func() (bool, error) {
				at, err := copied()
				return at > 0, err
			})
			time.Sleep(rand.N(20 * time.Millisecond))
			cmd.Process.Kill() //nolint:errcheck // it may have ended by itself
			cmd.Wait()         //nolint:errcheck // it was killed
			killed++
			if err != nil {
				return "", err
			}
		} else if err := cmd.Wait(); err != nil {
			return "", err
		}
		var err error
		if at, err = copied(); err != nil {
			return "", err
		}
	}
	out, err := readStable(ctx, s.p, to, kgo.ReadCommitted())
	if err != nil {
		return "", err
	}
	for i, r := range out {
		if string(r.Value) != fmt.Sprint(i) {
			return "", fmt.Errorf("record %d of the copy is %q", i, r.Value)
		}
	}
	if len(out) != n {
		return "", fmt.Errorf("%d records were copied, not %d", len(out), n)
	}
	return "1,000 records in transactions of 40, some aborted at random, and one by a kill: each was copied once, in order", nil
}

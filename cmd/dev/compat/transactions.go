//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Topics for the checks of transactions. Each harness knows these numbers, too.
//
// REFERENCE-mixed has records of transactions that were committed ("commit"), aborted ("abort") and never ended ("open"), and
// committed ones behind those ("behind"). REFERENCE-orders has orders: the number n as key, an amount as value. A client moves
// each amount from one partition to another: it writes -amount to partition n modulo 3 and amount to the next one, with the key
// of the order, and commits its own offsets in the same transaction.
const (
	orderCount     = 300
	mixedCommitted = 96
	mixedAborted   = 48
	mixedOpen      = 6 // and as many behind them
)

// Names of topics with orders, behind that of reference: one is written before the clients come, one while brokers are killed.
const (
	ready = "-orders"
	live  = "-live"
)

func amount(n int) int { return n*7%100 + 1 }

// writeTransactions writes the topics that are there before the clients.
func writeTransactions(ctx context.Context, p *place) error {
	for _, t := range []string{ready, live, "-mixed"} {
		if err := onCluster(p, func(c *cluster) error { return createTopic(ctx, c, reference+t, rulePartitions, p.factor, nil) }); err != nil {
			return err
		}
	}
	if err := writeOrders(ctx, p, reference+ready, 0); err != nil {
		return err
	}
	return writeMixed(ctx, p)
}

// transactor is a producer with a transactional id.
func transactor(p *place, id string) (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(p.at...), kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
}

// writeMixed lets three producers take turns, so that their records lie between each other's.
func writeMixed(ctx context.Context, p *place) error {
	topic := reference + "-mixed"
	var all []*kgo.Client
	for i := range 3 {
		c, err := transactor(p, fmt.Sprintf("%s-%d", topic, i))
		if err != nil {
			return err
		}
		defer c.Close()
		all = append(all, c)
	}
	write := func(c *kgo.Client, what string, n int) error {
		var records []*kgo.Record
		for j := range 2 * rulePartitions {
			records = append(records, &kgo.Record{Topic: topic, Partition: int32(j % rulePartitions), Value: fmt.Appendf(nil, "%s-%d-%d", what, n, j)})
		}
		return c.ProduceSync(ctx, records...).FirstErr()
	}
	for round := range 8 {
		what := func(i int) string { return []string{"commit", "abort", "commit"}[(round+i)%3] }
		for i, c := range all {
			if err := errors.Join(c.BeginTransaction(), write(c, what(i), round*3+i)); err != nil {
				return fmt.Errorf("writing %s: %w", topic, err)
			}
		}
		for i, c := range all {
			if err := c.EndTransaction(ctx, kgo.TransactionEndTry(what(i) == "commit")); err != nil {
				return fmt.Errorf("writing %s: %w", topic, err)
			}
		}
	}
	return errors.Join(all[0].BeginTransaction(), write(all[0], "open", 24), all[1].BeginTransaction(), write(all[1], "behind", 25), all[1].EndTransaction(ctx, kgo.TryCommit))
}

// writeOrders writes the orders within the given time.
func writeOrders(ctx context.Context, p *place, topic string, within time.Duration) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(p.at...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer c.Close()
	var sent kgo.FirstErrPromise
	for n := range orderCount {
		c.Produce(ctx, &kgo.Record{Topic: topic, Partition: int32(n % rulePartitions), Key: fmt.Append(nil, n), Value: fmt.Append(nil, amount(n))}, sent.Promise())
		time.Sleep(within / orderCount)
	}
	return sent.Err()
}

// moved checks what a harness has moved.
func (r *report) moved(ctx context.Context, p *place, orders, moves, group string) {
	area := "transactions"
	if strings.HasSuffix(orders, live) {
		area = "kills"
	}
	if p.killsEnded != nil {
		<-p.killsEnded // a harness may finish while a broker is down, and the verifying client does not retry a refused connection
	}
	r.check(ctx, p, area, "what was moved", func(ctx context.Context) (string, error) { return checkMoves(ctx, p, orders, moves, group) })
}

// checkMoves wants each order moved once, by transactions that are all ended, and the offsets of the group behind the last order.
func checkMoves(ctx context.Context, p *place, orders, moves, group string) (string, error) {
	moved, all, err := readMoves(ctx, p, orders, moves, group)
	if err == nil {
		err = judge(moved, all)
	}
	if err == nil && len(all) == len(moved) {
		err = errors.New("nothing was aborted")
	}
	return "read by franz-go: each order was moved once, the sum is 0, the group's offsets are at the end; aborted records only for read_uncommitted", err
}

// readMoves returns what was committed, and everything.
func readMoves(ctx context.Context, p *place, orders, moves, group string) (moved, all []*kgo.Record, err error) {
	err = onCluster(p, func(c *cluster) error {
		ends, err := stableEnds(ctx, c, moves)
		if err != nil {
			return err
		}
		for i := range rulePartitions {
			at, err := committed(ctx, c, group, orders, int32(i))
			if want := int64(orderCount / rulePartitions); err != nil || at != want {
				return fmt.Errorf("the group has committed %d of partition %d, not %d: %w", at, i, want, err)
			}
		}
		moved, err = readUntil(ctx, p, ends, kgo.ReadCommitted())
		if err == nil {
			all, err = readUntil(ctx, p, ends, kgo.ReadUncommitted())
		}
		return err
	})
	return moved, all, err
}

// judge wants each order moved once. All records, aborted ones among them, help to explain what is wrong.
func judge(moved, all []*kgo.Record) error {
	sum, seen := 0, map[string]int{}
	for _, r := range moved {
		var n, x int
		if _, err := fmt.Sscan(string(r.Key)+" "+string(r.Value), &n, &x); err != nil {
			return fmt.Errorf("a record %q=%q: %w", r.Key, r.Value, err)
		}
		if from := int32(n % rulePartitions); !(r.Partition == from && x == -amount(n)) && !(r.Partition == (from+1)%rulePartitions && x == amount(n)) {
			return fmt.Errorf("partition %d has %q=%q", r.Partition, r.Key, r.Value)
		}
		sum += x
		seen[string(r.Key)+" "+string(r.Value)]++
	}
	if len(moved) != 2*orderCount || len(seen) != 2*orderCount || sum != 0 {
		return fmt.Errorf("%d records, %d different ones, instead of %d; their sum is %d; %s", len(moved), len(seen), 2*orderCount, sum, torn(moved, all))
	}
	return nil
}

// torn tells of orders that were not moved as they should: how often each half was committed, and where what is there lies.
func torn(moved, all []*kgo.Record) string {
	halves := map[string][2]int{}
	for _, r := range moved {
		h := halves[string(r.Key)]
		if r.Value[0] == '-' {
			h[0]++
		} else {
			h[1]++
		}
		halves[string(r.Key)] = h
	}
	var text strings.Builder
	for n := range orderCount {
		key := fmt.Sprint(n)
		if halves[key] == [2]int{1, 1} || text.Len() > 1500 {
			continue
		}
		fmt.Fprintf(&text, "order %d %v:", n, halves[key])
		for _, r := range all {
			if string(r.Key) == key {
				fmt.Fprintf(&text, " %s at %d/%d by %d,%d", r.Value, r.Partition, r.Offset, r.ProducerID, r.ProducerEpoch)
			}
		}
		text.WriteString("; ")
	}
	return text.String()
}

// stableEnds returns the ends of a topic once all of its transactions have ended.
func stableEnds(ctx context.Context, c *cluster, topic string) (ends kadm.ListedOffsets, err error) {
	a := kadm.NewClient(c)
	err = until(ctx, "every transaction has its marker", func() (bool, error) {
		stable, err := a.ListCommittedOffsets(ctx, topic)
		if err != nil {
			return false, err
		}
		ends, err = a.ListEndOffsets(ctx, topic)
		open := false
		ends.Each(func(o kadm.ListedOffset) {
			s, _ := stable.Lookup(o.Topic, o.Partition)
			open = open || s.Offset != o.Offset || o.Err != nil
		})
		return !open, err
	})
	return ends, err
}

// readStable reads a whole topic whose transactions have ended.
func readStable(ctx context.Context, p *place, topic string, level kgo.IsolationLevel) ([]*kgo.Record, error) {
	ends, err := onClusterValue(p, func(c *cluster) (kadm.ListedOffsets, error) { return stableEnds(ctx, c, topic) })
	if err != nil {
		return nil, err
	}
	return readUntil(ctx, p, ends, level)
}

// readUntil reads whole partitions up to the offsets.
func readUntil(ctx context.Context, p *place, ends kadm.ListedOffsets, level kgo.IsolationLevel) (all []*kgo.Record, err error) {
	from, missing := map[string]map[int32]kgo.Offset{}, 0
	ends.Each(func(o kadm.ListedOffset) {
		if from[o.Topic] == nil {
			from[o.Topic] = map[int32]kgo.Offset{}
		}
		if o.Offset > 0 {
			from[o.Topic][o.Partition] = kgo.NewOffset().At(0)
			missing++
		}
	})
	c, err := kgo.NewClient(kgo.SeedBrokers(p.at...), kgo.ConsumePartitions(from), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords())
	if err != nil {
		return nil, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, waitTime)
	defer cancel()
	for missing > 0 {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("after %d records: %w", len(all), err)
		}
		for _, r := range fetches.Records() {
			if end, _ := ends.Lookup(r.Topic, r.Partition); r.Offset == end.Offset-1 {
				missing--
			}
			if !r.Attrs.IsControl() {
				all = append(all, r)
			}
		}
	}
	return all, nil
}

// checkMixed wants the committed records before the one that is open, or all, from lines with partition, offset and value.
func checkMixed(lines []string, committed bool) error {
	kinds, last := map[string]int{}, map[int]int{}
	for _, l := range lines {
		var partition, offset int
		var value string
		if _, err := fmt.Sscan(l, &partition, &offset, &value); err != nil || offset < last[partition] {
			return fmt.Errorf("%q is not behind the record before: %w", l, err)
		}
		last[partition] = offset + 1
		kinds[strings.Split(value, "-")[0]]++
	}
	want := map[string]int{"commit": mixedCommitted}
	if !committed {
		want = map[string]int{"commit": mixedCommitted, "abort": mixedAborted, "open": mixedOpen, "behind": mixedOpen}
	}
	if !maps.Equal(kinds, want) {
		return fmt.Errorf("%v records were read, not %v", kinds, want)
	}
	return nil
}

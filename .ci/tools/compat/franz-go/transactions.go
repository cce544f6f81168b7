package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/tools/compat"
)

func isolation(committed bool) kgo.Opt {
	if committed {
		return kgo.FetchIsolationLevel(kgo.ReadCommitted())
	}
	return kgo.FetchIsolationLevel(kgo.ReadUncommitted())
}

// limit is how long a step of a transaction may take.
const limit = 30 * time.Second

type transactor struct{ k *kgo.Client }

func (c *client) transactor(id string) (compat.Transactor, error) {
	k, err := c.open(kgo.TransactionalID(id), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if _, _, err := k.ProducerID(ctx); err != nil {
		k.Close()
		return nil, err
	}
	return &transactor{k}, nil
}

func (t *transactor) Begin() error { return t.k.BeginTransaction() }

func toKgo(records []compat.Record) (all []*kgo.Record) {
	for _, r := range records {
		all = append(all, &kgo.Record{Topic: r.Topic, Partition: r.Partition, Key: r.Key, Value: r.Value, Timestamp: time.UnixMilli(r.Millis)})
	}
	return all
}

func (t *transactor) Send(records ...compat.Record) error {
	return t.k.ProduceSync(context.Background(), toKgo(records)...).FirstErr()
}

func (t *transactor) End(commit bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return t.k.EndTransaction(ctx, kgo.TransactionEndTry(commit))
}

func (t *transactor) Close() error {
	t.k.Close()
	return nil
}

// move has a session, which aborts when the group changes its assignment, and rewinds by itself.
func (c *client) move(_ *compat.Setting, m compat.Moving) error {
	var wrong []string
	for time.Now().Before(m.End) {
		err := c.session(m)
		if err == nil {
			return nil
		}
		wrong = append(wrong, err.Error())
	}
	return fmt.Errorf("not moved in time; errors: %.600q", wrong[max(0, len(wrong)-3):])
}

func (c *client) session(m compat.Moving) error {
	s, err := kgo.NewGroupTransactSession(c.options(kgo.TransactionalID(m.To), kgo.RecordPartitioner(kgo.ManualPartitioner()), isolation(true),
		kgo.ConsumerGroup(m.Group), kgo.ConsumeTopics(m.Orders), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.HeartbeatInterval(300*time.Millisecond), kgo.SessionTimeout(10*time.Second))...)
	if err != nil {
		return err
	}
	defer s.Close()
	for n := 0; time.Now().Before(m.End); {
		if done, err := c.moved(m); done || err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		fetches := s.PollRecords(ctx, 7)
		cancel()
		if fetches.Empty() {
			continue
		}
		n++
		if err := s.Begin(); err != nil {
			return err
		}
		var sent kgo.FirstErrPromise
		for _, r := range fetches.Records() {
			two, err := m.Transfers(r.Key, r.Value)
			if err != nil {
				return err
			}
			for _, x := range toKgo(two) {
				s.Produce(context.Background(), x, sent.Promise())
			}
		}
		commit := sent.Err() == nil && n%5 != 4
		if _, err := s.End(context.Background(), kgo.TransactionEndTry(commit)); err != nil {
			return err
		}
	}
	return errors.New("not in time")
}

// moved says whether every order's offset is committed.
func (c *client) moved(m compat.Moving) (bool, error) {
	sum := int64(0)
	for p := range int32(3) {
		at, err := c.Committed(m.Group, m.Orders, p)
		if err != nil {
			return false, err
		}
		sum += max(0, at.Offset)
	}
	return sum == int64(m.Count), nil
}

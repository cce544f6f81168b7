package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

type franzProducer struct {
	results
	client *kgo.Client
}

func openFranz(brokers []string, id string, transactional bool) (producer, error) {
	options := []kgo.Opt{kgo.SeedBrokers(brokers...), kgo.ClientID(id)}
	if transactional {
		options = append(options, kgo.TransactionalID(id))
	}
	client, err := kgo.NewClient(options...)
	return &franzProducer{client: client}, err
}

func (p *franzProducer) begin() error { return p.client.BeginTransaction() }

func (p *franzProducer) send(topic string, key, value []byte) {
	p.pending.Add(1)
	record := &kgo.Record{Topic: topic, Key: key, Value: value}
	p.client.Produce(context.Background(), record, func(_ *kgo.Record, err error) { p.done(err) })
}

func (p *franzProducer) end(commit bool) error {
	if !commit {
		if err := p.client.AbortBufferedRecords(context.Background()); err != nil {
			return err
		}
		_ = p.flush() // the aborted records fail
	}
	return p.client.EndTransaction(context.Background(), kgo.TransactionEndTry(commit))
}

func (p *franzProducer) close() error {
	p.client.Close()
	return nil
}

func consumeWithFranz(brokers []string, group, topic string, count int) (values []string, err error) {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(brokers...), kgo.ClientID(group), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for len(values) < count {
		fetches := client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	return values, nil
}

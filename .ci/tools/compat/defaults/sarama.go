package main

import (
	"context"
	"errors"
	"sync"

	"github.com/IBM/sarama"
)

type saramaProducer struct {
	results
	client sarama.AsyncProducer
}

func openSarama(brokers []string, id string, transactional bool) (producer, error) {
	config := sarama.NewConfig()
	config.ClientID = id
	config.Producer.Return.Successes = true
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll // idempotence requires this and the next setting
	config.Net.MaxOpenRequests = 1
	if transactional {
		config.Producer.Transaction.ID = id
	}
	client, err := sarama.NewAsyncProducer(brokers, config)
	if err != nil {
		return nil, err
	}
	p := &saramaProducer{client: client}
	go func() {
		for range client.Successes() {
			p.done(nil)
		}
	}()
	go func() {
		for failure := range client.Errors() {
			p.done(failure.Err)
		}
	}()
	return p, nil
}

func (p *saramaProducer) begin() error { return p.client.BeginTxn() }

func (p *saramaProducer) send(topic string, key, value []byte) {
	message := &sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(value)}
	if key != nil {
		message.Key = sarama.ByteEncoder(key)
	}
	p.pending.Add(1)
	p.client.Input() <- message
}

func (p *saramaProducer) end(commit bool) error {
	if commit {
		return p.client.CommitTxn()
	}
	err := p.client.AbortTxn()
	_ = p.flush() // the aborted records may fail
	return err
}

func (p *saramaProducer) close() error {
	p.client.AsyncClose()
	return nil
}

func consumeWithSarama(brokers []string, group, topic string, count int) ([]string, error) {
	config := sarama.NewConfig()
	config.ClientID = group
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	consumer, err := sarama.NewConsumerGroup(brokers, group, config)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	c := &collector{count: count, stop: stop}
	for err == nil && ctx.Err() == nil {
		err = consumer.Consume(ctx, []string{topic}, c)
	}
	return c.values, errors.Join(err, consumer.Close())
}

// collector calls stop when it has count values.
type collector struct {
	count  int
	stop   func()
	mu     sync.Mutex
	values []string
}

func (*collector) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*collector) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (c *collector) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		c.add(string(message.Value))
		session.MarkMessage(message, "")
	}
	return nil
}

func (c *collector) add(value string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.values = append(c.values, value)
	if len(c.values) == c.count {
		c.stop()
	}
}

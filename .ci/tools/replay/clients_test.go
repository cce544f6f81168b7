//go:build wasip1

package replay

import (
	"context"
	"errors"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

const topic, group = "orders", "billing"

// library is a Kafka client at its defaults.
type library struct {
	// producer returns a function that writes one record, and one that closes the client.
	producer func(brokers []string) (write func(context.Context, string) error, end func(), err error)
	// consume is a member of the group until the context ends. It commits after handle.
	consume func(ctx context.Context, brokers []string, handle func(value string)) error
}

var franzGo = library{
	producer: func(brokers []string) (func(context.Context, string) error, func(), error) {
		client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
		return func(ctx context.Context, value string) error {
			r := &kgo.Record{Topic: topic, Key: []byte(value), Value: []byte(value)}
			return client.ProduceSync(ctx, r).FirstErr()
		}, client.Close, err
	},
	consume: func(ctx context.Context, brokers []string, handle func(string)) error {
		client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic))
		if err != nil {
			return err
		}
		defer client.Close()
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { handle(string(r.Value)) })
		}
		return nil
	},
}

var saramaClient = library{
	producer: func(brokers []string) (func(context.Context, string) error, func(), error) {
		p, err := sarama.NewSyncProducer(brokers, saramaConfig())
		return func(_ context.Context, value string) error {
			_, _, err := p.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)})
			return err
		}, func() { p.Close() }, err
	},
	consume: func(ctx context.Context, brokers []string, handle func(string)) error {
		member, err := sarama.NewConsumerGroup(brokers, group, saramaConfig())
		if err != nil {
			return err
		}
		return errors.Join(member.Consume(ctx, []string{topic}, saramaHandler(handle)), member.Close())
	},
}

func saramaConfig() *sarama.Config {
	c := sarama.NewConfig()
	c.Consumer.Offsets.Initial = sarama.OffsetOldest
	c.Producer.Return.Successes, c.Producer.RequiredAcks = true, sarama.WaitForAll
	return c
}

type saramaHandler func(string)

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h saramaHandler) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	for m := range c.Messages() {
		h(string(m.Value))
		s.MarkMessage(m, "")
	}
	return nil
}

var kafkaGo = library{
	producer: func(brokers []string) (func(context.Context, string) error, func(), error) {
		w := &kafka.Writer{Addr: kafka.TCP(brokers...), Topic: topic, RequiredAcks: kafka.RequireAll, BatchSize: 1}
		return func(ctx context.Context, value string) error {
			return w.WriteMessages(ctx, kafka.Message{Value: []byte(value)})
		}, func() { w.Close() }, nil
	},
	consume: func(ctx context.Context, brokers []string, handle func(string)) error {
		r := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: group, Topic: topic})
		defer r.Close()
		for {
			m, err := r.FetchMessage(ctx)
			if err != nil {
				return err
			}
			handle(string(m.Value))
			if err := r.CommitMessages(ctx, m); err != nil {
				return err
			}
		}
	},
}

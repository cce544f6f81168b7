// Service runs a Go client at its defaults: service BROKERS GROUP NAME. The group's name selects the client.
// cmd/dev/compat/migration_clients.go describes it.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

type service struct {
	brokers, topics []string
	group, name     string
}

func main() {
	s := service{brokers: strings.Split(os.Args[1], ","), group: os.Args[2], name: os.Args[3]}
	s.topics = []string{s.group, "quiet"}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // any end of the input stops the service
		stop()
	}()
	run := map[string]func(context.Context){"sarama": s.runSarama, "kafka-go": s.runKafkaGo, "franz-go": s.runFranz}
	run[s.group](ctx)
}

// must exits on an error, as the examples of these clients do.
func must(err error) {
	if err != nil && !errors.Is(err, context.Canceled) {
		fmt.Println("failed", err)
		os.Exit(1)
	}
}

// run repeats a write and a read until the context ends.
func (s service) run(ctx context.Context, write func(key []byte) error, read func() error) {
	var writer sync.WaitGroup
	writer.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			key := fmt.Appendf(nil, "%s:%d", s.name, n)
			must(write(key))
			fmt.Printf("acked %s\n", key)
			time.Sleep(200 * time.Millisecond)
		}
	})
	for ctx.Err() == nil {
		must(read())
	}
	writer.Wait()
}

func (s service) runSarama(ctx context.Context) {
	producer, err := sarama.NewSyncProducer(s.brokers, nil)
	must(err)
	consumer, err := sarama.NewConsumerGroup(s.brokers, s.group, nil)
	must(err)
	write := func(key []byte) error {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: s.group, Key: sarama.ByteEncoder(key)})
		return err
	}
	s.run(ctx, write, func() error { return consumer.Consume(ctx, s.topics, printer{}) })
	must(errors.Join(consumer.Close(), producer.Close()))
}

type printer struct{}

func (printer) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (printer) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (printer) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		fmt.Printf("read %s\n", m.Key)
		session.MarkMessage(m, "")
	}
	return nil
}

func (s service) runKafkaGo(ctx context.Context) {
	writer := &kafka.Writer{Addr: kafka.TCP(s.brokers...), Topic: s.group}
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: s.brokers, GroupID: s.group, GroupTopics: s.topics})
	write := func(key []byte) error { return writer.WriteMessages(context.Background(), kafka.Message{Key: key}) }
	s.run(ctx, write, func() error {
		m, err := reader.FetchMessage(ctx)
		if err != nil {
			return err
		}
		fmt.Printf("read %s\n", m.Key)
		return reader.CommitMessages(context.Background(), m)
	})
	must(errors.Join(reader.Close(), writer.Close()))
}

func (s service) runFranz(ctx context.Context) {
	c, err := kgo.NewClient(kgo.SeedBrokers(s.brokers...), kgo.ConsumerGroup(s.group), kgo.ConsumeTopics(s.topics...))
	must(err)
	defer c.Close()
	write := func(key []byte) error {
		return c.ProduceSync(context.Background(), &kgo.Record{Topic: s.group, Key: key}).FirstErr()
	}
	s.run(ctx, write, func() error {
		fetches := c.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { fmt.Printf("read %s\n", r.Key) })
		return fetches.Err()
	})
	must(c.CommitUncommittedOffsets(context.Background()))
}

package pipelines

import (
	"context"
	"time"

	"github.com/segmentio/kafka-go"
)

func withKafkaGo(ctx context.Context, brokers []string, commitFirst bool) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: "billing", Topic: "orders",
		MaxWait: time.Second})
	defer reader.Close()
	// The default transport is a package variable, and would keep dialling the brokers of each start.
	transport := &kafka.Transport{}
	defer transport.CloseIdleConnections()
	writer := &kafka.Writer{Addr: kafka.TCP(brokers...), Topic: "invoices", Balancer: &kafka.Hash{},
		RequiredAcks: kafka.RequireAll, BatchSize: 1, Transport: transport}
	defer writer.Close()
	next := reader.FetchMessage
	if commitFirst {
		next = reader.ReadMessage // BUG: it commits the order that it returns
	}
	for {
		order, err := next(ctx)
		if err != nil {
			return err
		}
		if err := writer.WriteMessages(ctx, kafka.Message{Key: order.Key, Value: order.Value}); err != nil {
			return err
		}
		if err := reader.CommitMessages(ctx, order); err != nil {
			return err
		}
	}
}

package main

import (
	"context"

	"github.com/segmentio/kafka-go"
)

func consumeWithKafkaGo(brokers []string, group, topic string, count int) (values []string, err error) {
	dialer := *kafka.DefaultDialer
	dialer.ClientID = group
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: group, Topic: topic, Dialer: &dialer})
	defer reader.Close()
	for range count {
		message, err := reader.ReadMessage(context.Background())
		if err != nil {
			return nil, err
		}
		values = append(values, string(message.Value))
	}
	return values, nil
}

package wiring

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/config"
)

const (
	// foundersWait limits the wait for the last brokers of a new cluster, without which a topic would get fewer replicas.
	foundersWait = time.Minute
	topicRetry   = 200 * time.Millisecond
)

// Founders is the number of brokers that the options list, at least 1.
func Founders(peers int, properties map[string]string) int {
	if peers > 0 {
		return peers
	}
	return max(1, len(config.SplitList(properties["controller.quorum.voters"])))
}

// Topic has the fields of millrace.Topic, which converts to it.
type Topic struct {
	Name       string
	Partitions int32
	Replicas   int16
	Configs    map[string]string
}

// EnsureTopic creates a topic if it is missing. brokers is the result of Founders.
func EnsureTopic(ctx context.Context, b *node.Broker, t Topic, brokers int, log *slog.Logger) error {
	if _, exists := node.Newest(b).Topic(t.Name); !exists {
		if err := createMissing(ctx, b, t, brokers, log); err != nil {
			return fmt.Errorf("create the topic %s: %w", t.Name, err)
		}
	}
	existing, exists := node.Newest(b).Topic(t.Name)
	if exists && t.Partitions != 0 && int(t.Partitions) != len(existing.Partitions) {
		log.Warn("a topic to create exists with another number of partitions, and is not changed", "topic", t.Name, "partitions", len(existing.Partitions))
	}
	return nil
}

// createMissing retries for as long as the cause may be a broker that has not started yet.
func createMissing(ctx context.Context, b *node.Broker, t Topic, brokers int, log *slog.Logger) error {
	began, logged := time.Now(), false
	for {
		err := errors.New("not all brokers have started")
		if node.Newest(b).Brokers.Len() >= brokers || time.Since(began) > foundersWait {
			err = b.CreateTopic(t.Name, t.Partitions, t.Replicas, t.Configs)
			if err == nil || errors.Is(err, wire.ErrTopicAlreadyExists) {
				return nil
			}
			code, _ := errors.AsType[wire.ErrorCode](err)
			brokerDown := code == wire.ErrInvalidReplicationFactor && brokers > 1 && int(t.Replicas) <= brokers
			if !code.Retriable() && !brokerDown {
				return err
			}
		}
		if !logged && time.Since(began) > slowOpen {
			log.Warn("the broker is not ready until it can create a topic", "topic", t.Name, "reason", err)
			logged = true
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(topicRetry):
		}
	}
}

// AwaitFounders waits until a new cluster has the given number of brokers, so that topics get all their replicas.
// It waits at most a minute.
func AwaitFounders(ctx context.Context, b *node.Broker, brokers int) {
	waiting, cancel := context.WithTimeout(ctx, foundersWait)
	defer cancel()
	for node.Newest(b).Brokers.Len() < brokers && waiting.Err() == nil {
		time.Sleep(topicRetry)
	}
}

//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	churnRecords     = 4
	churnRecordBytes = 1 << 10
	// anchorTopic outlives the groups, so that their offsets for it can only expire.
	anchorTopic = "anchor"
)

// churn creates a topic, a producer and a consumer group, uses them once, and deletes the topic. The groups are left to expire.
type churn struct {
	progress *progress
	rounds   int
}

func (c *churn) prepare(ctx context.Context, client *kgo.Client) error {
	return createTopic(ctx, client, anchorTopic, 1)
}

func (c *churn) load(ctx context.Context, client *kgo.Client, stop <-chan struct{}) error {
	return paced(ctx, stop, 2*time.Second, func() error {
		c.rounds++
		name := fmt.Sprint("churn-", c.rounds)
		partitions := 1 + c.rounds%3
		if err := createTopic(ctx, client, name, partitions); err != nil {
			return err
		}
		if err := c.produceAndConsume(ctx, name, partitions); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		admin := kadm.NewClient(client)
		if err := commitAndFetch(ctx, admin, name+"-offsets", int64(c.rounds)); err != nil {
			return err
		}
		c.progress.add("churn: topics and groups compared", 1)
		return retry(ctx, "delete "+name, func(ctx context.Context) error {
			_, err := admin.DeleteTopic(ctx, name)
			if errors.Is(err, kerr.UnknownTopicOrPartition) {
				return nil // an earlier attempt lost its response; compare checks that the topic is gone
			}
			return err
		})
	})
}

// produceAndConsume uses the classic and the consumer group protocol in turn.
func (c *churn) produceAndConsume(ctx context.Context, name string, partitions int) error {
	opts := []kgo.Opt{kgo.ConsumeTopics(name), kgo.ConsumerGroup(name), kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second)}
	if c.rounds%2 == 0 {
		//lint:ignore SA1029 franz-go looks for this string
		opts = append(opts, kgo.WithContext(context.WithValue(ctx, "opt_in_kafka_next_gen_balancer_beta", true)))
	}
	client, err := newClient(opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	var records []*kgo.Record
	missing := map[position]bool{}
	for p := range int32(partitions) {
		for offset := range int64(churnRecords) {
			records = append(records, newRecord(name, p, offset, churnRecordBytes))
			missing[position{p, offset}] = true
		}
	}
	if err := produce(ctx, client, records...); err != nil {
		return err
	}
	return retry(ctx, "consume", func(ctx context.Context) error {
		for len(missing) > 0 {
			fetches := client.PollFetches(ctx)
			for _, r := range fetches.Records() {
				if err := checkNumberIsOffset(r, churnRecordBytes); err != nil {
					return permanent{fmt.Errorf("partition %d, offset %d: %w", r.Partition, r.Offset, err)}
				}
				delete(missing, position{r.Partition, r.Offset})
			}
			if err := fetches.Err(); err != nil {
				return fmt.Errorf("%d records are missing: %w", len(missing), err)
			}
		}
		return nil
	})
}

func commitAndFetch(ctx context.Context, admin *kadm.Client, group string, offset int64) error {
	var offsets kadm.Offsets
	offsets.AddOffset(anchorTopic, 0, offset, -1)
	return retry(ctx, "commit an offset of "+group, func(ctx context.Context) error {
		if err := admin.CommitAllOffsets(ctx, group, offsets); err != nil {
			return err
		}
		fetched, err := admin.FetchOffsets(ctx, group)
		if err != nil {
			return err
		}
		if err := fetched.Error(); err != nil {
			return err
		}
		got, _ := fetched.Lookup(anchorTopic, 0)
		if got.At != offset {
			return permanent{fmt.Errorf("fetched offset %d, want %d", got.At, offset)}
		}
		return nil
	})
}

// compare checks that the deleted topics are gone.
func (c *churn) compare(ctx context.Context, client *kgo.Client, _ string) error {
	return retry(ctx, "list the topics", func(ctx context.Context) error {
		topics, err := kadm.NewClient(client).ListTopics(ctx)
		if err != nil {
			return err
		}
		for name := range topics {
			if strings.HasPrefix(name, "churn-") {
				return fmt.Errorf("%s is listed after its deletion", name)
			}
		}
		return nil
	})
}

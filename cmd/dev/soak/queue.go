//go:build linux

package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	jobsTopic      = "jobs"
	jobsGroup      = "workers"
	jobsPartitions = 2
	jobBytes       = 512
)

// position identifies a record within its topic.
type position struct {
	partition int32
	offset    int64
}

// queue produces jobs and consumes them in a share group. Every job must be delivered with its content until it is accepted, and never
// after the broker has confirmed that.
type queue struct {
	retention time.Duration
	progress  *progress

	rounds int64
	// pending are the jobs that were not accepted yet. unconfirmed are accepted ones that may be delivered again.
	pending, unconfirmed map[position]bool
	member               *kgo.Client
	// ackFailures counts the acknowledgements that the broker did not confirm.
	ackFailures atomic.Int64
}

func (q *queue) prepare(ctx context.Context, client *kgo.Client) error {
	q.pending, q.unconfirmed = map[position]bool{}, map[position]bool{}
	q.progress.declare("queue: jobs accepted", "queue: jobs delivered again")
	err := createTopic(ctx, client, jobsTopic, jobsPartitions, fmt.Sprint("retention.ms=", q.retention.Milliseconds()), "segment.ms=20000")
	if err != nil {
		return err
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: jobsGroup,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
	}}
	return retry(ctx, "configure the share group", func(ctx context.Context) error {
		response, err := request.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(response.Resources[0].ErrorCode)
	})
}

// load leaves the member in the group, for compare.
func (q *queue) load(ctx context.Context, client *kgo.Client, stop <-chan struct{}) (err error) {
	q.member, err = newClient(kgo.ShareGroup(jobsGroup), kgo.ConsumeTopics(jobsTopic), kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
		if !results.Ok() {
			q.ackFailures.Add(1)
		}
	}))
	if err != nil {
		return err
	}
	return paced(ctx, stop, 500*time.Millisecond, func() error {
		var records []*kgo.Record
		for range 5 {
			for p := range int32(jobsPartitions) {
				records = append(records, newRecord(jobsTopic, p, q.rounds, jobBytes))
				q.pending[position{p, q.rounds}] = true
			}
			q.rounds++
		}
		if err := produce(ctx, client, records...); err != nil {
			return err
		}
		return q.consume(ctx)
	})
}

// consume handles the jobs of one poll. It releases every seventh at its first delivery.
func (q *queue) consume(ctx context.Context) error {
	failures := q.ackFailures.Load()
	var accepted []position
	for _, r := range poll(ctx, q.member).Records() {
		j := position{r.Partition, r.Offset}
		if err := checkNumberIsOffset(r, jobBytes); err != nil {
			return fmt.Errorf("%s-%d, offset %d: %w", jobsTopic, j.partition, j.offset, err)
		}
		if !q.pending[j] && !q.unconfirmed[j] {
			return fmt.Errorf("%s-%d: offset %d was delivered after its acceptance was confirmed", jobsTopic, j.partition, j.offset)
		}
		if r.DeliveryCount() > 1 {
			q.progress.add("queue: jobs delivered again", 1)
		}
		if r.DeliveryCount() == 1 && r.Offset%7 == 0 {
			r.Ack(kgo.AckRelease)
			continue
		}
		r.Ack(kgo.AckAccept)
		accepted = append(accepted, j)
	}
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := q.member.FlushAcks(limited); err != nil {
		return fmt.Errorf("acknowledge jobs: %w", err)
	}
	for _, j := range accepted {
		delete(q.pending, j)
		if q.ackFailures.Load() != failures {
			q.unconfirmed[j] = true
		}
	}
	q.progress.add("queue: jobs accepted", int64(len(accepted)))
	return nil
}

// compare consumes the remaining jobs.
func (q *queue) compare(ctx context.Context, _ *kgo.Client, _ string) error {
	defer q.member.Close()
	deadline := time.Now().Add(patience)
	for len(q.pending) > 0 {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s: %d jobs were not delivered, want none", jobsTopic, len(q.pending))
		}
		if err := q.consume(ctx); err != nil {
			return err
		}
	}
	return nil
}

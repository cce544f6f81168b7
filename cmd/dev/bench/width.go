//go:build linux

package main

import (
	"context"
	"fmt"
	"time"
)

// This file has the loads with as many partitions as a production broker has.

const (
	widePartitions = 1000
	// wideRecordsPerSecond gives a load of a fixed size about the length of the others.
	wideRecordsPerSecond = 40_000
)

// wideKeyed is three librdkafka producers with keys.
var wideKeyed = clientShapes["librdkafka-keyed"].times(3, widePartitions)

// followed returns the load with a consumer that must get every record.
func (rl requestLoad) followed() requestLoad {
	rl.groups = 1
	return rl
}

// wideBatches makes a load that of four franz-go clients with batches of 16 KiB. Unlike raw producers, they use TLS
// and outlast a change of leaders.
func wideBatches(l *load) {
	l.records, l.batchBytes, l.clients, l.partitions = 300_000, 16<<10, 4, widePartitions
}

// fillWide starts the brokers, and runs wideBatches on a new topic.
func fillWide(ctx context.Context, t *testbed, duration time.Duration) (load, result, error) {
	if err := t.start(ctx); err != nil {
		return load{}, result{}, err
	}
	l := t.load("produce", "wide", widePartitions)
	wideBatches(&l)
	l.records, l.keep = int64(duration/time.Second)*wideRecordsPerSecond, true
	if err := l.createTopic(ctx, l.topic); err != nil {
		return l, result{}, err
	}
	l.awaitLeaders()
	r, err := l.run(ctx)
	if r.Failed > 0 {
		err = fmt.Errorf("%d records were not acknowledged", r.Failed)
	}
	return l, r, err
}

func wideProduce(ctx context.Context, t *testbed, duration time.Duration) (float64, error) {
	_, r, err := fillWide(ctx, t, duration)
	return r.MBPerSecond, err
}

func wideConsume(ctx context.Context, t *testbed, duration time.Duration) (float64, error) {
	l, _, err := fillWide(ctx, t, duration)
	if err != nil {
		return 0, err
	}
	r, err := l.consume(ctx)
	return r.MBPerSecond, err
}

// wideRead makes a load the reading of what wideBatches writes.
func wideRead(l *load) {
	wideBatches(l)
	l.kind = "consume"
}

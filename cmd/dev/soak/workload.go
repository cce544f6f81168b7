//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// workload is one use of the cluster, with a model of what its topics must contain. The model's size does not grow with the run.
type workload interface {
	// prepare creates the topics and their initial contents.
	prepare(ctx context.Context, client *kgo.Client) error
	// load works at a fixed pace until stop is closed.
	load(ctx context.Context, client *kgo.Client, stop <-chan struct{}) error
	// compare checks the topics against the model, reading from the replicas in the given rack.
	compare(ctx context.Context, client *kgo.Client, rack string) error
}

// paced calls step at least once, and then at the given interval until stop is closed.
func paced(ctx context.Context, stop <-chan struct{}, interval time.Duration, step func() error) error {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		if err := step(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-stop:
			return nil
		case <-ticker.C:
		}
	}
}

// content returns the value with the given number: the number, and then bytes that depend on it and on the topic and partition.
func content(topic string, partition int32, number int64, size int) []byte {
	var seed [32]byte
	binary.BigEndian.PutUint64(seed[:], uint64(number))
	binary.BigEndian.PutUint32(seed[8:], uint32(partition))
	copy(seed[12:], topic)
	value := make([]byte, size)
	copy(value, seed[:8])
	_, _ = rand.NewChaCha8(seed).Read(value[8:]) // it cannot fail
	return value
}

func newRecord(topic string, partition int32, number int64, size int) *kgo.Record {
	return &kgo.Record{Topic: topic, Partition: partition, Value: content(topic, partition, number, size)}
}

// numberOf returns the number of a record's value, after checking all its bytes.
func numberOf(r *kgo.Record, size int) (int64, error) {
	if len(r.Value) != size {
		return 0, fmt.Errorf("got a value of %d bytes, want %d", len(r.Value), size)
	}
	number := int64(binary.BigEndian.Uint64(r.Value))
	if !bytes.Equal(r.Value, content(r.Topic, r.Partition, number, size)) {
		return 0, fmt.Errorf("value %d differs from what was written", number)
	}
	return number, nil
}

// checkNumberIsOffset checks a record of a topic whose values are numbered by their offsets.
func checkNumberIsOffset(r *kgo.Record, size int) error {
	number, err := numberOf(r, size)
	if err != nil {
		return err
	}
	if number != r.Offset {
		return fmt.Errorf("got value %d, want %d", number, r.Offset)
	}
	return nil
}

// progress counts the evidence that the workloads did their work. A counter is listed as soon as it is added to, even with zero.
type progress struct {
	mu     sync.Mutex
	counts map[string]int64
}

func (p *progress) add(name string, n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.counts[name] += n
}

// declare lists counters that must advance.
func (p *progress) declare(names ...string) {
	for _, name := range names {
		p.add(name, 0)
	}
}

func (p *progress) snapshot() map[string]int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.counts)
}

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// load writes without a pause.
type load struct {
	topic  string
	client *kgo.Client
	end    chan struct{}
	ended  sync.WaitGroup
	mutex  sync.Mutex
	// acknowledged are the values by partition and offset.
	acknowledged map[string]string
	errs         []error
}

const loadTopic = "load"

var loadReplicas = flag.Int("replicas", 3, "the replication factor of the topic that is written during the upgrade")

// startLoad creates a topic, and writes to it until stop.
func startLoad(ctx context.Context, brokers []string, topic string, partitions int32, replicas int) (*load, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic(topic),
		kgo.RecordDeliveryTimeout(time.Minute))
	if err != nil {
		return nil, err
	}
	configs := map[string]*string{"internal.segment.bytes": new("65536")}
	if _, err := kadm.NewClient(client).CreateTopic(ctx, partitions, int16(replicas), configs, topic); err != nil {
		return nil, err
	}
	l := &load{topic: topic, client: client, end: make(chan struct{}), acknowledged: map[string]string{}}
	l.ended.Go(func() { l.run(ctx) })
	return l, nil
}

func (l *load) run(ctx context.Context) {
	for n := 0; ; n++ {
		select {
		case <-l.end:
			return
		case <-time.After(2 * time.Millisecond):
		}
		l.client.Produce(ctx, &kgo.Record{Value: fmt.Append(nil, "record ", n)}, l.note)
	}
}

// note records the result of a write.
func (l *load) note(r *kgo.Record, err error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if err != nil {
		l.errs = append(l.errs, err)
		return
	}
	l.acknowledged[place(r.Partition, r.Offset)] = string(r.Value)
}

func place(partition int32, offset int64) string { return fmt.Sprintf("%d@%d", partition, offset) }

// stop ends the load. A record that was not acknowledged in the end is an error: restarts in order cost clients nothing.
func (l *load) stop() error {
	close(l.end)
	l.ended.Wait()
	err := l.client.Flush(context.Background())
	l.client.Close()
	return errors.Join(append(l.errs, err)...)
}

// differences says which acknowledged records are not there, or are there twice.
func (l *load) differences(t *topic) (list []string) {
	found := map[string]int{}
	missing := len(l.acknowledged)
	for i, p := range t.Partitions {
		for _, r := range p.Records {
			found[string(r.Value)]++
			if l.acknowledged[place(int32(i), r.Offset)] == string(r.Value) {
				missing--
			}
		}
	}
	if missing > 0 {
		list = append(list, fmt.Sprintf("of %d acknowledged records %d are not at their offsets", len(l.acknowledged), missing))
	}
	for value, n := range found {
		if n > 1 {
			list = append(list, fmt.Sprintf("%q appears %d times", value, n))
		}
	}
	return list
}

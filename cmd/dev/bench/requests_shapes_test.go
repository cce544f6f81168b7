//go:build linux

package main

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace"
)

func TestShapedRequestsAreStored(t *testing.T) {
	t.Parallel()
	broker, err := millrace.Start(t.Context(), millrace.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	const requests = 3
	for _, c := range []struct {
		shape               string
		partitions, batches int
	}{{"java", 12, 12}, {"java-keyed", 70, 64}, {"librdkafka", 2, 1}, {"librdkafka-keyed", 2, 1}} {
		l, shape := defaults("requests"), clientShapes[c.shape]
		l.brokers, l.topic, l.partitions, l.rate = []string{broker.Addr()}, c.shape, c.partitions, 0
		l.each, l.batches, l.keyed = shape.records, shape.batches, shape.keyed
		if err := l.createTopic(t.Context(), l.topic); err != nil {
			t.Fatal(err)
		}
		producers, err := l.rawProducers(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		send := func(requests int64) (result, error) {
			var sent atomic.Int64
			return l.sendRequests(producers, func() bool { return sent.Add(1) <= requests })
		}
		got, err := send(requests)
		stored, want := storedRecords(t, l), int64(requests*c.batches*shape.records)
		if err != nil || got.Records != want || stored != want {
			t.Errorf("%s: got %d records counted, %d stored and %v, want %d", c.shape, got.Records, stored, err, want)
		}

		p := producers[0]
		p.partitions[(p.sent+c.batches-1)%c.partitions] = int32(c.partitions)
		if _, err := send(1); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("%s: got %v, want the error of the request's last batch", c.shape, err)
		}
		closeProducers(producers)
	}
}

func storedRecords(t *testing.T, l load) (n int64) {
	err := l.admin(func(a *kadm.Client) error {
		ends, err := a.ListEndOffsets(t.Context(), l.topic)
		ends.Each(func(end kadm.ListedOffset) { n += end.Offset })
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

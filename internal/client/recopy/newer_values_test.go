package recopy

import (
	"context"
	"errors"
	"hash/maphash"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestNewerValuesBeyondTheLimitOfKeys(t *testing.T) {
	n := &NewerValues{topic: "t", limit: 1, seed: maphash.MakeSeed(), latest: map[digest]latestValue{}}
	record := func(key string) *kgo.Record {
		return &kgo.Record{Key: []byte(key), Value: []byte("v"), Timestamp: time.UnixMilli(10)}
	}
	n.note(record("listed"))
	n.note(record("unlisted"))
	if len(n.latest) != 1 {
		t.Errorf("got %d keys in memory, want 1", len(n.latest))
	}
	if err := n.Add(t.Context(), record("unlisted"), time.UnixMilli(11)); err != nil {
		t.Errorf("got %v for a record that is newer than all, want no error", err)
	}
	if err := n.Add(t.Context(), record("unlisted"), time.UnixMilli(9)); err == nil {
		t.Error("got no error for an older record that cannot be compared, want one")
	}
}

func TestNewerValuesWithoutTheConfigs(t *testing.T) {
	for _, cause := range []error{kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed} {
		if NewNewerValues(kadm.ResourceConfig{Name: "t", Err: cause}, nil) != nil {
			t.Errorf("got a check after %v, want none", cause)
		}
	}
	for _, cause := range []error{context.DeadlineExceeded, kerr.BrokerNotAvailable} {
		n := NewNewerValues(kadm.ResourceConfig{Name: "t", Err: cause}, nil)
		if n == nil {
			t.Fatalf("got no check after %v, want one", cause)
		}
		keyed, written := &kgo.Record{Key: []byte("k")}, time.UnixMilli(10)
		if err := n.Add(t.Context(), keyed, time.Time{}); err != nil {
			t.Errorf("got %v for a new write, want no error", err)
		}
		if err := n.Add(t.Context(), &kgo.Record{}, written); err != nil {
			t.Errorf("got %v for a copy without a key, want no error", err)
		}
		if err := n.Add(t.Context(), keyed, written); !errors.Is(err, cause) {
			t.Errorf("got %v for a copy with a key, want %v", err, cause)
		}
	}
}

package recopy

import (
	"hash/maphash"
	"testing"
	"time"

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

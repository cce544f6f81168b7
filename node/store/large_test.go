package store_test

import (
	"strings"
	"testing"
	"time"

	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition/partitiontest"
)

// TestManyPartitions creates, checkpoints and recovers 2,000 partitions.
func TestManyPartitions(t *testing.T) {
	const partitions = 2000
	dir := t.TempDir()
	h := newMachine(t, dir)
	o := storetest.SmallOptions()
	o.WAL.FileSize, o.WAL.FirstFileSize = 0, 0
	o.CheckpointBytes = 0
	s, err := store.Open(h, o)
	if err != nil {
		t.Fatal(err)
	}
	topic, err := storetest.MakeTopic(h, s, "wide", partitions)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	h = newMachine(t, dir)
	if s, err = store.Open(h, o); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for i := range int32(partitions) {
		if _, code := s.Lookup(topic.ID, i); code != 0 {
			t.Fatalf("lookup of partition %d: got %v, want success", i, code)
		}
	}
	p, err := storetest.Send(s, topic, partitions-1, -1, partitiontest.Producer{}, "value")
	want(t, h, p, err)
}

// TestFullLogMakesRoom produces many times the WAL's size limit, with a full WAL as the only trigger of checkpoints.
func TestFullLogMakesRoom(t *testing.T) {
	h := newMachine(t, t.TempDir())
	o := storetest.SmallOptions()
	o.WAL.FileSize, o.WAL.FirstFileSize, o.WAL.MaxBytes = 64<<10, 64<<10, 256<<10
	o.CheckpointBytes, o.CheckpointEvery = 1<<40, time.Hour
	s, err := store.Open(h, o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	topic, err := storetest.MakeTopic(h, s, "events", 1)
	if err != nil {
		t.Fatal(err)
	}
	var inflight []*shard.Pending
	for range 100 {
		p, err := storetest.Send(s, topic, 0, -1, partitiontest.Producer{}, strings.Repeat("x", 20<<10))
		if err != nil {
			t.Fatal(err)
		}
		inflight = append(inflight, p)
		if len(inflight) == 4 { // keep few in flight, since they may exceed the limit
			want(t, h, inflight[0], nil)
			inflight = inflight[1:]
		}
	}
	for _, p := range inflight {
		want(t, h, p, nil)
	}
	if p := s.WAL().Pressure(); p.Bytes > 2*p.Limit {
		t.Errorf("got a WAL of %d bytes, want at most twice its limit of %d", p.Bytes, p.Limit)
	}
}

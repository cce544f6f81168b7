package store_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/node/store/internal/background"
	"millrace/partition/partitiontest"
)

// want waits for a pending request, and fails the test unless it succeeds.
func want(t *testing.T, h host.Host, p *shard.Pending, err error) shard.Result {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	r, ok := p.GetUntil(storetest.Deadline(h))
	if !ok || r.Error != wire.ErrNone {
		t.Fatalf("got %+v (completed: %v), want success", r, ok)
	}
	return r
}

func TestProduceRestartRecover(t *testing.T) {
	dir := t.TempDir()
	var all []string
	for life := range 4 {
		h := newMachine(t, dir)
		s, err := store.Open(h, storetest.SmallOptions())
		if err != nil {
			t.Fatal(err)
		}
		topic, err := storetest.MakeTopic(h, s, "events", 3)
		if err != nil {
			t.Fatal(err)
		}
		got, err := storetest.Values(s, topic, 1)
		if err != nil || !slices.Equal(got, all) {
			t.Fatalf("life %d begins with %d values (%v), want %d", life, len(got), err, len(all))
		}
		var pending []*shard.Pending
		for n := range 100 {
			v := fmt.Sprintf("life %d value %d %s", life, n, strings.Repeat("x", 100))
			p, err := storetest.Send(s, topic, 1, []int16{-1, 1}[n%2], partitiontest.Producer{}, v)
			if err != nil {
				t.Fatal(err)
			}
			pending, all = append(pending, p), append(all, v)
		}
		for n, p := range pending {
			if r := want(t, h, p, nil); r.BaseOffset != int64(life*100+n) {
				t.Fatalf("value %d: got offset %d, want %d", n, r.BaseOffset, life*100+n)
			}
		}
		at, _ := s.Lookup(topic.ID, 1)
		if at.LeaderEpoch != int32(at.Shard.Status().Term)-2 || at.LeaderEpoch != int32(life) {
			t.Errorf("got leader epoch %d in term %d, want %d in term %d",
				at.LeaderEpoch, at.Shard.Status().Term, life, life+2)
		}
		if life == 2 {
			err = s.ShutDown() // without a checkpoint
		} else {
			err = s.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
		if out := h.Buffers.Out(); out != 0 {
			t.Errorf("run %d: got %d bytes of unreleased buffers after Close, want 0", life, out)
		}
	}
}

func TestDuplicates(t *testing.T) {
	h := newMachine(t, t.TempDir())
	s, err := store.Open(h, storetest.SmallOptions())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	topic, err := storetest.MakeTopic(h, s, "events", 1)
	if err != nil {
		t.Fatal(err)
	}
	first := partitiontest.Producer{ID: 5, Epoch: 0, First: 0}
	a, err1 := storetest.Send(s, topic, 0, -1, first, "a", "b")
	again, err2 := storetest.Send(s, topic, 0, -1, first, "a", "b") // a retry while the original is in flight
	if r := want(t, h, a, err1); r.BaseOffset != 0 {
		t.Errorf("first batch: got offset %d, want 0", r.BaseOffset)
	}
	if r := want(t, h, again, err2); r.BaseOffset != 0 {
		t.Errorf("retry: got offset %d, want 0", r.BaseOffset)
	}
	late, err := storetest.Send(s, topic, 0, 1, first, "a", "b")
	if r := want(t, h, late, err); r.BaseOffset != 0 {
		t.Errorf("late retry: got offset %d, want 0", r.BaseOffset)
	}
	gap, err := storetest.Send(s, topic, 0, -1, partitiontest.Producer{ID: 5, First: 9}, "z")
	if err != nil {
		t.Fatal(err)
	}
	if r := gap.Get(); r.Error != wire.ErrOutOfOrderSequenceNumber {
		t.Errorf("sequence gap: got %+v, want OUT_OF_ORDER_SEQUENCE_NUMBER", r)
	}
	b, err := storetest.Send(s, topic, 0, -1, partitiontest.Producer{ID: 5, First: 2}, "c")
	if r := want(t, h, b, err); r.BaseOffset != 2 {
		t.Errorf("next batch: got offset %d, want 2", r.BaseOffset)
	}
	got, err := storetest.Values(s, topic, 0)
	if err != nil || !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("got values %q, %v; want a, b, c", got, err)
	}
}

func TestDeleteRecordsAndTopics(t *testing.T) {
	dir := t.TempDir()
	h := newMachine(t, dir)
	s, err := store.Open(h, storetest.SmallOptions())
	if err != nil {
		t.Fatal(err)
	}
	topic, err := storetest.MakeTopic(h, s, "events", 1)
	if err != nil {
		t.Fatal(err)
	}
	for n := range 10 {
		p, err := storetest.Send(s, topic, 0, -1, partitiontest.Producer{}, fmt.Sprint(n))
		want(t, h, p, err)
	}
	at, _ := s.Lookup(topic.ID, 0)
	if r := want(t, h, at.Shard.DeleteRecords(at.ID, 4), nil); r.LogStart != 4 {
		t.Errorf("got log start %d, want 4", r.LogStart)
	}
	if r := want(t, h, at.Shard.DeleteRecords(at.ID, 2), nil); r.LogStart != 4 {
		t.Errorf("deletion below the log start: got log start %d, want 4", r.LogStart)
	}
	if r := at.Shard.DeleteRecords(at.ID, 11).Get(); r.Error != wire.ErrOffsetOutOfRange {
		t.Errorf("deletion beyond the end: got %+v, want OFFSET_OUT_OF_RANGE", r)
	}
	if err := s.ShutDown(); err != nil {
		t.Fatal(err)
	}

	h = newMachine(t, dir)
	if s, err = store.Open(h, storetest.SmallOptions()); err != nil {
		t.Fatal(err)
	}
	if got, err := storetest.Values(s, topic, 0); err != nil || len(got) != 6 || got[0] != "4" {
		t.Errorf("after a restart: got %q, %v; want the values 4 to 9", got, err)
	}
	at, _ = s.Lookup(topic.ID, 0)
	if r := want(t, h, at.Shard.DeleteRecords(at.ID, -1), nil); r.LogStart != 10 {
		t.Errorf("got log start %d, want 10", r.LogStart)
	}
	if r := s.Change(catalog.DeleteTopic{Name: "events"}, storetest.Deadline(h)); r.Error != wire.ErrNone {
		t.Fatalf("delete topic: got %+v, want success", r)
	}
	if _, code := s.Lookup(topic.ID, 0); code != wire.ErrUnknownTopicId {
		t.Errorf("lookup of a deleted topic: got %v, want UNKNOWN_TOPIC_ID", code)
	}
	dropped := func() bool {
		_, has := at.Shard.Held(at.ID)
		return !has
	}
	for !dropped() {
		h.Clock.Sleep(time.Millisecond)
	}
	other, err := storetest.MakeTopic(h, s, "other", 1)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	// A dropped partition's files are deleted once they have no reader, or at the next start.
	h = newMachine(t, dir)
	if s, err = store.Open(h, storetest.SmallOptions()); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	names, err := h.Disk.List(shard.PartitionsDir)
	if err != nil || len(names) != 1 || !strings.HasPrefix(names[0], fmt.Sprintf("%x", [16]byte(other.ID))) {
		t.Errorf("got directories %q, %v; want only that of the remaining topic", names, err)
	}
}

func TestDirectoriesAreGuarded(t *testing.T) {
	dir := t.TempDir()
	h := newMachine(t, dir)
	s, err := store.Open(h, storetest.SmallOptions())
	if err != nil {
		t.Fatal(err)
	}
	refused := func(o store.Options, sentence string) {
		t.Helper()
		if _, err := store.Open(newMachine(t, dir), o); err == nil || !strings.Contains(err.Error(), sentence) {
			t.Errorf("want %q, got %v", sentence, err)
		}
	}
	refused(storetest.SmallOptions(), "in use by another process")
	cluster := s.Identity().ClusterID
	if len(cluster) != 22 {
		t.Errorf("got cluster id %q, want 22 characters", cluster)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	wrong := storetest.SmallOptions()
	wrong.Node = 2
	refused(wrong, "belongs to node 1")
	wrong = storetest.SmallOptions()
	wrong.ClusterID = "another"
	refused(wrong, "belongs to cluster "+cluster)

	rewrite := func(old, with string) {
		t.Helper()
		h := newMachine(t, dir)
		identity, err := datadir.ReadMeta(h.Disk)
		if err != nil {
			t.Fatal(err)
		}
		_ = identity
		f, _ := h.Disk.Open(datadir.MetaName, host.Mode{})
		size, _ := f.Size()
		b := make([]byte, size)
		f.ReadAt(b, 0)
		f.Close()
		if err := datadir.ReplaceMeta(h.Disk, []byte(strings.Replace(string(b), old, with, 1))); err != nil {
			t.Fatal(err)
		}
	}
	rewrite(`"format": 3`, `"format": 4`)
	refused(storetest.SmallOptions(), "format 4")
	foreign := t.TempDir()
	if err := newMachine(t, foreign).Disk.Mkdir("photos"); err != nil {
		t.Fatal(err)
	}
	if _, err := store.Open(newMachine(t, foreign), storetest.SmallOptions()); err == nil ||
		!strings.Contains(err.Error(), "not a Millrace data directory") {
		t.Errorf("directory with other files: got %v, want it refused as not a data directory", err)
	}
}

func TestVolumeEntriesDoNotPreventTheFirstStart(t *testing.T) {
	h := newMachine(t, t.TempDir())
	for _, name := range []string{".snapshot", ".gitkeep", "#recycle"} {
		if err := h.Disk.Mkdir(name); err != nil {
			t.Fatal(err)
		}
	}
	s, err := store.Open(h, storetest.SmallOptions())
	if err != nil {
		t.Fatalf("got %v, want the directory to count as empty", err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

// TestAwaitLeaksNoWaiters checks that await removes its waiter from the node's long-lived futures.
func TestAwaitLeaksNoWaiters(t *testing.T) {
	h := newMachine(t, t.TempDir())
	s := background.New(h)
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := heap()
	for range 50_000 {
		background.Await(s, host.Done(h.Tasks, 1))
	}
	if after := heap(); after > before+1<<20 {
		t.Errorf("got %d more heap bytes after 50,000 waits, want at most 1 MiB", after-before)
	}
	runtime.KeepAlive(s)
}

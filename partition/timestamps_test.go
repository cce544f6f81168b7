package partition_test

import (
	"testing"
	"time"

	"millrace/internal/testkit/buckettest"
	"millrace/node/host/machine"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/remote"
)

// The record with the greatest timestamp is deleted, and the log start moves through the rest of its batch.
func TestMaxTimestampWithLogStartInsideBatch(t *testing.T) {
	t.Run("local", func(t *testing.T) { maxTimestampInsideBatch(t, false) })
	t.Run("remote", func(t *testing.T) { maxTimestampInsideBatch(t, true) })
}

func maxTimestampInsideBatch(t *testing.T, tiered bool) {
	h, wait, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer wait()
	unlimited := func() int64 { return 0 }
	client := remote.NewClient(h, &buckettest.Memory{},
		remote.Options{BlockBytes: 2000, UploadRate: unlimited, DownloadRate: unlimited})
	defer client.Close()
	s := partition.NewShared(h, partition.Options{Remote: remote.NewCache(client, 1<<20)})
	defer s.Close()
	l := create(t, s)
	defer l.Close()
	for i, timestamps := range [][]int64{{90, 50, 70, 70, 10}, {40, 20, 30}} {
		var records []batch.Record
		for _, ts := range timestamps {
			records = append(records, batch.Record{Timestamp: ts})
		}
		header := batch.Header{BaseOffset: l.End(), ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
		b, err := batch.Encode(nil, header, records, nil)
		if err == nil {
			err = l.Append(partition.Batch{Bytes: b, Roll: i > 0})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	l.Publish()
	if tiered {
		moveToBucket(t, l, client, 5)
	}
	for start, want := range []int64{0, 2, 2, 3, 5, 5, 7, 7} {
		if err := l.SetLogStart(int64(start)); err != nil {
			t.Fatal(err)
		}
		l.Publish()
		got, found, err := l.MaxTimestampUntil(h.Clock.Now().Add(time.Hour))
		if err != nil || !found || got.Offset != want {
			t.Errorf("log start %d: got %+v, %v, %v, want offset %d", start, got, found, err, want)
		}
	}
}

// moveToBucket uploads the offsets below end, and evicts their segments.
func moveToBucket(t *testing.T, l *partition.Log, client *remote.Client, end int64) {
	t.Helper()
	extent, err := l.UploadTo(client.NewWriter(partition.ID{Index: 1}.RemoteDir(), 0, 0), end, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []remote.Change{{Kind: remote.Begin, Extent: extent}, {Kind: remote.Add, Extent: extent}} {
		if err := l.ChangeRemote(c); err != nil {
			t.Fatal(err)
		}
	}
	l.Evict(partition.RetentionConfig{}, 1000, l.View().End)
	if got := l.View().LocalStart; got != end {
		t.Fatalf("got local start %d, want %d", got, end)
	}
}

package integration_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/browse"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/webtest"
)

func TestExportOfASearch(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("t", 3)
	const export = "/ui/topics/t/records/export"
	k := c.Admin()
	got := k.Get(export).Want(200)
	if got.Body != "" || !strings.Contains(got.Header.Get("Content-Disposition"), "t.jsonl") {
		t.Errorf("got %q with %v, want an empty download", got.Body, got.Header)
	}
	produceForSearch(t, c.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner())), time.Now(), 0, 300)
	for query, want := range map[string]int{
		"": 300, "from=newest&cursor=" + browse.Cursor{Positions: map[int32]int64{0: 1}}.String(): 300,
		"partition=1": 100, "from=offset&offset=90": 30,
		"key=7": 3, "filter=value.n<70": 70, "contains=lovelace": 300, "contains=babbage": 0,
	} {
		if got := strings.Count(k.Get(export+"?"+query).Want(200).Body, "}\n"); got != want {
			t.Errorf("%s: got %d lines, want %d", query, got, want)
		}
	}
	k.Get(export+"?from=live").Want(400, "no end")
	k.Get(export + "?filter=value.").Want(400)
	k.Get("/ui/topics/t/records?key=7").Want(200, `href="`+export+`?from=newest&amp;key=7"`)
	lacks(t, k.Get("/ui/topics/t/records?from=live").Want(200), export)
}

func TestExportFailsIfRecordsAreDeleted(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("t", 3)
	k := c.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	produceForSearch(t, k, time.Now(), 0, 9)
	all := browse.Query{Topic: "t", Start: browse.Oldest}
	s := must(browse.Open(t.Context(), k, &serde.Decoder{}, browse.NewSlots(), all))
	before := kadm.Offsets{}
	before.AddOffset("t", 1, 2, -1)
	must(c.Kadm().DeleteRecords(t.Context(), before))
	err := s.Export(t.Context(), func(error) bool { return false }, func([]byte) error { return nil })
	if e, ok := errors.AsType[*admin.Error](err); !ok || !strings.Contains(e.Message, "partition 1 was deleted") {
		t.Errorf("got %v, want an error that names the deleted offset", err)
	}

	positions, ends := map[int32]int64{0: 1, 1: 0}, map[int32]int64{0: 3, 1: 3}
	failed := browse.SkipGaps(t.Context(), k, "t", false, positions, ends)
	if len(failed) != 1 || !errors.Is(failed[1], browse.ErrDeleted) || positions[0] != 1 || positions[1] != 2 {
		t.Errorf("got the positions %v and the errors %v, want 1, and 2 after a deletion", positions, failed)
	}
}

// A broker responds without records while it downloads them, which is not the end of the partition.
func TestSearchWaitsForTieredRecords(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Properties: map[string]string{
		"remote.storage.url": "file://" + t.TempDir(), "remote.log.manager.task.interval.ms": "20",
		"remote.upload.max.wait.ms": "1", "log.retention.check.interval.ms": "20",
	}})
	c.Topic("t", 3, "remote.storage.enable", "true", "local.retention.ms", "1")
	k := c.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	produceForSearch(t, k, time.Now(), 0, 9)
	webtest.Eventually(t, "the local segments to be deleted", func() bool {
		local, _ := c.Kadm().ListLocalLogStartOffsets(t.Context(), "t")
		return local["t"][0].Offset == 3 && local["t"][1].Offset == 3
	})
	found, _, _ := pages(t, k, browse.Query{Start: browse.Oldest, Partitions: []int32{0}}, browse.DefaultBudget())
	if want := series(0, 9, 3); !slices.Equal(found, want) {
		t.Errorf("got the records %v, want %v", found, want)
	}
	if got := strings.Count(c.Admin().Get("/ui/topics/t/records/export").Want(200).Body, "\n"); got != 9 {
		t.Errorf("got %d exported lines, want 9", got)
	}
}

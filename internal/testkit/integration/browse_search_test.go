package integration_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/browse"
	"millrace/internal/client/filter"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/webtest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// produceForSearch writes the records from first to before end. Record n is in partition n%3, and has the time base+n milliseconds.
func produceForSearch(t testing.TB, k *kgo.Client, base time.Time, first, end int) {
	t.Helper()
	var records []*kgo.Record
	for n := first; n < end; n++ {
		records = append(records, &kgo.Record{Topic: "t", Partition: int32(n % 3), Timestamp: base.Add(time.Duration(n) * time.Millisecond), Key: fmt.Append(nil, n%100),
			Value: fmt.Appendf(nil, `{"customer":{"name":"Ada Lovelace","country":"GB"},"n":%d,"note":%q}`, n, strings.Repeat("x", 120))})
	}
	if err := k.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func number(m browse.Match) int { return int(m.Offset)*3 + int(m.Partition) }

// pages runs a query to its end, opening it again from the cursor after each run.
func pages(t testing.TB, k *kgo.Client, q browse.Query, b browse.Budget) (found []int, last browse.Update, runs int) {
	t.Helper()
	for q.Topic = "t"; last.State != browse.Complete; runs++ {
		err := must(browse.Open(t.Context(), k, &serde.Decoder{}, browse.NewSlots(), q)).Run(t.Context(), b, func(u browse.Update) error {
			for _, m := range u.Matches {
				found = append(found, number(m))
			}
			last = u
			return nil
		})
		if err != nil || runs > 1000 {
			t.Fatalf("got %v after %d runs, want the search to complete", err, runs)
		}
		q.Cursor = must(browse.ParseCursor(last.Cursor.String()))
	}
	return found, last, runs
}

func series(first, end, step int) (all []int) {
	for n := first; n != end; n += step {
		all = append(all, n)
	}
	return all
}

func TestSearch(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Brokers: 3})
	c.Topic("t", 3)
	k, base, b := c.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner())), time.Now().Truncate(time.Second), browse.DefaultBudget()
	webtest.Eventually(t, "three available partitions", func() bool {
		found, last, runs := pages(t, k, browse.Query{Start: browse.Newest}, b)
		return found == nil && runs == 1 && last.Unavailable == nil
	})
	produceForSearch(t, k, base, 0, 600)
	for name, test := range map[string]struct {
		query browse.Query
		want  []int
	}{
		"newest": {browse.Query{Start: browse.Newest}, series(599, -1, -1)},
		"oldest": {browse.Query{Start: browse.Oldest}, series(0, 600, 1)},
		"offset": {browse.Query{Start: browse.AtOffset, Offset: 190, Partitions: []int32{1}}, series(571, 601, 3)},
		"beyond": {browse.Query{Start: browse.AtOffset, Offset: 1 << 60}, nil},
		"time":   {browse.Query{Start: browse.AtTime, Time: base.Add(500 * time.Millisecond)}, series(500, 600, 1)},
		"future": {browse.Query{Start: browse.AtTime, Time: base.Add(time.Hour)}, nil},
		"key":    {browse.Query{Start: browse.Newest, Key: []byte("7"), Partitions: []int32{1}}, []int{307, 7}},
	} {
		if got, _, _ := pages(t, k, test.query, b); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
	for _, start := range []browse.Start{browse.Newest, browse.Oldest} {
		for _, b := range []browse.Budget{{Matches: 7, Time: time.Minute, Bytes: 1 << 30}, {Matches: 1000, Time: time.Minute, Bytes: 20_000}} {
			got, last, runs := pages(t, k, browse.Query{Start: start, Filter: must(filter.Compile("value.n % 5 == 0"))}, b)
			slices.Sort(got)
			if !slices.Equal(got, series(0, 600, 5)) || last.Cursor.Scanned != 600 || last.Cursor.Covered != 600 || runs < 2 {
				t.Errorf("%s, %+v: got %v and %+v in %d runs, want every fifth of 600 records in several runs", start, b, got, last.Cursor, runs)
			}
		}
	}

	for _, start := range []browse.Start{browse.Newest, browse.Oldest} {
		failing := must(filter.Compile("value.n % 5 == 0 || (value.n % 5 == 1 ? value.note : value.missing) > 1"))
		b := browse.Budget{Matches: 7, Time: time.Minute, Bytes: 1 << 30}
		_, last, _ := pages(t, k, browse.Query{Start: start, Filter: failing}, b)
		if want := (browse.Counts{Scanned: 600, Unjudged: 120, Absent: 360}); last.Cursor.Counts != want {
			t.Errorf("%s: got %+v over all pages, want %+v", start, last.Cursor.Counts, want)
		}
	}

	slots := browse.NewSlots()
	slots <- struct{}{}
	slots <- struct{}{}
	third := must(browse.Open(t.Context(), k, &serde.Decoder{}, slots, browse.Query{Topic: "t", Start: browse.Oldest, Key: []byte("7")}))
	if err := third.Run(t.Context(), b, nil); !errors.Is(err, browse.ErrBusy) {
		t.Errorf("got %v for a third search, want %v", err, browse.ErrBusy)
	}
}

func TestGapsAndFollow(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("t", 3)
	manual, b := kgo.RecordPartitioner(kgo.ManualPartitioner()), browse.DefaultBudget()
	k, txn := c.Kafka(manual), c.Kafka(manual, kgo.TransactionalID("x"))
	produceForSearch(t, k, time.Now(), 0, 6)
	must(0, txn.BeginTransaction())
	produceForSearch(t, txn, time.Now(), 6, 9)
	must(0, txn.EndTransaction(t.Context(), kgo.TryAbort))
	webtest.Eventually(t, "the abort markers", func() bool {
		found, last, _ := pages(t, k, browse.Query{Start: browse.Newest, Committed: true}, b)
		return len(found) == 6 && last.Cursor.Covered == 12
	})
	if got := must(browse.Get(t.Context(), k, "t", 0, 3)); got != nil {
		t.Errorf("got %v at a marker, want no record", got)
	}

	// Records are deleted between opening a search and running it.
	s := must(browse.Open(t.Context(), k, &serde.Decoder{}, nil, browse.Query{Topic: "t", Start: browse.Newest, Partitions: []int32{0}}))
	before := kadm.Offsets{}
	before.AddOffset("t", 0, 2, -1)
	must(c.Kadm().DeleteRecords(t.Context(), before))
	var got []browse.Match
	if err := s.Run(t.Context(), b, func(u browse.Update) error {
		got = append(got, u.Matches...)
		return nil
	}); err != nil || len(got) != 1 {
		t.Errorf("got %v, %v, want the aborted record only", got, err)
	}

	s = must(browse.Open(t.Context(), k, &serde.Decoder{}, nil, browse.Query{Topic: "t", Start: browse.End}))
	produceForSearch(t, k, time.Now(), 12, 112)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := s.Follow(ctx, b, func(u browse.Update) error {
		switch {
		case len(u.Matches) == 50 && number(u.Matches[0]) == 111 && u.Cursor.Skipped == 50:
			produceForSearch(t, k, time.Now(), 112, 113)
			return nil
		case len(u.Matches) == 1 && number(u.Matches[0]) == 112:
			return io.EOF
		}
		return fmt.Errorf("%d matches and %+v", len(u.Matches), u.Cursor)
	})
	if err != io.EOF {
		t.Errorf("got %v, want the newest 50 of 100 records, and then one more", err)
	}
}

// BenchmarkSearch compares searches that match nothing with a consumer that only counts, on records of 190 bytes.
func BenchmarkSearch(b *testing.B) {
	const records = 600_000
	c := webtest.Start(b, webtest.Options{})
	c.Topic("t", 3)
	k := c.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(64<<10))
	produceForSearch(b, k, time.Now(), 0, records)
	measure := func(name string, read func()) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				read()
			}
			b.ReportMetric(float64(records*b.N)/b.Elapsed().Seconds(), "records/s")
		})
	}
	measure("consumer", func() {
		consumer := c.Kafka(kgo.ConsumeTopics("t"), kgo.FetchMaxWait(10*time.Millisecond))
		defer consumer.Close()
		for n := 0; n < records; {
			n += consumer.PollFetches(b.Context()).NumRecords()
		}
	})
	measure("key", func() { pages(b, k, browse.Query{Start: browse.Newest, Key: []byte("none")}, browse.DefaultBudget()) })
	for _, test := range [][2]string{{"field", "value.n < 0"}, {"text", `valueText.contains("refund")`}, {"metered", `valueText.matches("ref.nd")`}} {
		q := browse.Query{Start: browse.Newest, Filter: must(filter.Compile(test[1]))}
		measure(test[0], func() { pages(b, k, q, browse.DefaultBudget()) })
	}
	b.Run("first page", func(b *testing.B) {
		for b.Loop() {
			c.Admin().Get("/ui/topics/t/records").Want(200, "50 records")
		}
	})
}

func TestSearchContinuesAfterTheDecompressionLimit(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("t", 1)
	k := c.Kafka(kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerLinger(0))
	var want []int
	for i := range 25 {
		must(k.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, 900<<10)}).First())
		want = append(want, 3*i)
	}
	for _, start := range []browse.Start{browse.Oldest, browse.Newest} {
		got, _, _ := pages(t, k, browse.Query{Start: start}, browse.DefaultBudget())
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("from the %s: got the records %v, want %v", start, got, want)
		}
	}
}

package recopy

import (
	"bytes"
	"encoding/hex"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/node/schemas"
)

// recordAt returns the record KEY=VALUE.
func recordAt(offset int64, text string) *kgo.Record {
	key, value, _ := strings.Cut(text, "=")
	return &kgo.Record{Offset: offset, Key: []byte(key), Value: []byte(value), Timestamp: time.UnixMilli(1000 + offset)}
}

func restoredAt(offset int64, original *kgo.Record) *kgo.Record {
	r := *original
	r.Offset, r.Headers = offset, withOrigin(original)
	return &r
}

func TestLateWrites(t *testing.T) {
	const cut, none = 10, math.MaxInt64
	late := []*kgo.Record{recordAt(10, "a=late"), recordAt(11, "b=late")}
	unmarked := *late[0] // as release 0.2.0 has restored it
	unmarked.Offset = 12
	for name, test := range map[string]struct {
		there, here []*kgo.Record
		compacted   bool
		copied      []int64
		// A group at position must not pass limit.
		position, limit int64
	}{
		"no late write":               {here: []*kgo.Record{recordAt(10, "a=1")}, copied: []int64{10}, position: 11, limit: none},
		"not restored":                {there: late, here: []*kgo.Record{recordAt(10, "a=1")}, copied: []int64{10}, position: 11, limit: 10},
		"equal, but another event":    {there: late[:1], here: []*kgo.Record{{Offset: 10, Key: []byte("a"), Value: []byte("late")}}, copied: []int64{10}, position: 11, limit: 10},
		"restored and processed":      {there: late, here: []*kgo.Record{restoredAt(10, late[0]), restoredAt(11, late[1])}, position: 12, limit: none},
		"restored and half processed": {there: late, here: []*kgo.Record{restoredAt(20, late[0]), restoredAt(21, late[1])}, position: 21, limit: 11},
		"restored by 0.2.0":           {there: late[:1], here: []*kgo.Record{&unmarked}, position: 13, limit: none},
		"restored from elsewhere":     {there: late[:1], here: []*kgo.Record{restoredAt(12, recordAt(10, "a=other"))}, copied: []int64{12}, position: 13, limit: 10},
		"aborted here by the failover": {
			there: []*kgo.Record{recordAt(8, "a=open"), recordAt(9, "b=both")}, here: []*kgo.Record{recordAt(9, "b=both")}, position: 10, limit: 8,
		},
		"the latest value of its key": {
			there: late, here: []*kgo.Record{recordAt(10, "a=1"), restoredAt(11, late[0]), restoredAt(12, late[1])},
			compacted: true, copied: []int64{10, 11}, position: 13, limit: none,
		},
	} {
		l := newLateWrites(cut, test.compacted)
		for _, r := range test.there {
			l.add(r)
		}
		var copied []int64
		for _, r := range test.here {
			if l.needsCopy(r, true) {
				copied = append(copied, r.Offset)
			}
		}
		if limit := l.limit(test.position); !slices.Equal(copied, test.copied) || limit != test.limit {
			t.Errorf("%s: got the copies %v and the limit %d, want %v and %d", name, copied, limit, test.copied, test.limit)
		}
	}
}

func TestFirstPosition(t *testing.T) {
	const cut, sourceEnd, none = 10, 15, math.MaxInt64
	for _, test := range []struct{ here, limit, want int64 }{{4, none, 4}, {10, 10, 10}, {10, 8, 8}, {30, 12, 12}, {30, none, sourceEnd}} {
		if got := firstPosition(test.here, cut, sourceEnd, test.limit); got != test.want {
			t.Errorf("%+v: got %d, want %d", test, got, test.want)
		}
	}
}

func TestReturnRefusal(t *testing.T) {
	for want, change := range map[string]func(*returnFacts){
		"":                     func(*returnFacts) {},
		"not recorded":         func(f *returnFacts) { f.cutover.end = -1 },
		"lacks this partition": func(f *returnFacts) { f.exists = false },
		"created again":        func(f *returnFacts) { f.recreated = true },
		"has lost records":     func(f *returnFacts) { f.there.end, f.expectsWrites = 9, true },
		"open transaction":     func(f *returnFacts) { f.here.stable-- },
		"fetch-late":           func(f *returnFacts) { f.there.end++ },
	} {
		f := returnFacts{cutover: cutoverOffsets{10, 10, 10}, here: logBounds{0, 20, 20}, there: logBounds{0, 10, 10}, exists: true}
		change(&f)
		if got := f.refusal(); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got the refusal %q, want %q", got, want)
		}
	}
}

func TestCompareSamples(t *testing.T) {
	a, b := timedID(recordAt(1, "a=1")), timedID(recordAt(1, "a=2"))
	for name, test := range map[string]struct {
		theirs  recordSample
		same    int
		differs int64
	}{
		"equal":     {recordSample{1: a, 2: a}, 2, -1},
		"compacted": {recordSample{2: a}, 1, -1},
		"gone":      {recordSample{}, 0, -1},
		"different": {recordSample{1: b, 2: b}, 0, 1},
	} {
		if same, differs := compareSamples(recordSample{1: a, 2: a}, test.theirs); same != test.same || differs != test.differs {
			t.Errorf("%s: got %d equal and a difference at %d, want %d and %d", name, same, differs, test.same, test.differs)
		}
	}
}

func TestLostActionOf(t *testing.T) {
	for _, test := range []struct {
		topic              string
		replaced, selected bool
		want               lostAction
	}{
		{"orders", false, true, appendRecords},
		{"orders", false, false, skipUnselected},
		{"orders", true, true, skipOutdated},
		{"_schemas", false, true, mergeSchemas},
		{"_schemas", false, false, mergeSchemas},
		{"_schemas", true, true, skipOutdated},
		{"__consumer_offsets", false, true, skipState},
		{"__transaction_state", false, true, skipState},
	} {
		if got := lostActionOf(admin.LostRange{Topic: test.topic, Replaced: test.replaced}, test.selected); got != test.want {
			t.Errorf("%+v: got action %d, want %d", test, got, test.want)
		}
	}
}

func TestSortByLoss(t *testing.T) {
	ranges := []admin.LostRange{{KeptIn: "_lost.100.a.1"}, {KeptIn: "_lost.13.a.1"}, {KeptIn: "_lost.7.a.1"}, {KeptIn: "_lost.7.a.1", Partition: 1}}
	want := []admin.LostRange{ranges[2], ranges[3], ranges[1], ranges[0]}
	sortByLoss(ranges)
	if !slices.Equal(ranges, want) {
		t.Errorf("got %v, want %v", ranges, want)
	}
}

func TestCopySearch(t *testing.T) {
	original := recordAt(15, "a=1")
	later := *original
	later.Timestamp = original.Timestamp.Add(time.Second)
	for name, test := range map[string]struct {
		lost, here *kgo.Record
		present    bool
	}{
		"its copy":                    {original, restoredAt(10, original), true},
		"its original":                {restoredAt(20, original), original, true},
		"another copy":                {restoredAt(20, original), restoredAt(30, original), true},
		"equal, without a header":     {original, original, false},
		"equal, from another offset":  {original, restoredAt(20, recordAt(16, "a=1")), false},
		"equal, from another history": {original, restoredAt(20, &later), false},
	} {
		s := newCopySearch()
		s.add(test.lost)
		s.visit(test.here)
		if got := s.present[test.lost.Offset]; got != test.present || s.unproved() != 0 {
			t.Errorf("%s: got present=%v and %d unproved, want %v and 0", name, got, s.unproved(), test.present)
		}
	}
}

func TestMayBeReused(t *testing.T) {
	none, registry := imageOf(nil), imageOf([]schemas.Record{{
		Key:   []byte(`{"keytype":"SCHEMA","subject":"t-value","version":1,"magic":1}`),
		Value: []byte(`{"subject":"t-value","version":1,"id":2,"schema":"\"int\"","ts":1000}`),
	}})
	for name, test := range map[string]struct {
		evidence idEvidence
		written  int64
		want     bool
	}{
		"registered before the record":   {idEvidence{present: registry, lost: none}, 1001, false},
		"registered after the record":    {idEvidence{present: registry, lost: none}, 999, true},
		"the lost schema is left":        {idEvidence{present: registry, lost: registry}, 999, false},
		"not an id of this registry":     {idEvidence{present: none, lost: none}, 999, false},
		"registered after the failover":  {idEvidence{present: registry, lost: none, common: none}, 1001, true},
		"registered before the failover": {idEvidence{present: registry, lost: none, common: registry}, 1001, false},
	} {
		if got := test.evidence.mayBeReused("t-value", 2, test.written); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

func TestRisksNeedTheirCode(t *testing.T) {
	r := Report{Risks: []string{"unknown"}}
	if err := r.approve(Options{DryRun: true}); err != nil || r.Code == "" {
		t.Fatalf("got %v and the code %q from a dry run, want no error and a code", err, r.Code)
	}
	for accept, refused := range map[string]bool{"": true, "other": true, r.Code: false} {
		if err := r.approve(Options{Accept: accept}); (err != nil) != refused {
			t.Errorf("code %q: got %v, want refused=%v", accept, err, refused)
		}
	}
}

func TestDestinationCompressesUntilARecordFits(t *testing.T) {
	random := make([]byte, 1_200_000)
	rand.NewChaCha8([32]byte{}).Read(random)
	d := newDestination()
	d.described = true
	for name, test := range map[string]struct {
		value    []byte
		codec    kgo.CompressionCodecType
		tooLarge bool
	}{
		"repetitive":     {value: make([]byte, 1_600_000), codec: kgo.CodecSnappy},
		"hexadecimal":    {value: hex.AppendEncode(nil, random[:800_000]), codec: kgo.CodecGzip},
		"incompressible": {value: random, codec: kgo.CodecZstd, tooLarge: true},
	} {
		_, codec := d.Compress(new(bytes.Buffer), test.value)
		if got := d.tooLarge(&kgo.Record{Value: test.value}); got != test.tooLarge || codec != test.codec {
			t.Errorf("%s: got codec %d and tooLarge=%v, want %d and %v", name, codec, got, test.codec, test.tooLarge)
		}
	}
}

package recopy

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

const day = 24 * time.Hour

var expiryNow = time.UnixMilli(1_800_000_000_000)

// policyWith returns the policy of a new topic that keeps 30 days, with segments of seven days and 1 MiB.
func policyWith(config, value string) Policy {
	p := describedPolicy("orders", []kadm.Config{
		{Key: "cleanup.policy", Value: new("delete")},
		{Key: "retention.ms", Value: new(fmt.Sprint(30 * day.Milliseconds()))},
		{Key: "segment.ms", Value: new(fmt.Sprint(7 * day.Milliseconds()))},
		{Key: "segment.bytes", Value: new("1048576")},
		{Key: "segment.index.bytes", Value: new("10485760")},
		{Key: "index.interval.bytes", Value: new("4096")},
		{Key: config, Value: &value},
	})
	p.NewPartitions = 1
	return p
}

// planAges plans the copy of records with 1,000 bytes and some ages. It returns what the report has, and the offset
// after the records that must share a transaction.
func planAges(p Policy, ages ...time.Duration) (outcome string, shared int64, _ error) {
	e := NewExpiry(admin.Client{}, p, expiryNow)
	for _, age := range ages {
		q := adminapi.SegmentRoomRequest{Topic: p.Topic, Timestamp: expiryNow.Add(-age).UnixMilli()}
		e.rooms[q] = p.emptyPartitionRoom(q.Timestamp)
	}
	var report Report
	c := rangeCopy{into: &destination{ages: e.NewAges()}}
	for offset, age := range ages {
		r := &kgo.Record{Value: make([]byte, 1000), Timestamp: expiryNow.Add(-age)}
		if err := c.checkAge(context.Background(), r, int64(offset), &report); err != nil {
			return "", 0, err
		}
	}
	c.finishAges(&report)
	if len(report.Risks) > 0 {
		return "risk", c.shared.end, nil
	}
	return strings.Repeat("warning", len(report.Warnings)), c.shared.end, nil
}

func TestExpiry(t *testing.T) {
	if err := checkExpiry(); err != nil {
		t.Error(err)
	}
}

func checkExpiry() error {
	for _, c := range []struct {
		config, value string
		age           time.Duration
		want          string
	}{
		{"cleanup.policy", "delete", 31 * day, "risk"},
		{"cleanup.policy", "delete", 30*day - time.Hour, "warning"},
		{"cleanup.policy", "delete", 28 * day, ""},
		{"cleanup.policy", "delete", expiryNow.Sub(time.UnixMilli(-1)), ""},
		{"cleanup.policy", "compact,delete", 31 * day, "risk"},
		{"cleanup.policy", "compact", 31 * day, ""},
		{"retention.ms", "60000", 50 * time.Second, ""},
		{"retention.ms", "60000", 55 * time.Second, "warning"},
		{"retention.ms", "-1", 31 * day, ""},
		{"retention.ms", "9223372036854775807", 31 * day, ""},
		{"message.timestamp.type", "LogAppendTime", 31 * day, ""},
		{"millrace.retention.paused", "true", 31 * day, ""},
	} {
		got, _, err := planAges(policyWith(c.config, c.value), c.age)
		if err != nil || got != c.want {
			return fmt.Errorf("%s=%s at the age %v: got %q and %v, want %q", c.config, c.value, c.age, got, err, c.want)
		}
	}
	return nil
}

func TestExpiredRecordsStayWithAnUnexpiredOne(t *testing.T) {
	noTimestamp := expiryNow.Sub(time.UnixMilli(-1))
	week := []time.Duration{33 * day, 31 * day, 28 * day, 27 * day, 20 * day, 0}
	for _, c := range []struct {
		config, value string
		ages          []time.Duration
		want          string
		shared        int64
	}{
		{"", "", week, "warning", 4},
		{"", "", []time.Duration{0, 90 * day}, "warning", 0},
		{"", "", []time.Duration{33 * day, 0}, "risk", 0},
		{"", "", []time.Duration{50 * day, 31 * day, 28 * day}, "risk", 0},
		{"", "", []time.Duration{33 * day, noTimestamp}, "risk", 0},
		{"segment.ms", "9223372036854775807", []time.Duration{90 * day, 0}, "warning", 2},
		{"segment.jitter.ms", fmt.Sprint(3 * day.Milliseconds()), week, "risk", 0},
		{"segment.bytes", "3000", week, "risk", 0},
		{"segment.bytes", "4000", week, "warning", 3},
		{"segment.index.bytes", "8", week, "risk", 0},
		{"remote.storage.enable", "true", week, "risk", 0},
	} {
		got, shared, err := planAges(policyWith(c.config, c.value), c.ages...)
		if err != nil || got != c.want || shared != c.shared {
			t.Errorf("%s=%s with the ages %v: got %q, %d shared records and %v; want %q and %d",
				c.config, c.value, c.ages, got, shared, err, c.want, c.shared)
		}
	}
}

func TestSmallRecordsFillTheirSegment(t *testing.T) {
	// In batches, a record with ten bytes takes 17 to 19, so a segment holds about 57,000.
	for count, wantLost := range map[int]bool{50_000: false, 62_000: true} {
		p := policyWith("", "")
		e, old := NewExpiry(admin.Client{}, p, expiryNow), expiryNow.Add(-31*day)
		q := adminapi.SegmentRoomRequest{Topic: p.Topic, Timestamp: old.UnixMilli()}
		e.rooms[q] = p.emptyPartitionRoom(q.Timestamp)
		ages, lost := e.NewAges(), false
		for range count {
			step, err := ages.Add(t.Context(), &kgo.Record{Value: make([]byte, 10), Timestamp: old})
			if err != nil {
				t.Fatal(err)
			}
			lost = lost || step.Lost
		}
		if lost != wantLost {
			t.Errorf("%d records: got a loss: %v, want %v", count, lost, wantLost)
		}
	}
}

func TestEncodedSize(t *testing.T) {
	for _, n := range []int{0, 1, 50, 63, 64, 8191, 8192, 1 << 20} {
		data := make([]byte, n)
		encoded := kmsg.Record{TimestampDelta64: int64(n), OffsetDelta: int32(n), Value: data,
			Headers: []kmsg.Header{{Key: "k", Value: data}}}
		encoded.Length = int32(len(encoded.AppendTo(nil)) - 1)
		r := &kgo.Record{Value: data, Headers: []kgo.RecordHeader{{Key: "k", Value: data}}}
		if got, want := encodedSize(r, int64(n), int64(n)), len(encoded.AppendTo(nil)); got != int64(want) {
			t.Errorf("with fields of %d: got %d bytes, want %d", n, got, want)
		}
	}
}

func TestRestoreStopsOnceItsUnexpiredRecordHasExpired(t *testing.T) {
	p := policyWith("", "")
	records := []*kgo.Record{{Timestamp: expiryNow.Add(-31 * day)}, {Timestamp: expiryNow.Add(-28 * day)}}
	for later, wantStop := range map[time.Duration]bool{day: false, 3 * day: true} {
		e, old := NewExpiry(admin.Client{}, p, expiryNow), records[0].Timestamp.UnixMilli()
		q := adminapi.SegmentRoomRequest{Topic: p.Topic, Timestamp: old}
		e.rooms[q] = p.emptyPartitionRoom(old)
		var report Report
		c := rangeCopy{into: &destination{ages: e.NewAges()}}
		for offset, r := range records {
			if err := c.checkAge(t.Context(), r, int64(offset), &report); err != nil {
				t.Fatal(err)
			}
		}
		c.finishAges(&report)
		e.Advance(expiryNow.Add(later))
		e.rooms[q] = p.emptyPartitionRoom(old)
		if err := c.recheckAges(t.Context(), records, expiryNow.Add(later)); (err != nil) != wantStop {
			t.Errorf("%v after the plan: got %v, want a failure: %v", later, err, wantStop)
		}
	}
}

func TestEarlierRangeKeepsTheRecordsOfALaterOne(t *testing.T) {
	into := &destination{ages: NewExpiry(admin.Client{}, policyWith("", ""), expiryNow).NewAges()}
	earlier, later := rangeCopy{into: into}, rangeCopy{into: into, shared: sharedSegment{relies: true}}
	earlier.noteAges([]*kgo.Record{{Timestamp: expiryNow}})
	expired := []*kgo.Record{{Timestamp: expiryNow.Add(-40 * day)}}
	if err := later.recheckAges(t.Context(), expired, expiryNow); err != nil {
		t.Errorf("got %v, want no failure", err)
	}
}

func TestUnknownRetentionPassesOnlyRecentRecords(t *testing.T) {
	p := Policy{Topic: "orders", Err: kerr.TopicAuthorizationFailed}
	p.NewPartitions = 1
	for age, want := range map[time.Duration]string{time.Minute: "", 2 * time.Hour: "risk"} {
		if got, _, err := planAges(p, age); err != nil || got != want {
			t.Errorf("at the age %v: got %q and %v, want %q", age, got, err, want)
		}
	}
}

package recopy

import (
	"context"
	"fmt"
	"math"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
)

// alreadyRead returns a NewerValues that takes its topic for read, so that a test can note the records.
func alreadyRead() *NewerValues {
	n := NewNewerValues(admin.Client{}, Policy{Topic: "t", Compacted: true})
	n.logs, n.sinceMillis = map[int32]*comparedLog{0: {}}, math.MinInt64
	return n
}

func keyedAt(key, value string, offset, millis int64) *kgo.Record {
	return &kgo.Record{Key: []byte(key), Value: []byte(value), Offset: offset, Timestamp: time.UnixMilli(millis)}
}

func TestNewerValuesBeyondTheLimitOfKeys(t *testing.T) {
	limited, budgeted := alreadyRead(), alreadyRead()
	limited.limit = reservedKeys
	budgeted.Reserve = func(bytes int) bool { return bytes <= reservedKeys*keyBytes }
	for _, n := range []*NewerValues{limited, budgeted} {
		var unlisted *kgo.Record
		for i := range int64(reservedKeys + 1) {
			unlisted = keyedAt(fmt.Sprint(i), "v", i, 10)
			n.note(n.idOf(unlisted), n.valueOf(unlisted))
		}
		if len(n.latest) != reservedKeys {
			t.Errorf("got %d keys in memory, want %d", len(n.latest), reservedKeys)
		}
		if err := n.Add(t.Context(), unlisted, time.UnixMilli(11)); err != nil {
			t.Errorf("got %v for a record that is newer than all, want no error", err)
		}
		if err := n.Add(t.Context(), unlisted, time.UnixMilli(9)); err == nil {
			t.Error("got no error for an older record that cannot be compared, want one")
		}
	}
}

func TestOpenRecordHidesNoCommittedOne(t *testing.T) {
	n := alreadyRead()
	committed, open := keyedAt("ann", "5", 0, 20), keyedAt("ann", "100", 1, 10)
	undecided := n.valueOf(open)
	undecided.open = true
	n.note(n.idOf(open), undecided)
	n.note(n.idOf(committed), n.valueOf(committed))
	if err := n.Add(t.Context(), open, open.Timestamp); err != nil || !n.Replaces() {
		t.Errorf("got %v and no replaced key, want the committed value to count", err)
	}
}

func TestNewerValuesAreCheckedUnlessThePolicyRulesThemOut(t *testing.T) {
	for want, policies := range map[bool][]Policy{
		true:  {{Compacted: true}, {Upserts: true}, {Err: kerr.TopicAuthorizationFailed}, {Err: context.DeadlineExceeded}},
		false: {{}, {Compacted: true, NewPartitions: 1}},
	} {
		for _, p := range policies {
			if got := NewNewerValues(admin.Client{}, p) != nil; got != want {
				t.Errorf("%+v: got a check: %v, want %v", p, got, want)
			}
		}
	}
}

func TestUnreadTopicAdvisesARetry(t *testing.T) {
	client, err := kgo.NewClient(kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
		return nil, kerr.LeaderNotAvailable
	}), kgo.RequestRetries(0))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	n := NewNewerValues(admin.NewClient(client, time.Minute), Policy{Topic: "t", Compacted: true})
	if err := n.Prepare(t.Context(), time.UnixMilli(1)); err == nil || !strings.Contains(err.Error(), "try again") {
		t.Errorf("got %v, want the advice to try again", err)
	}
}

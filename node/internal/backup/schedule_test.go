package backup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/internal/buckets"
)

var testNow = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func ago(d time.Duration) time.Time { return testNow.Add(-d) }

func TestIsDue(t *testing.T) {
	policy := backupPolicy{interval: time.Hour}
	for _, c := range []struct {
		name  string
		state buckets.Backups
		want  bool
	}{
		{"no backup yet", buckets.Backups{}, true},
		{"a recent one", buckets.Backups{Attempt: ago(time.Minute)}, false},
		{"a recent one of the restored cluster", buckets.Backups{Time: ago(time.Minute)}, false},
		{"the interval is over", buckets.Backups{Attempt: ago(time.Hour)}, true},
		{"the clock was far ahead", buckets.Backups{Attempt: ago(-2 * time.Hour)}, true},
		{"one is running", buckets.Backups{Attempt: ago(2 * time.Hour), Running: new(buckets.RunningBackup), Unfinished: []int32{1}}, false},
		{"one was partial a moment ago", buckets.Backups{Attempt: ago(time.Minute), Failure: "no leader"}, false},
		{"one was partial", buckets.Backups{Attempt: ago(retryAfter), Failure: "no leader"}, true},
		{"one was interrupted", buckets.Backups{Attempt: ago(time.Minute), Unfinished: []int32{1}}, true},
	} {
		if got := policy.isDue(&c.state, testNow); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestOutdatedBackupIsDue(t *testing.T) {
	policy := backupPolicy{interval: time.Hour, outdated: "the bucket was claimed"}
	for _, c := range []struct {
		name  string
		state buckets.Backups
		want  bool
	}{
		{"a recent backup", buckets.Backups{Begun: 3, Attempt: ago(time.Minute)}, true},
		{"the attempt since has just failed", buckets.Backups{Begun: 3, Attempt: ago(time.Minute), Failure: "no space"}, false},
		{"the attempt since was cancelled", buckets.Backups{Begun: 3, Attempt: ago(time.Minute), Cancelled: 3}, false},
	} {
		if got := policy.isDue(&c.state, testNow); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestMayBeTruncated(t *testing.T) {
	const since = 10
	for _, c := range []struct {
		name  string
		x     catalog.Import
		moved uint64
		want  bool
	}{
		{"a failback has truncated it", catalog.Import{Kind: catalog.Mirrored, Active: true, MayTruncate: true}, 11, true},
		{"it did so before the backup", catalog.Import{Kind: catalog.Mirrored, Active: true, MayTruncate: true}, 9, false},
		{"the failback has ended", catalog.Import{Kind: catalog.Mirrored, Number: 12}, 11, true},
		{"it was reassigned after an earlier failover", catalog.Import{Kind: catalog.Mirrored, Number: 9}, 11, false},
		{"an ordinary mirror was reassigned", catalog.Import{Kind: catalog.Mirrored, Active: true}, 11, false},
	} {
		topic := &catalog.Topic{Partitions: []*catalog.Partition{{Moved: c.moved}}}
		if got := mayBeTruncated(&c.x, topic, since); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestOverdue(t *testing.T) {
	scheduled, byCron := backupPolicy{interval: time.Hour, maxAge: 2 * time.Hour}, backupPolicy{maxAge: 2 * time.Hour}
	readOnly, outdated := scheduled, byCron
	readOnly.readOnly, outdated.outdated = true, "the bucket was claimed"
	for _, c := range []struct {
		name   string
		policy backupPolicy
		state  buckets.Backups
		want   string
	}{
		{"recent", scheduled, buckets.Backups{Time: ago(2 * time.Hour)}, ""},
		{"old", scheduled, buckets.Backups{Time: ago(3 * time.Hour)}, "is from 2026-03-01T09:00:00Z"},
		{"old, with a failure", scheduled, buckets.Backups{Time: ago(3 * time.Hour), Failure: "no space"}, "the last attempt: no space"},
		{"the first is about to begin", scheduled, buckets.Backups{}, ""},
		{"the first is running", scheduled, buckets.Backups{Attempt: ago(time.Minute)}, ""},
		{"the first takes too long", scheduled, buckets.Backups{Attempt: ago(3 * time.Hour)}, "no complete backup"},
		{"the first has failed", scheduled, buckets.Backups{Attempt: ago(time.Minute), Failure: "no space"}, "no complete backup"},
		{"read-only, with a recent one", readOnly, buckets.Backups{Time: ago(time.Hour)}, ""},
		{"read-only, with an old one", readOnly, buckets.Backups{Time: ago(3 * time.Hour)}, "remote.storage.read.only=true"},
		{"read-only, with none", readOnly, buckets.Backups{}, "remote.storage.read.only=true"},
		{"recent, but outdated", outdated, buckets.Backups{Time: ago(time.Hour)}, "the bucket was claimed after"},
		{"cron has made none", byCron, buckets.Backups{}, "no complete backup"},
	} {
		got := c.policy.overdue(&c.state, testNow)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestSurplus(t *testing.T) {
	// kept returns backups with the numbers 1, 2 and so on, one an hour: c is complete, and p partial.
	kept := func(kinds string) (all []buckets.KeptBackup) {
		for i, kind := range kinds {
			all = append(all, buckets.KeptBackup{Number: int32(i + 1), Time: ago(time.Duration(len(kinds)-i) * time.Hour), Partial: kind == 'p'})
		}
		return all
	}
	for _, c := range []struct {
		name    string
		state   buckets.Backups
		keepAge time.Duration
		want    []int32
	}{
		{"beyond the count", buckets.Backups{Kept: kept("cccc")}, 0, []int32{2, 1}},
		{"beyond the count, but young", buckets.Backups{Kept: kept("cccc")}, 4 * time.Hour, []int32{1}},
		{"partial ones replace only each other", buckets.Backups{Kept: kept("cppp")}, 0, []int32{2}},
		{"a damaged one replaces none", buckets.Backups{Kept: kept("ccc"), Damaged: []int32{3}}, 0, nil},
	} {
		if got := surplus(&c.state, 2, c.keepAge, testNow); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

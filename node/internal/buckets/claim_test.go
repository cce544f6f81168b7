package buckets

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestOwnership(t *testing.T) {
	ours := func(number int) Claim { return Claim{Number: number, Cluster: "ours", Generation: 3, Token: "a"} }
	inGeneration := func(g uint64) Claim { return Claim{Number: 1, Cluster: "ours", Generation: g, Token: "a"} }
	for _, c := range []struct {
		name           string
		last, recorded Claim
		heartbeatAhead bool
		want           string
		// final means that a retry does not help.
		final bool
	}{
		{name: "the owner", last: ours(2), recorded: ours(2), want: "<nil>"},
		{name: "a new bucket", want: "not claimed the bucket yet"},
		{name: "the first claim is not recorded yet", last: ours(1), want: "not claimed the bucket yet"},
		{name: "another URL", recorded: ours(1), want: "all brokers need the same backup.storage.url"},
		{name: "a corrupt claim", last: Claim{Number: 2}, recorded: ours(2), want: "claims/2 is unreadable"},
		{name: "another cluster", last: Claim{2, "theirs", 3, "b"}, recorded: ours(1), want: "belongs to cluster theirs", final: true},
		{name: "another cluster with the same id", last: Claim{1, "ours", 3, "b"}, want: "belongs to cluster", final: true},
		{name: "recovered controllers", last: inGeneration(2), recorded: inGeneration(2), want: "recover controllers", final: true},
		{name: "a copy has recovered its controllers", last: inGeneration(4), recorded: ours(1), want: "is ahead", final: true},
		{name: "a copy has claimed", last: ours(2), recorded: ours(1), want: "is ahead", final: true},
		{name: "a copy from before any claim", last: ours(2), want: "is ahead", final: true},
		{name: "a copy has a later heartbeat", last: ours(1), recorded: ours(1), heartbeatAhead: true, want: "is ahead", final: true},
	} {
		err := ownership{"backup.storage.url", c.last, ours(c.last.Number), c.recorded, c.heartbeatAhead}.check()
		_, final := errors.AsType[Refusal](err)
		if !strings.Contains(fmt.Sprint(err), c.want) || final != c.final {
			t.Errorf("%s: got %v (final: %t), want %q (final: %t)", c.name, err, final, c.want, c.final)
		}
	}
}

func TestNextHeartbeat(t *testing.T) {
	for _, c := range []struct {
		name              string
		sequence          int64
		writeOnce, locked bool
		want              int64
	}{
		{"the same object", 5, false, false, 6},
		{"a full object", 999, false, false, 1000},
		{"the store has refused to overwrite", 5, false, true, 1000},
		{"a store that is known to refuse", 1000, true, false, 2000},
	} {
		last := heartbeat{Claim: Claim{Number: 1}, Sequence: c.sequence, WriteOnce: c.writeOnce}
		want := heartbeat{Claim: last.Claim, Sequence: c.want, Nonce: 42, WriteOnce: c.writeOnce || c.locked}
		if got := last.next(42, c.locked); got != want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, want)
		}
	}
}

func TestOwnerOf(t *testing.T) {
	claimed, later := Claim{Number: 1, Token: "a"}, Claim{Number: 2, Token: "b"}
	at := func(c Claim, timeMs int64) heartbeat { return heartbeat{Claim: c, TimeMs: timeMs} }
	for _, c := range []struct {
		name          string
		first, latest heartbeat
		want          Owner
	}{
		{"stopped", at(claimed, 1), at(claimed, 1), Owner{Claim: claimed}},
		{"running without a quorum", at(claimed, 1), at(claimed, 2), Owner{Claim: claimed, Running: true}},
		{"a first heartbeat", heartbeat{}, at(claimed, 2), Owner{Claim: claimed, Running: true}},
		{"no heartbeat", heartbeat{}, heartbeat{}, Owner{Claim: claimed, Unknown: true}},
		{"a replica without the last claim", at(later, 1), at(later, 1), Owner{Claim: later, Unknown: true}},
	} {
		if got := ownerOf(claimed, c.first, c.latest); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

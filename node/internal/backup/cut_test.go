package backup

import (
	"testing"

	"millrace/node/internal/transactions"
)

func TestCutAcceptable(t *testing.T) {
	for _, c := range []struct {
		name       string
		cut        cut
		attempt    int
		late, want bool
	}{
		{"settled", cut{settled: true}, 1, false, true},
		{"a commit is in flight", cut{}, 1, false, false},
		{"a commit is stuck, with attempts left", cut{}, maxCutAttempts - 1, true, false},
		{"a commit is stuck at the last attempt", cut{}, maxCutAttempts, false, true},
		{"an election may still end", cut{settled: true, offline: true}, 2, false, false},
		{"offline and settled", cut{settled: true, offline: true}, 1, true, true},
		{"offline and unsettled, first attempt", cut{offline: true}, 1, true, false},
		{"offline and unsettled, second attempt", cut{offline: true}, 2, true, true},
	} {
		if got := c.cut.acceptable(c.attempt, c.late); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestCountIdle(t *testing.T) {
	broker := func(commits int64, leaderEpoch int32, partitions ...int32) cutResponse {
		state := transactions.CommitState{Commits: commits}
		for _, p := range partitions {
			state.Idle = append(state.Idle, transactions.ActiveCoordinator{Partition: p, LeaderEpoch: leaderEpoch})
		}
		return cutResponse{Commits: state}
	}
	before := []cutResponse{broker(5, 1, 0, 1), broker(9, 1, 2)}
	for _, c := range []struct {
		name  string
		after []cutResponse
		want  int
	}{
		{"nothing has changed", before, 3},
		{"a commit was decided", []cutResponse{broker(6, 1, 0, 1), broker(9, 1, 2)}, 1},
		{"a coordinator was elected again", []cutResponse{broker(5, 1, 0, 1), broker(9, 2, 2)}, 2},
		{"a broker did not respond", []cutResponse{broker(5, 1, 0, 1), {}}, 2},
	} {
		if got := countIdle(before, c.after); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestPartitionCovers(t *testing.T) {
	stored := storedPartition{End: 10, Queues: []byte{1}}
	for _, c := range []struct {
		name string
		now  partitionCut
		want bool
	}{
		{"unchanged", partitionCut{Stable: 10, End: 10, Queues: []byte{1}}, true},
		{"more records", partitionCut{Stable: 11, End: 11, Queues: []byte{1}}, false},
		{"an open transaction", partitionCut{Stable: 9, End: 10, Queues: []byte{1}}, false},
		{"a share group has moved", partitionCut{Stable: 10, End: 10, Queues: []byte{2}}, false},
	} {
		if got := stored.covers(&c.now); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

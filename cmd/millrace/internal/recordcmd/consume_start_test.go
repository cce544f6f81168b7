package recordcmd

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestOnlyThePartitionsToReadNeedOffsets(t *testing.T) {
	listed := kadm.ListedOffsets{"orders": {1: {Offset: 3}}}
	offline := &kadm.ShardErrors{Errs: []kadm.ShardError{{Err: kerr.LeaderNotAvailable}}}
	for _, c := range []struct {
		name string
		err  error
		read []int32
		want bool
	}{
		{"no error", nil, []int32{1}, false},
		{"another partition is offline", offline, []int32{1}, false},
		{"a partition to read is offline", offline, []int32{0, 1}, true},
		{"the whole listing failed", errors.New("not authorized"), []int32{1}, true},
	} {
		if got := lacksOffsets(listed, c.err, map[string][]int32{"orders": c.read}); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestListingOffsetsWaitsForAnElection(t *testing.T) {
	for name, tt := range map[string]struct {
		leaderless time.Duration // how long partition 1 has no leader
		read       int32
		want       error
	}{
		"the election ends":            {leaderless: time.Second, read: 1},
		"the partition is offline":     {leaderless: time.Hour, read: 1, want: kerr.LeaderNotAvailable},
		"another partition is offline": {leaderless: time.Hour, read: 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				elected := time.Now().Add(tt.leaderless)
				list := func(context.Context, ...string) (kadm.ListedOffsets, error) {
					listed := kadm.ListedOffsets{"orders": {0: {Offset: 7}}}
					if time.Now().Before(elected) {
						return listed, &kadm.ShardErrors{Errs: []kadm.ShardError{{Err: kerr.LeaderNotAvailable}}}
					}
					listed["orders"][1] = kadm.ListedOffset{Offset: 7}
					return listed, nil
				}
				listed, err := listOffsets(t.Context(), list, map[string][]int32{"orders": {tt.read}})
				if !errors.Is(err, tt.want) {
					t.Fatalf("got the error %v, want %v", err, tt.want)
				}
				if got := listed["orders"][tt.read].Offset; err == nil && got != 7 {
					t.Errorf("got offset %d, want 7", got)
				}
			})
		})
	}
}

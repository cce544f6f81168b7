package recordcmd

import (
	"errors"
	"testing"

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

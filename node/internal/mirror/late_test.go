package mirror

import (
	"errors"
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
)

func TestSourceStateOf(t *testing.T) {
	type facts struct {
		owner   catalog.Ownership
		cutover cutover
		theirs  adminapi.MirrorTopicHistory
		there   source.Topic
	}
	for name, test := range map[string]struct {
		change func(*facts)
		want   sourceState
	}{
		"after a failover":          {func(*facts) {}, sourceComparable},
		"copied back":               {func(f *facts) { f.owner.Fenced = true }, sourceWithoutLateWrites},
		"the source mirrors it":     {func(f *facts) { f.theirs.Mirroring = true }, sourceWithoutLateWrites},
		"failed back":               {func(f *facts) { f.theirs.Owner.Failovers = 2 }, sourceWithoutLateWrites},
		"deleted at the source":     {func(f *facts) { f.there.Err = source.Error{Code: wire.ErrUnknownTopicOrPartition} }, sourceWithoutLateWrites},
		"no cutover":                {func(f *facts) { f.cutover.version = 0 }, sourceUnknown},
		"a partition had no leader": {func(f *facts) { f.cutover.Ends = []int64{5, -1} }, sourceUnknown},
		"the source fails":          {func(f *facts) { f.there.Err = errors.New("denied") }, sourceUnknown},
		"recreated":                 {func(f *facts) { f.there.ID[0]++ }, sourceRecreated},
	} {
		f := facts{owner: catalog.Ownership{Failovers: 1}, there: source.Topic{ID: [16]byte{1}}}
		f.cutover = cutover{Source: catalog.ID{1}, Ends: []int64{5}, version: 1}
		test.change(&f)
		if got := sourceStateOf(f.owner, &f.cutover, f.theirs, f.there); got != test.want {
			t.Errorf("%s: got state %d, want %d", name, got, test.want)
		}
	}
}

func TestUnfetchedRange(t *testing.T) {
	c := adminapi.MirrorCutover{Ends: []int64{10, 10}, Stable: []int64{7, 7}, Fetched: []int64{10, 15}}
	for index, want := range [][2]int64{
		{10, 7},  // the failover has cut through a transaction
		{15, 15}, // an earlier fetch has completed it
		{0, 0},   // the partition was added later
	} {
		from, open := unfetchedRange(c, int32(index))
		if got := [2]int64{from, open}; got != want {
			t.Errorf("partition %d: got %v, want %v", index, got, want)
		}
	}
}

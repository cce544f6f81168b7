package core

import (
	"testing"

	"millrace/node/config"
)

func TestConcurrencyFollowsTheMachine(t *testing.T) {
	configured := config.Map{config.Lanes: "3", config.SegmentWriters: "5", config.WALWritesInFlight: "1"}
	for _, c := range []struct {
		cores  int
		memory int64
		static config.Map
		want   [3]int
	}{
		{0, 0, nil, [3]int{4, 4, 2}},
		{2, 0, nil, [3]int{4, 4, 2}},
		{8, 0, nil, [3]int{4, 4, 4}},
		{32, 0, nil, [3]int{16, 16, 8}},
		{256, 0, nil, [3]int{32, 32, 8}},
		{64, 1 << 30, nil, [3]int{4, 4, 2}},
		{64, 0, configured, [3]int{3, 5, 1}},
	} {
		s := newSettings(Config{Cores: c.cores, Memory: c.memory, Files: 1024}, c.static)
		o := s.StoreOptions()
		if got := [3]int{s.concurrency().lanes, o.Partitions.Writers, o.WAL.MaxInFlight}; got != c.want {
			t.Errorf("%d cores, %d bytes, %v: got lanes, segment writers and WAL writes %v, want %v", c.cores, c.memory, c.static, got, c.want)
		}
		if got := o.Partitions.Writers * o.Partitions.OpenWriters; got > 64 {
			t.Errorf("%d cores: the writers may open %d of 1024 files, want at most 64", c.cores, got)
		}
	}
}

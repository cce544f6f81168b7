package shard

import (
	"testing"

	"millrace/net/wire"
	"millrace/partition"
	"millrace/partition/partitiontest"
)

// TestRetentionWaitsForSettings checks that retention deletes nothing before the catalog has supplied a partition's
// settings, as after a restart.
func TestRetentionWaitsForSettings(t *testing.T) {
	h, s, _ := startAlone(t)
	id := partition.ID{Topic: [16]byte{1}}
	done(t, h, s.Adopt(id, 0))
	write := func(value string) {
		b, err := partitiontest.Batch(partitiontest.Producer{}, value)
		if err != nil {
			t.Fatal(err)
		}
		done(t, h, s.Append(id, b, nil, -1))
	}
	write("old")
	look := func() int64 {
		enforceRetention(s)
		done(t, h, s.DeleteRecords(id, 0)) // a no-op that waits for retention's proposals
		write("another")
		found, _, code := s.Lookup(id)
		if code != wire.ErrNone {
			t.Fatal(code)
		}
		return found.Log.View().LogStart
	}
	if start := look(); start != 0 {
		t.Errorf("got log start %d before the settings are known, want 0", start)
	}
	s.Configure(id, Settings{Retention: partition.RetentionConfig{RetentionMs: 0, RetentionBytes: -1}})
	if start := look(); start == 0 {
		t.Error("got log start 0 after the settings are known, want it advanced")
	}
}

// enforceRetention deletes what has expired under the shard's own settings.
func enforceRetention(s *Shard) {
	if found, running := s.FindExpired(LogRetention); running {
		s.DeleteExpired(LogRetention, found.Get())
	}
}

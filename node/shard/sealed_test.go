package shard

import (
	"fmt"
	"testing"

	"millrace/net/wire"
	"millrace/partition"
)

// TestSealed: a partition whose end is fixed is neither read nor shortened in the shard that it leaves.
func TestSealed(t *testing.T) {
	if err := askSealed(t); err != nil {
		t.Error(err)
	}
}

func askSealed(t *testing.T) error {
	h, s, _ := startAlone(t)
	id := partition.ID{Topic: [16]byte{1}}
	done(t, h, s.Adopt(id, -1))
	if _, _, code := s.Lookup(id); code != wire.ErrNone {
		return fmt.Errorf("before the seal: %v", code)
	}
	done(t, h, s.Expect(id, 5, 0))
	done(t, h, s.Seal(id, 5))
	if r := s.DeleteRecords(id, -1).Get(); r.Error != wire.ErrNotLeaderOrFollower {
		return fmt.Errorf("records of a sealed partition are deleted: %v", r.Error)
	}
	if _, _, code := s.Lookup(id); code != wire.ErrNotLeaderOrFollower {
		return fmt.Errorf("a sealed partition is served: %v", code)
	}
	return nil
}

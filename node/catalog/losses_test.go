package catalog

import (
	"encoding/binary"
	"testing"

	"millrace/internal/base/legacytext"
	"millrace/internal/base/level"
)

func TestPurgesOnRecordAreLimited(t *testing.T) {
	i := Empty()
	i.Generation, i.Features = 2, i.Features.Set(level.Feature, int16(level.Ten))
	topic := func(n uint64) (id ID) {
		binary.LittleEndian.PutUint64(id[:], n)
		return id
	}
	for i.Index = 1; i.Index <= maxPurged+1; i.Index++ {
		i.recordPurge(topic(i.Index))
	}
	for n, want := range map[uint64]bool{1: false, maxPurged / 2: false, maxPurged/2 + 1: true, maxPurged + 1: true} {
		if got := i.PurgedSinceRecovery(topic(n)); got != want {
			t.Errorf("purge %d is on record: got %t, want %t", n, got, want)
		}
	}
}

func TestReasonsDecideOnlyBelowLevelTen(t *testing.T) {
	for _, at := range []level.Level{level.Nine, level.Ten} {
		for _, byText := range []bool{true, false} {
			move, fence := MovePartitions{Reclaims: true}, FenceShard{BeforeRecovery: true}
			if byText {
				move, fence = MovePartitions{Reason: legacytext.ReclaimReason}, FenceShard{Reason: legacytext.LostFenceReason}
			}
			gotMove, _ := DecodeCommand(Encode(move, at), level.Newest)
			gotFence, _ := DecodeCommand(Encode(fence, at), level.Newest)
			want := byText == (at < level.Ten)
			if gotMove.(MovePartitions).Reclaims != want || gotFence.(FenceShard).BeforeRecovery != want {
				t.Errorf("level %d: got %+v and %+v, want both flags to be %t", at, gotMove, gotFence, want)
			}
		}
	}
}

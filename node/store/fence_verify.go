package store

import (
	"encoding/binary"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	locks "millrace/internal/base/tasks"
	"millrace/node/host"
	"millrace/node/store/internal/peercall"
)

const (
	// verifyAtOnce limits the shards that VerifySurvivors reads at the same time.
	verifyAtOnce = 8
	// verifyMargin is the time for the response to a peercall.Verify that has used all its time.
	verifyMargin = time.Second
	// maxVerifyTime keeps the time in a request from overflowing.
	maxVerifyTime = 30 * 24 * time.Hour
)

// VerifySurvivors has the best replica of each stranded shard verify its segments, so that its holes include corruption
// that nobody has read yet. It returns, by shard, the brokers that have finished before the deadline.
func (s *Set) VerifySurvivors(stranded []Judged, deadline host.Instant) map[uint64]int32 {
	finished := make([]bool, len(stranded))
	_ = locks.NewGroup(s.host).Each("verify-survivor", len(stranded), verifyAtOnce, func(i int) error {
		finished[i] = stranded[i].WaitsFor() == nil && s.askVerify(&stranded[i], deadline)
		return nil
	})
	verified := map[uint64]int32{}
	for i := range stranded {
		if finished[i] {
			verified[stranded[i].Shard] = stranded[i].BestNode()
		}
	}
	return verified
}

func (s *Set) askVerify(at *Judged, deadline host.Instant) bool {
	node, left := at.BestNode(), deadline.Sub(s.host.Clock.Now())
	if node < 0 || left <= 0 {
		return false
	}
	request := binary.AppendUvarint([]byte{peercall.Version}, at.Shard)
	request = binary.AppendUvarint(request, uint64(left.Milliseconds()))
	response, err := s.peers.Call(node, peercall.Verify, request, deadline.Add(verifyMargin))
	if err != nil {
		return false
	}
	defer response.Release()
	return slices.Equal(response.Bytes(), []byte{peercall.Version, 1})
}

// serveVerify verifies the segments of a shard within the requested time, and responds whether it has read them all.
func (h handler) serveVerify(request []byte) ([]byte, error) {
	f := peercall.FieldsOf(request)
	if f.Byte() != peercall.Version {
		return nil, peercall.ErrMalformed
	}
	number := f.Unsigned()
	millis := min(f.Unsigned(), uint64(maxVerifyTime.Milliseconds()))
	if err := f.Done(); err != nil {
		return nil, err
	}
	local, runs := h.set.shards.Load().Get(ordered.Int(number))
	if !runs {
		return nil, peercall.ErrNotHere
	}
	deadline := h.set.host.Clock.Now().Add(time.Duration(millis) * time.Millisecond)
	finished := byte(0)
	if h.set.Filler.Verify(local, deadline) {
		finished = 1
	}
	return []byte{peercall.Version, finished}, nil
}

package store

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"millrace/node/holes"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/ordered"
	"millrace/node/store/internal/peercall"
	locks "millrace/node/tasks"
	"millrace/partition"
)

const (
	// verifyAtOnce limits the shards that VerifySurvivors reads at the same time.
	verifyAtOnce = 8
	// verifyMargin is the time for the response to a peercall.Verify that has used all its time.
	verifyMargin = time.Second
	// maxVerifyTime keeps the time in a request from overflowing.
	maxVerifyTime = 30 * 24 * time.Hour
	salvagePoll   = 50 * time.Millisecond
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
	if node != s.o.Node && s.Catalog().Level() < level.Eleven {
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
	var logs []scrubbedLog
	for _, place := range local.Places() {
		logs = append(logs, scrubbedLog{local, place.Log})
	}
	finished := byte(1)
	for _, l := range logs {
		if !h.set.scrubber.verifyUntil(l, deadline) {
			finished = 0
		}
	}
	for _, l := range logs {
		h.set.filler.awaitSalvage(fillRequest{local, l.log.ID()}, deadline)
	}
	return []byte{peercall.Version, finished}, nil
}

// verifyUntil verifies a replica without the scrub's rate limit, and reports whether each segment has proved to be
// either valid or corrupt before the deadline.
func (c *scrubber) verifyUntil(l scrubbedLog, deadline host.Instant) bool {
	inTime, conclusive := true, true
	proceed := func(int) bool {
		inTime = c.set.host.Clock.Now() < deadline && !c.set.tasks.Stopped()
		return inTime
	}
	files, _ := l.log.Files() // a dropped log has none
	for _, file := range files {
		err := l.log.Verify(file.Base, file.Generation, proceed)
		c.handleResult(l, file.Base, file.Generation, err)
		if !inTime {
			return false
		}
		if err != nil && !errors.Is(err, partition.ErrCorrupt) {
			conclusive = false
		}
	}
	return conclusive && !l.log.View().Dropped
}

// awaitSalvage waits until the valid batches of a partition's corrupt segments are readable again. Before that, its
// holes cover those segments entirely, which overstates the loss.
func (f *filler) awaitSalvage(o fillRequest, deadline host.Instant) {
	clock := f.set.host.Clock
	for clock.Now() < deadline && !f.set.tasks.Stopped() && !f.isSalvaged(o) {
		clock.Sleep(salvagePoll)
	}
}

// isSalvaged reports whether awaitSalvage is done. It requests the checkpoint that makes salvaged batches readable.
func (f *filler) isSalvaged(o fillRequest) bool {
	l, ok := f.askMissing(o)
	defer l.Release()
	if !ok || l.Log == nil || l.Whole || len(l.Damaged) == 0 {
		return true
	}
	j, ok := f.known.Load().Get(o.key())
	if !ok {
		return false
	}
	salvaged := *j.salvagedFiles.Load()
	for _, d := range l.Damaged {
		if !slices.Contains(salvaged, [2]int64{d.Info().Base, d.Info().Generation}) {
			return false
		}
	}
	if holes.Set(l.Wanted).Covers(l.Log.View().Holes()) {
		return true
	}
	f.set.checkpointer.request()
	return false
}

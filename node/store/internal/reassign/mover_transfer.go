package reassign

import (
	"bytes"
	"time"

	"millrace/internal/base/limits"
	locks "millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
	"millrace/partition/batch"
)

const (
	// maxStateChunks limits the chunks in flight to one shard.
	maxStateChunks = 4
	// A failure restarts the transfer of a state, so a chunk gets stateAttempts calls, and an entry transferTimeout.
	stateAttempts   = 3
	transferTimeout = 10 * time.Second
)

// each calls do for all moves concurrently, and returns those for which it has succeeded.
func (m *mover) each(all []moveStep, do func(moveStep) bool) (done []moveStep) {
	succeeded := make([]bool, len(all))
	//nolint:errcheck // no call returns an error
	_ = locks.NewGroup(m.Host).Each("reassignment-transfer", len(all), len(all), func(i int) error {
		succeeded[i] = do(all[i])
		return nil
	})
	for i, e := range all {
		if succeeded[i] {
			done = append(done, e)
		}
	}
	return done
}

// commit waits until a proposal is applied, and reports whether it has succeeded.
func (m *mover) commit(p *shard.Pending) (shard.Result, bool) {
	clock := m.Host.Clock
	for deadline := m.Peers.Deadline(transferTimeout); m.leads() && clock.Now() < deadline; {
		if r, ok := background.AwaitUntil(m.Tasks, p, clock.Now().Add(movePause)); ok {
			return r, r.Error == wire.ErrNone
		}
	}
	return shard.Result{}, false
}

// adopt gives the incoming partition the manifest and the state of e.source. The records that it lacks become a hole,
// which each replica fills. last marks the manifest as final.
func (m *mover) adopt(e moveStep, last bool) bool {
	c, manifest := e.copy, &e.source.Manifest
	prepare := func(last bool) bool {
		_, ok := m.commit(m.to.PrepareInTerm(manifest, e.move.Number, m.term, last))
		return ok && m.end(manifest.ID) == manifest.End
	}
	if m.end(manifest.ID) < manifest.End {
		c.holeEnd = manifest.End
	}
	c.version = 0
	if manifest.HasState() {
		ok := prepare(last)
		c.hasState = c.hasState || ok
		return ok
	}
	c.hasState = prepare(false) && m.copyState(e)
	if !c.hasState {
		return false
	}
	c.version = e.source.version
	return !last || prepare(true)
}

// copyState replicates the chunks of a state's difference, and compares the result with the source.
func (m *mover) copyState(e moveStep) bool {
	var r shard.Result
	for i := range e.source.chunks {
		m.chunks.Acquire()
		chunk, ok := m.fetchChunk(e, i)
		if ok {
			r, ok = m.commit(m.to.PatchState(partitionOf(e.id), e.move.Number, m.term, chunk))
		}
		m.chunks.Release()
		if !ok {
			return false
		}
	}
	if r.Value != e.source.counts {
		m.Limited.Warn("the copied state of a reassigned partition differs from its source; copying it again",
			"partition", partitionOf(e.id), "got", r.Value, "want", e.source.counts)
		return false
	}
	return true
}

func (m *mover) fetchChunk(e moveStep, i int64) ([]byte, bool) {
	query := moveQuery{Numbered: e.numbered(), have: i, version: e.source.version}
	for range stateAttempts {
		b, err := m.callSource(e, peercall.State, encodeQueriesOf(peercall.State, e.from, []moveQuery{query}))
		if err == nil {
			chunk := bytes.Clone(b.Bytes())
			b.Release()
			return chunk, true
		}
	}
	return nil, false
}

// callSource fetches data of a partition from its source shard. The caller must release the buffer.
func (m *mover) callSource(e moveStep, kind uint8, request []byte) (*host.Buffer, error) {
	node, known := m.SourceNode(e.from)
	if !known {
		return nil, ErrNotReady
	}
	b, err := m.Peers.Call(node, kind, request, m.Peers.Deadline(CallTimeout))
	if err == nil {
		m.Node.CountFetched(partitionOf(e.id), node, len(b.Bytes()))
	}
	return b, err
}

// copyTail replicates a partition's batches up to the end of e.source through the destination's Raft log. It stops
// after the read that passes the deadline. It returns false if a read or an entry has failed.
func (m *mover) copyTail(e moveStep, deadline host.Instant) bool {
	last, end, ok := m.sendTail(e, deadline)
	if last != nil {
		m.commit(last)
	}
	return ok && m.end(partitionOf(e.id)) == end
}

// sendTail is copyTail without the wait for its last entry, which it returns with the offset after it. It reads the
// next batches while the previous ones commit.
func (m *mover) sendTail(e moveStep, deadline host.Instant) (last *shard.Pending, at int64, ok bool) {
	at, ok = m.end(partitionOf(e.id)), true
	for late := false; ok && !late && at < e.source.Manifest.End; late = m.Host.Clock.Now() >= deadline {
		next, end := m.proposeTail(e, at)
		if next == nil {
			return last, at, false
		}
		if last != nil {
			_, ok = m.commit(last)
		}
		last, at = next, end
	}
	return last, at, ok
}

// proposeTail reads batches from an offset on, and proposes them. It returns the offset after them, or nil.
func (m *mover) proposeTail(e moveStep, at int64) (*shard.Pending, int64) {
	w := peercall.SegmentRequest{
		Shard: e.from, ID: partitionOf(e.id), Generation: int64(e.move.Number), Offset: at,
		Bytes: int64(limits.TailBytes.On(m.Host)),
	}
	b, err := m.callSource(e, peercall.Tail, w.Encode())
	if err != nil {
		return nil, at
	}
	defer b.Release()
	batches, err := peercall.ReadFillResponse(b.Bytes())
	if err != nil {
		return nil, at
	}
	size, largest, next := contiguousPrefix(batches, at, e.source.Manifest.End)
	if size == 0 {
		return nil, at
	}
	e.copy.largestBatch, e.copy.offsetBytes = int64(largest), int64(size)/(next-at)+1
	return m.to.Copy(w.ID, e.move.Number, at, next, batches[:size], b), next
}

// contiguousPrefix measures the valid batches that continue start without a gap, and begin below end.
func contiguousPrefix(batches []byte, start, end int64) (size, largest int, next int64) {
	for next = start; size < len(batches) && next < end; {
		rest := batches[size:]
		h, err := batch.Parse(rest)
		if err != nil || h.Size() > len(rest) || h.BaseOffset != next || h.LastOffset() < next {
			break
		}
		if batch.CheckCRC(rest[:h.Size()]) != nil {
			break
		}
		size, largest, next = size+h.Size(), max(largest, h.Size()), h.LastOffset()+1
	}
	return size, largest, next
}

// end returns a partition's log end offset in the destination shard, or 0 if it is absent.
func (m *mover) end(id partition.ID) int64 {
	if place, ok := m.to.Held(id); ok {
		return place.Log.View().End
	}
	return 0
}

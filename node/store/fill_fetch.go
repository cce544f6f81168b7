package store

import (
	"cmp"

	"millrace/internal/iosched"
	"millrace/internal/limits"
	"millrace/node/host"
)

const (
	// defaultCopyBytes is the default of Options.CopyBytes.
	defaultCopyBytes = 32 << 20
	// responseOverhead is left free in a request's size, because buffers have the size of a power of two.
	responseOverhead = 64
	// limitedRangeBytes limits the requests of a copy with a rate limit, which a suspension discards.
	limitedRangeBytes = 1 << 20
)

// fetchedRange is the result of a callRange.
type fetchedRange struct {
	response *host.Buffer
	err      error
}

// linkTo returns the scheduler of the requests to a source. It keeps the link's queues short, since replication and
// heartbeats wait in them too.
func (f *filler) linkTo(node int32) (link *iosched.Scheduler) {
	f.linksLock.Do(func() {
		if f.links[node] == nil {
			f.links[node] = iosched.NewLink(f.set.host)
		}
		link = f.links[node]
	})
	return link
}

// rangeBytes returns the size of a request. Each running copy holds at most two responses.
func (f *filler) rangeBytes(j *fillJob, link *iosched.Scheduler) int64 {
	limit, _ := link.PieceBytes()
	limit = min(limit, cmp.Or(f.set.o.CopyBytes, defaultCopyBytes)/(2*max(f.copying.Peek(), 1)))
	if j.pool == poolThrottled {
		limit = min(limit, limitedRangeBytes)
	}
	bytes := int64(host.Align)
	for 2*bytes <= limit {
		bytes *= 2
	}
	return min(bytes-responseOverhead, int64(limits.RepairBytes.On(f.set.host)))
}

// fetchRange requests the batches at a position of the source's file or, if that is negative, at an offset.
func (f *filler) fetchRange(j *fillJob, c *fileCopy, position, offset int64) *host.Future[fetchedRange] {
	h, node := f.set.host, c.from.node
	link, result := f.linkTo(node), host.NewFuture[fetchedRange](h.Tasks)
	w := segmentRequest{
		shard: c.from.shard, id: j.id, base: c.file.Base, generation: c.file.Generation,
		position: position, offset: offset, bytes: f.rangeBytes(j, link),
	}
	expected := min(w.bytes, c.file.Bytes-position)
	h.Tasks.Go("replica-repair", func() {
		grant := link.Acquire(iosched.Copy, expected)
		b, err := f.set.callAny(node, callRange, w.encode(), h.Clock.Now().Add(fillTimeout))
		if err != nil {
			grant.Failed()
		} else {
			grant.Done()
			f.set.countFetched(w.id, node, len(b.Bytes()))
		}
		result.Set(fetchedRange{b, err})
	})
	return result
}

// discardAhead waits for the request that was sent in advance, if any, and releases its response.
func (c *fileCopy) discardAhead() {
	if c.ahead == nil {
		return
	}
	if r := c.ahead.Get(); r.err == nil {
		r.response.Release()
	}
	c.ahead = nil
}

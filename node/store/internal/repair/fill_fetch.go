package repair

import (
	"cmp"
	"time"

	"millrace/internal/base/limits"
	"millrace/internal/storage/iosched"
	"millrace/node/host"
	"millrace/node/store/internal/peercall"
)

const (
	// defaultCopyBytes is the default of Options.CopyBytes.
	defaultCopyBytes = 32 << 20
	// responseOverhead is left free in a request's size, because buffers have the size of a power of two.
	responseOverhead = 64
	// limitedRangeBytes limits the requests of a copy with a rate limit, which a suspension discards.
	limitedRangeBytes = 1 << 20
	// probePause separates the probes of a link.
	probePause = 5 * time.Millisecond
)

// fetchedRange is the result of a peercall.Range.
type fetchedRange struct {
	response *host.Buffer
	err      error
}

// copyLink schedules the requests to one source. It keeps the network's queues short, since replication and heartbeats
// wait in them too.
type copyLink struct {
	*iosched.Scheduler
	// probes is positive while a probe or its pause is in progress.
	probes *host.Counter
	// oversize is the size of the last response if that exceeded its request, as a large batch does, and otherwise 0.
	oversize *host.Snapshot[int64]
}

func (f *Filler) linkTo(node int32) (link *copyLink) {
	f.linksLock.Do(func() {
		if f.links[node] == nil {
			t := f.o.Host.Tasks
			f.links[node] = &copyLink{iosched.NewLink(f.o.Host), host.NewCounter(t), host.NewSnapshot(t, new(int64))}
		}
		link = f.links[node]
	})
	return link
}

func (l *copyLink) noteSize(requested, received int64) {
	if received <= requested+responseOverhead {
		received = 0
	}
	l.oversize.Store(&received)
}

// probe measures the round trip to a source in another task. The responses cannot, since they include its disk.
func (f *Filler) probe(link *copyLink, node int32) {
	if link.probes.Add(1) > 1 || f.o.Peers.Links == nil {
		link.probes.Add(-1)
		return
	}
	h := f.o.Host
	h.Tasks.Go("replica-repair-probe", func() {
		defer link.probes.Add(-1)
		grant := link.Foreground(0)
		if node == f.o.Self || f.o.Peers.Echo(node, f.o.Peers.Deadline(fillTimeout)) == nil {
			grant.Done()
		} else {
			grant.Failed()
		}
		h.Clock.Sleep(probePause)
	})
}

// responseBudget returns the memory for one response. Each running copy holds two, or one batch that is larger.
func (f *Filler) responseBudget() int64 {
	return cmp.Or(f.o.CopyBytes, defaultCopyBytes) / (2 * max(f.copying.Peek(), 1))
}

// rangeBytes returns the size of a request.
func (f *Filler) rangeBytes(j *fillJob, link *copyLink) int64 {
	limit := link.PieceBytes()
	limit = min(limit, f.responseBudget())
	if j.pool == poolThrottled {
		limit = min(limit, limitedRangeBytes)
	}
	bytes := int64(host.Align)
	for 2*bytes <= limit {
		bytes *= 2
	}
	return min(bytes-responseOverhead, int64(limits.RepairBytes.On(f.o.Host)))
}

// fetchRange requests the batches at a position of the source's file or, if that is negative, at an offset.
func (f *Filler) fetchRange(j *fillJob, c *fileCopy, position, offset int64) *host.Future[fetchedRange] {
	h, node := f.o.Host, c.from.node
	link, result := f.linkTo(node), host.NewFuture[fetchedRange](h.Tasks)
	w := peercall.SegmentRequest{
		Shard: c.from.shard, ID: j.id, Base: c.file.Base, Generation: c.file.Generation,
		Position: position, Offset: offset, Bytes: f.rangeBytes(j, link),
	}
	expected := min(max(w.Bytes, *link.oversize.Peek()), c.file.Bytes-position)
	h.Tasks.Go("replica-repair", func() {
		grant := link.Acquire(iosched.Copy, expected)
		f.probe(link, node)
		began := h.Clock.Now()
		b, err := f.o.Peers.Call(node, peercall.Range, w.Encode(), f.o.Peers.Deadline(fillTimeout))
		if err != nil || h.Clock.Now().Sub(began) > fillTimeout/6 {
			grant.Failed()
		} else {
			grant.Done()
		}
		if err == nil {
			f.o.Node.CountFetched(w.ID, node, len(b.Bytes()))
			link.noteSize(w.Bytes, int64(len(b.Bytes())))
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

package server

import (
	"errors"
	"time"

	"millrace/internal/storage/diskwatch"
	"millrace/node/host"
)

// responder is the state of a connection's write task.
type responder struct {
	// dequeued are the requests taken from the queue, and started is the index of the next one.
	dequeued []inFlight
	started  int
	// unsent holds short responses that leave with the following one; nil when there are none. It is never kept while the task
	// waits.
	unsent *host.Buffer
	// unsentPart is the part that unsent is sent as.
	unsentPart [1]host.Part
	// inBurst is that of the last request.
	inBurst bool
}

const (
	// heavy is the weight from which a response waits for memory.
	heavy = 64 << 10
	// maxUnsent limits responder.unsent.
	maxUnsent = 4 << 10
	// slowest is the rate, in bytes per second, below which a client that sends a frame or reads a response is disconnected.
	slowest = 64 << 10
)

var errAnswered = errors.New("closed after the response")

// writeLoop responds to the requests in order, then closes the connection.
func (c *Connection) writeLoop() {
	s := c.server
	var err error
	fresh := true // nothing was answered
	for more := true; more; {
		c.dequeued, more = c.answers.Take(c.dequeued[:0])
		for c.started = 0; c.started < len(c.dequeued); {
			request := c.dequeued[c.started]
			c.dequeued[c.started] = inFlight{}
			c.started++
			c.inBurst = request.inBurst
			if err == nil {
				fresh = false
				if err = c.answer(request.finisher); err != nil {
					c.closing.Add(1) // ends a pause
				}
			} else {
				request.finisher.Drop()
			}
			request.finisher.Done()
			c.release(request.charge)
			c.noteResponse()
		}
		if err != nil {
			c.conn.Close() // ends the read task, which closes the queue
		}
		if cap(c.dequeued) > 64 {
			c.dequeued = nil
		}
	}
	if fresh && c.stopped {
		reset(c.conn)
	} else {
		c.conn.Close()
	}
	if s.options.Closed != nil {
		s.options.Closed(c)
	}
	s.events.Post(event{closed: c})
}

// noteResponse restarts the idle time. It does so before the request stops counting, so that the read task sees one or the other.
func (c *Connection) noteResponse() {
	c.responded.Add(int64(c.server.host.Clock.Now()) - c.responded.Load())
	c.waiting.Add(-1)
	if c.readerWaits.Load() != 0 {
		c.reader.Wake()
	}
}

// reset ends a connection that was never answered because the server stops. Some clients take a clean end there for a mistake in their
// own configuration and give up, where they would go to another broker.
func reset(c host.Conn) {
	if r, ok := c.(host.Resetter); ok {
		_ = r.Reset()
		return
	}
	c.Close()
}

func (c *Connection) answer(f Finisher) error {
	if isHeavy(f) {
		if err := c.send(nil); err != nil {
			f.Drop()
			return err
		}
		c.share.wait(f.(Weighed).Weight(), c.Closing)
	}
	parts, kept, last := c.finish(f)
	var err error
	if !kept {
		err = c.send(parts)
	}
	c.share.settle(0)
	if err == nil && last {
		err = errAnswered
	}
	return err
}

// finish returns a response, and whether it was kept for the next write or ends the connection. It returns before the send, so that
// the two stack frames do not add up: every connection has this task.
func (c *Connection) finish(f Finisher) (parts []host.Part, kept, last bool) {
	response := f.Finish(c.writer)
	c.throttleAfterResponse(&response)
	if kept = !response.Close && c.fitsUnsent(response.Parts) && c.nextReady(); kept {
		c.keepUnsent(response.Parts)
	} else {
		c.share.settle(InMemory(response.Parts))
	}
	return response.Parts, kept, response.Close
}

func isHeavy(f Finisher) bool {
	w, ok := f.(Weighed)
	return ok && w.Weight() >= heavy
}

// nextReady reports whether another request has arrived that can be finished without waiting.
func (c *Connection) nextReady() bool {
	if c.started == len(c.dequeued) {
		c.dequeued, _ = c.answers.Drain(c.dequeued[:0])
		c.started = 0
	}
	if len(c.dequeued) == 0 {
		return false
	}
	p, ok := c.dequeued[c.started].finisher.(Pipelined)
	if !ok {
		return false
	}
	ready := p.Ready()
	if !ready && c.inBurst {
		// The shards of one group commit complete their requests one after the other.
		host.Gather(c.server.host.Tasks)
		ready = p.Ready()
	}
	return ready
}

func (c *Connection) fitsUnsent(parts []host.Part) bool {
	size := 0
	if c.unsent != nil {
		size = len(c.unsent.Bytes())
	}
	for i := range parts {
		size += len(parts[i].Bytes)
		if parts[i].File != nil {
			return false
		}
	}
	return len(parts) > 0 && size <= maxUnsent
}

// keepUnsent copies a response, because its memory is released or reused before it is sent.
func (c *Connection) keepUnsent(parts []host.Part) {
	if c.unsent == nil {
		c.unsent = c.server.host.Buffers.Get(maxUnsent)
		c.unsent.Resize(0)
	}
	for i := range parts {
		c.unsent.Resize(len(append(c.unsent.Bytes(), parts[i].Bytes...)))
	}
}

// send writes the unsent responses and the parts with one call. Its steps are functions of their own to keep this stack frame
// small; see TestIdleConnectionsAreSmall.
func (c *Connection) send(parts []host.Part) error {
	if len(parts) == 0 && c.unsent == nil {
		return nil
	}
	parts, memory, began := c.beginSend(parts)
	n, err := c.conn.Send(parts...)
	c.endSend(n, memory, began)
	c.sendFailed = c.sendFailed || err != nil
	return err
}

// SendFailed reports that a response could not be handed to the network. It is for Finisher.Done.
func (c *Connection) SendFailed() bool { return c.sendFailed }

// beginSend puts the unsent responses before the parts, shows the send to the registry, and sets its deadline.
func (c *Connection) beginSend(parts []host.Part) (all []host.Part, memory int64, began host.Instant) {
	if c.unsent != nil {
		if c.fitsUnsent(parts) {
			c.keepUnsent(parts)
			parts = nil
		}
		c.unsentPart[0].Bytes = c.unsent.Bytes()
		parts = append(c.unsentPart[:], parts...)
	}
	var size int64
	for _, p := range parts {
		size += p.Size()
	}
	memory, began = InMemory(parts), c.server.host.Clock.Now()
	c.answering.Add(memory)
	c.sending.Add(int64(began))
	c.conn.SetSendDeadline(began.Add(c.server.timeFor(size)))
	return diskwatch.PartsFor(c.conn, parts), memory, began
}

func (c *Connection) endSend(sent, memory int64, began host.Instant) {
	c.server.Numbers.BytesOut.Add(sent)
	c.sending.Add(-int64(began))
	c.answering.Add(-memory)
	if c.unsent != nil {
		c.unsent.Release()
		c.unsent = nil
		c.unsentPart[0].Bytes = nil
	}
}

// timeFor is how long so many bytes may be on their way.
func (s *Server) timeFor(size int64) time.Duration {
	return s.options.StallTimeout + time.Duration(size)*time.Second/slowest
}

package recordapi

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"time"

	"millrace/internal/server/web/rest"
	"millrace/node/access"
)

const (
	// keepAlive is the interval of the comments that keep proxies from closing an idle stream.
	keepAlive = 15 * time.Second
	// A stream fetches streamFetchBytes at once, and writes whenever it has streamWriteBytes.
	streamFetchBytes = 256 << 10
	streamWriteBytes = 32 << 10
)

// events is a response of server-sent events.
type events struct {
	*call
	reader *reader
	render *renderer
	// member is nil outside a group. idSuffix follows the position in an event's id.
	member   *member
	idSuffix string
	// allPartitions includes partitions that are added later. metadata is the broker's at the last look for them.
	allPartitions bool
	metadata      any
	// left counts down to the last event. It is negative without a limit.
	left int

	// polled has the records that are not rendered yet, and rendered the position before them.
	polled   []polledRecord
	rendered position

	buffer  []byte
	written time.Time
	broken  bool
}

func (c *call) streamEvents(from start, only int32, limit int, render *renderer) error {
	if err := c.checkStream(&from); err != nil {
		return err
	}
	if render.array {
		return invalid("the parameter array does not apply to a stream")
	}
	end, err := c.beginStream()
	if err != nil {
		return err
	}
	defer end()
	ctx, cancel := context.WithTimeout(c.Context(), readTimeout)
	defer cancel()
	r, err := c.openReader(ctx, streamFetchBytes)
	if err != nil {
		return err
	}
	defer r.close()
	if _, err := r.seek(ctx, from, only); err != nil {
		return err
	}
	e := &events{call: c, reader: r, render: render, allPartitions: only == anyPartition, left: cmp.Or(limit, -1), buffer: []byte(": connected\n")}
	if c.Method == http.MethodHead {
		e.left = 0
	} else if c.query.Has("group") {
		if e.member, err = c.join(r.position); err != nil {
			return err
		}
		defer e.member.kafka.Close()
		r.position, r.interrupt, e.allPartitions = nil, e.member.changed, false
	} else if from.time != rest.Earliest {
		// An id without data is no event. A client that reconnects before the first one sends it back, and misses nothing.
		e.buffer = append(r.position.appendTo(append(e.buffer, "id: "...)), '\n')
	}
	c.w.Header().Set("Content-Type", eventsType)
	c.w.Header().Set("X-Accel-Buffering", "no")
	e.buffer = append(e.buffer, '\n')
	if err := e.run(); err != nil {
		data, _ := json.Marshal(explain(cmp.Or(context.Cause(c.Context()), err))) // numbers and strings always marshal
		e.buffer = append(append(append(e.buffer, "event: error\ndata: "...), data...), "\n\n"...)
	}
	e.flush()
	return nil
}

// checkStream validates the parameters, and applies Last-Event-ID. A group resumes at its commits instead.
func (c *call) checkStream(from *start) (err error) {
	if err := c.without("a stream", "wait"); err != nil {
		return err
	}
	if group := c.query.Get("group"); group != "" {
		// With max, the member would leave before its last event could be committed.
		return cmp.Or(c.without("a group", "partition", "max"), rest.Require(c.user, access.Read, access.Group, group))
	} else if c.query.Has("group") {
		return invalid("the name of the group is empty")
	}
	if id := c.Header.Get("Last-Event-ID"); id != "" {
		if from.position, err = parsePosition(id); err != nil {
			return invalid("Last-Event-ID: %v", err)
		}
		from.time = rest.Earliest
	}
	return nil
}

func (e *events) run() error {
	ctx := e.Context()
	for e.flush(); e.left != 0 && !e.broken; e.flush() {
		if err := e.followCluster(ctx); err != nil {
			return err
		}
		if len(e.reader.position) > 0 {
			if err := e.sendNext(ctx); err != nil {
				return err
			}
		} else {
			select {
			case <-e.reader.interrupt:
			case <-time.After(longPoll):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if time.Since(e.written) >= keepAlive-longPoll/2 { // the loop runs at least every longPoll
			e.buffer = append(e.buffer, ": keep-alive\n\n"...)
		}
	}
	return nil
}

// followCluster applies changes of the topic and of the member's assignment.
func (e *events) followCluster(ctx context.Context) error {
	r := e.reader
	if now := e.server.Broker().Gateway().Metadata(); now != e.metadata || time.Since(e.written) >= longPoll {
		if err := r.refresh(ctx); err != nil {
			return err
		}
		e.metadata = now
	}
	for e.allPartitions && len(r.position) < len(r.topic.Partitions) {
		r.position = append(r.position, cursor{partition: int32(len(r.position))})
	}
	if e.member == nil {
		return nil
	}
	a, err := e.member.takeAssignment()
	if a == nil || err != nil {
		return err
	}
	r.cancelFetches()
	r.position, e.idSuffix = a.position, a.idSuffix()
	if n := len(a.position); n > 0 && int(a.position[n-1].partition) >= len(r.topic.Partitions) {
		if err := r.refresh(ctx); err != nil {
			return err
		}
		return checkPartition(r.topic, a.position[n-1].partition)
	}
	return nil
}

func (e *events) flush() {
	e.addDeleted()
	if len(e.buffer) == 0 {
		return
	}
	e.write(e.buffer)
	e.lease.Release()
	if e.buffer = e.buffer[:0]; cap(e.buffer) > 4*streamWriteBytes {
		e.buffer = nil
	}
}

func (e *events) write(text []byte) {
	_, err := e.w.Write(text)
	e.broken, e.written = err != nil || http.NewResponseController(e.w).Flush() != nil, time.Now()
}

package recordapi

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/human"
	"millrace/internal/server/web/rest"
)

const (
	defaultPageRecords = 100
	// A page ends with the record that takes it past pageBytes. At most maxPages are read or sent at once, besides those that wait.
	pageBytes = 2 << 20
	maxPages  = 32
	maxWait   = 5 * time.Minute
)

// consume serves GET /t/TOPIC.
func (c *call) consume() error {
	only, err1 := c.partition()
	render, err2 := c.newRenderer()
	from, err3 := parseStart(c.query.Get("from"), time.Now())
	limit, err4 := c.maxRecords()
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return err
	}
	if c.accepts(eventsType) {
		return c.streamEvents(from, only, limit, render)
	}
	if c.query.Has("group") {
		return invalid("a member of a group is a stream: send Accept: %s", eventsType)
	}
	wait, err := c.wait("0")
	if err != nil {
		return err
	}
	return c.getPage(from, only, wait, &page{render: render, room: cmp.Or(limit, defaultPageRecords)})
}

// maxRecords returns the parameter max, or 0 if it is absent.
func (c *call) maxRecords() (int, error) {
	if !c.query.Has("max") {
		return 0, nil
	}
	limit, err := strconv.Atoi(c.query.Get("max"))
	if err != nil || limit < 1 {
		return 0, invalid("max must be a number from 1, not %.100q", c.query.Get("max"))
	}
	return limit, nil
}

func (c *call) wait(byDefault string) (time.Duration, error) {
	wait, err := human.ParseDuration(cmp.Or(c.query.Get("wait"), byDefault))
	if err != nil || wait > maxWait {
		return 0, invalid("wait must be a duration of at most 5m, such as 30s, not %.100q", c.query.Get("wait"))
	}
	return wait, nil
}

// page collects lines of JSON.
type page struct {
	render *renderer
	body   []byte
	room   int
}

func (p *page) add(r *kgo.Record) bool {
	p.body = append(p.render.appendRecord(p.body, r), '\n')
	p.room--
	return p.hasRoom()
}

func (p *page) hasRoom() bool { return p.room > 0 && len(p.body) < pageBytes && p.render.err == nil }

// send responds with the lines, or with an array of them.
func (p *page) send() {
	if !p.render.array {
		p.render.send(linesType, p.body)
		return
	}
	body := append(make([]byte, 0, len(p.body)+3), '[')
	for line := range bytes.Lines(p.body) {
		if len(body) > 1 {
			body = append(body, ',')
		}
		body = append(body, line[:len(line)-1]...)
	}
	p.body = append(body, "]\n"...)
	p.render.send(jsonType, p.body)
}

// reservePage waits until the memory for a page is free.
func (c *call) reservePage(ctx context.Context) (release func(), err error) {
	select {
	case c.pages <- struct{}{}:
		return sync.OnceFunc(func() { <-c.pages }), nil
	case <-ctx.Done():
		return nil, refuse(http.StatusServiceUnavailable, "the broker is serving its limit of %d pages at once", maxPages)
	}
}

func (c *call) getPage(from start, only int32, wait time.Duration, p *page) error {
	ctx, cancel := context.WithTimeout(c.Context(), readTimeout)
	defer cancel()
	release, err := c.reservePage(ctx)
	if err != nil {
		return err
	}
	defer release()
	r, err := c.openReader(ctx, min(max(p.room, 64), 4096)*256)
	if err != nil {
		return err
	}
	defer r.close()
	ends, err := r.seek(ctx, from, only)
	if err != nil {
		return err
	}
	// Records that were read are delivered. An error that persists fails the next page.
	if err := r.readUpTo(ctx, ends, p.add, p.hasRoom); err != nil && p.body == nil {
		return err
	}
	if p.body == nil && wait > 0 {
		release()
		err = c.awaitRecords(r, wait, p)
	} else if p.body == nil {
		err = rest.CheckQuota(c.user) // a throttled fetch is empty
	}
	if err := cmp.Or(p.render.err, err); err != nil {
		return err
	}
	if len(r.position) == 1 {
		c.setETag(r.position[0].offset)
	}
	c.w.Header().Set("Next", r.position.String())
	setDeletedHeader(c.w.Header(), r.deleted)
	p.send()
	return nil
}

// readUpTo polls while more is wanted, until the position has reached the ends or the leaders have nothing more.
func (r *reader) readUpTo(ctx context.Context, ends position, deliver func(*kgo.Record) bool, wanted func() bool) error {
	behind := func(at cursor) bool { return at.offset < ends.find(at.partition).offset }
	for wanted() && slices.ContainsFunc(r.position, behind) {
		if moved, err := r.poll(ctx, 0, deliver); err != nil || (!moved && r.retrying == nil) {
			return err
		}
	}
	return nil
}

// awaitRecords fills an empty page with the first records that arrive.
func (c *call) awaitRecords(r *reader, wait time.Duration, p *page) error {
	end, err := c.beginStream()
	if err != nil {
		return err
	}
	defer end()
	deadline := time.Now().Add(wait)
	for left := wait; p.body == nil && left > 0; left = time.Until(deadline) {
		// A stopping broker ends the wait with an empty page, whose position lets the client continue on another.
		if _, err := r.poll(c.Context(), max(left, time.Millisecond), p.add); err != nil && c.Context().Err() == nil {
			return err
		} else if err != nil {
			break
		}
	}
	return nil
}

func (c *call) send(contentType string, body []byte) {
	c.w.Header().Set("Content-Type", contentType)
	c.w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	_, _ = c.w.Write(body) // it fails only if the client has left
}

// getRecord serves GET /t/TOPIC/PARTITION/OFFSET.
func (c *call) getRecord() error {
	at, err := parsePosition(c.PathValue("partition") + ":" + c.PathValue("offset"))
	if err != nil || len(at) != 1 {
		return invalid("the path must be /t/TOPIC/PARTITION/OFFSET, with numbers from 0")
	}
	render, err := c.newRenderer()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context(), readTimeout)
	defer cancel()
	release, err := c.reservePage(ctx)
	if err != nil {
		return err
	}
	defer release()
	record, err := c.findRecord(ctx, at[0])
	switch {
	case err != nil:
		return err
	case !c.accepts(bytesType):
		text := append(render.appendRecord(nil, record), '\n')
		if render.err != nil {
			return render.err
		}
		c.send(jsonType, text)
	case record.Value == nil:
		c.w.WriteHeader(http.StatusNoContent)
	default:
		c.send(bytesType, record.Value)
	}
	return nil
}

func (c *call) findRecord(ctx context.Context, at cursor) (found *kgo.Record, err error) {
	r, err := c.openReader(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer r.close()
	ends, err := r.seek(ctx, start{time: rest.Earliest}, at.partition)
	if err != nil {
		return nil, err
	}
	missing := func(why string, args ...any) error {
		return refuse(http.StatusNotFound, "partition %d has no record at offset %d: "+why, append([]any{at.partition, at.offset}, args...)...)
	}
	if first := r.position[0].offset; at.offset < first {
		return nil, missing("the records before offset %d were deleted", first)
	} else if at.offset >= ends[0].offset {
		return nil, missing("its next offset is %d", ends[0].offset)
	}
	r.position[0] = at
	first := func(record *kgo.Record) bool {
		found = record
		return false
	}
	if err = r.readUpTo(ctx, position{{at.partition, at.offset + 1}}, first, func() bool { return found == nil }); err != nil {
		return nil, err
	}
	if found == nil || found.Offset != at.offset {
		return nil, cmp.Or(rest.CheckQuota(c.user), missing("it was compacted, is a transaction marker, or is not committed"))
	}
	return found, nil
}

package browse

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/system/parallel"
)

const (
	// A chunk is the work of one core at a time. It has chunkRecords records, or fewer with chunkBytes.
	chunkRecords = 1024
	chunkBytes   = 128 << 10
	// maxRendered is the output after which a chunk waits for its turn, since a small record can have a huge text.
	maxRendered = 1 << 20
)

// Printer tests records against a query, and writes the matches in their order. It uses all cores.
type Printer struct {
	Query   *Query
	Decoder *serde.Decoder
	// Render appends a match, whose parts the reader may have decoded already. It is called concurrently, and also for
	// records that are not written in the end. It may return a function to call if this one is.
	Render func(b []byte, r *kgo.Record, reader *serde.Reader) (_ []byte, written func(), _ error)
	Write  func(text []byte) error
	// Undecodable, if not nil, is called concurrently for each record that is unjudged because it could not be decoded.
	// An error ends the search at that record.
	Undecodable func(r *kgo.Record, cause error) error
	// AvroJSON selects Avro's JSON encoding for Render's reader. The query then finds that form too.
	AvroJSON bool
	// Limit is the number of matches, and Workers that of cores, unless they are 0.
	Limit   int64
	Workers int

	Tally
	Matched int64

	mu   sync.Mutex
	idle []*chunk
}

// chunk has the memory for a run of records, and the result of its last pass over some of them.
type chunk struct {
	*matcher
	text    []byte
	written []func()
	matched int64
	// err is that of the record after those which the tally counts.
	err error
}

var errLimit = errors.New("the limit of matches is reached")

// Print returns how many of the records it has dealt with. These are all, unless it reaches the Limit or fails. All
// calls must have the same context.
func (p *Printer) Print(ctx context.Context, records []*kgo.Record) (done int, err error) {
	before := p.Scanned
	steps := parallel.NewLimited(cmp.Or(p.Workers, runtime.GOMAXPROCS(0)))
	for len(records) > 0 && err == nil {
		n := 0
		for bytes := 0; n < min(len(records), chunkRecords) && bytes < chunkBytes; n++ {
			bytes += len(records[n].Key) + len(records[n].Value)
		}
		run := records[:n]
		records = records[n:]
		err = steps.Go(func() func() error {
			c := p.take(ctx)
			p.pass(c, run, p.Limit)
			return func() error { return p.finish(c, run) }
		})
	}
	if err = steps.Wait(); err == errLimit {
		err = nil
	}
	return int(p.Scanned - before), err
}

func (p *Printer) take(ctx context.Context) *chunk {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.idle) - 1; last >= 0 {
		c := p.idle[last]
		p.idle = p.idle[:last]
		return c
	}
	c := &chunk{matcher: newMatcher(ctx, p.Decoder, p.Query)}
	c.refuse = p.Undecodable
	if p.AvroJSON {
		c.shown = &serde.Reader{Decoder: p.Decoder, Options: schema.Options{AvroJSON: true}}
		c.reader.Options.NotesMaps = true
	}
	return c
}

// pass tests and renders records until it has enough text, or the limit of matches if that is not 0.
func (p *Printer) pass(c *chunk, records []*kgo.Record, limit int64) {
	c.text, c.written, c.matched, c.tally, c.err = c.text[:0], nil, 0, Tally{}, nil
	for _, r := range records {
		var matched bool
		if matched, c.err = c.matches(r); c.err != nil {
			return
		} else if !matched {
			continue
		}
		text, written, err := p.Render(c.text, r, c.shown)
		if err != nil {
			c.tally.Scanned--
			c.err = err
			return
		}
		if written != nil {
			c.written = append(c.written, written)
		}
		c.text = text
		c.matched++
		if c.matched == limit || len(c.text) >= maxRendered {
			return
		}
	}
}

// finish writes a chunk in its turn, and deals with the records that its first pass has left.
func (p *Printer) finish(c *chunk, records []*kgo.Record) error {
	if left := p.Limit - p.Matched; left > 0 && left < p.Limit && c.matched >= left {
		p.pass(c, records, left) // nothing after the last match may count
	}
	for {
		for _, written := range c.written {
			written()
		}
		if len(c.text) > 0 {
			if err := p.Write(c.text); err != nil {
				return err
			}
		}
		p.Matched, p.Counts = p.Matched+c.matched, p.plus(c.tally.Counts)
		p.Reasons.add(c.tally.Reasons)
		records = records[c.tally.Scanned:]
		switch {
		case c.err != nil:
			return c.err
		case p.Limit > 0 && p.Matched == p.Limit:
			return errLimit
		case len(records) == 0:
			p.release(c)
			return nil
		}
		p.pass(c, records, max(p.Limit-p.Matched, 0))
	}
}

func (p *Printer) release(c *chunk) {
	c.reader.Forget()
	c.shown.Forget()
	if cap(c.text) > 2*maxRendered || cap(c.scratch[0]) > 2*maxRendered {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, c)
}

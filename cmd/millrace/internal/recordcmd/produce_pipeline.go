package recordcmd

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/schema"
	"millrace/internal/system/parallel"
)

const (
	// A chunk has up to chunkLines lines, and ends with the one that reaches chunkBytes.
	chunkLines = 1024
	chunkBytes = 128 << 10
	// builtBytes limits the records that wait in a chunk, since the defaults of a schema can exceed a line by far.
	builtBytes = 4 << 20
)

// inputLine is a line of the input, or an argument, and its record.
type inputLine struct {
	// number counts from 1.
	number int
	text   []byte
	// opensChunk means that any time may have passed since the line before.
	opensChunk bool
	// newBatch means that the record must not share a batch with earlier ones.
	newBatch bool
	// record is nil if the line holds none, and after an error.
	record *kgo.Record
	// written is the line's own timestamp.
	written time.Time
	// remarks are those of the encoders, or nil. violates means that the line is marked as breaking its schema.
	remarks  *schema.Remarks
	violates bool
	// err is why the line is invalid, or with unread why there is none.
	err    error
	unread bool
}

// chunk is the lines that one step builds.
type chunk struct {
	// index counts the chunks before it.
	index   int
	lines   []inputLine
	records []kgo.Record
}

var chunks = sync.Pool{New: func() any { return new(chunk) }}

// eachLine builds the records of an input on all cores, and passes the lines to a function, one at a time and in order.
// A failure to read is passed as a last line. It returns the function's first error at once, even if a read is pending,
// because a pipe may stay open.
func (o *produceOptions) eachLine(ctx context.Context, input *recordInput, use func(*inputLine) error) error {
	result := make(chan error, 2) // of a step and of the reader, whichever comes first
	go func() {
		steps := parallel.NewOrdered()
		for index, number, more := 0, 1, true; more; index++ {
			c := chunks.Get().(*chunk)
			c.lines, more = readChunk(ctx, input, c.lines[:0], number)
			c.index, number = index, number+len(c.lines)
			err := steps.Go(func() func() error {
				finish := o.buildChunk(c, input, use)
				return func() error {
					err := finish()
					if err != nil {
						result <- err
					}
					return err
				}
			})
			more = more && err == nil
		}
		result <- steps.Wait()
	}()
	return <-result
}

// readChunk waits for one line, and adds those that have arrived with it.
func readChunk(ctx context.Context, input *recordInput, lines []inputLine, number int) (_ []inputLine, more bool) {
	if err := ctx.Err(); err != nil {
		return []inputLine{{number: number, err: err, unread: true}}, false
	}
	for size := 0; len(lines) == 0 || (len(lines) < chunkLines && size < chunkBytes && input.ready()); number++ {
		text, err := input.next()
		if errors.Is(err, io.EOF) {
			return lines, false
		}
		if err != nil {
			return append(lines, inputLine{number: number, err: err, unread: true}), false
		}
		lines = append(lines, inputLine{number: number, text: text, opensChunk: len(lines) == 0})
		size += len(text)
	}
	return lines, true
}

// buildChunk builds records up to builtBytes. The function that it returns passes on the lines, and builds the rest.
func (o *produceOptions) buildChunk(c *chunk, input *recordInput, use func(*inputLine) error) (finish func() error) {
	b, lines := recordBuilder{produceOptions: o}, c.lines
	var hash uint64
	if input.validated != nil {
		hash = hashOf(lines)
		b.validated = input.findValidated(c.index, hash)
	}
	records := append(c.records[:0], make([]kgo.Record, len(lines))...)
	build := func(l *inputLine, r *kgo.Record) (size int) {
		if l.unread || (input.lines && o.skips(l.text)) {
			return 0
		}
		if l.written, l.err = b.build(r, l.text); l.err == nil {
			l.record, l.violates = r, b.violates
			if b.remarks != (schema.Remarks{}) {
				l.remarks = new(b.remarks)
			}
		}
		return len(r.Key) + len(r.Value)
	}
	built := 0
	for size := 0; built < len(lines) && size < builtBytes; built++ {
		size += build(&lines[built], &records[built])
	}
	return func() error {
		for i := range lines {
			l := &lines[i]
			if i >= built { // its record must not stay in memory with the chunk
				l = new(*l)
				build(l, new(kgo.Record))
			}
			if err := use(l); err != nil {
				return err
			}
		}
		if input.validated != nil && input.firstPass {
			*input.validated = append(*input.validated, validatedChunk{hash, !b.shortened})
		}
		c.records = nil
		if input.checked {
			c.records = records
		}
		clear(lines)
		chunks.Put(c)
		return nil
	}
}

package recordcmd

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/human"
)

// producedPartition is the output of produce for one partition.
type producedPartition struct {
	Partition   int32 `json:"partition"`
	Records     int   `json:"records"`
	FirstOffset int64 `json:"firstOffset"` // -1 with acks 0, which learns no offsets
	LastOffset  int64 `json:"lastOffset"`
}

// tally collects the acknowledgements; the client calls it from goroutines of its own.
type tally struct {
	open       sync.WaitGroup // unacknowledged records
	mu         sync.Mutex
	partitions map[int32]*producedPartition
	noOffsets  bool // acks 0 returns no offsets
	expiry     *expiryGuard
	older      *olderLines
	done       atomic.Int64
	failed     int
	first      error
	refused    numberedRecords
	// line is the first one that was not acknowledged, or could not be read; 0 when all were.
	line    int
	waiting outstanding
	// skipped are the lines without a record, in order.
	skipped []int
	// ended means that no more records are sent; expired, that some timed out with an unknown outcome.
	ended, expired bool
	// readAll means that the input has ended without an error.
	readAll bool
}

func (t *tally) acknowledge(line int, r *kgo.Record, err error) {
	defer t.open.Done()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting.answer(line)
	if err != nil {
		t.failed++
		t.keepRefused(line, r, err)
		t.resumeAt(line)
		if t.first == nil {
			t.first = err
		}
		return
	}
	if t.noOffsets {
		r.Offset = -1
	}
	t.expiry.noteWritten(r.Partition, r.Offset, r.Timestamp)
	t.older.noteWritten(line, r)
	p := t.partitions[r.Partition]
	if p == nil {
		p = &producedPartition{Partition: r.Partition, FirstOffset: r.Offset, LastOffset: r.Offset}
		t.partitions[r.Partition] = p
	}
	p.Records++
	t.done.Add(1)
	p.FirstOffset, p.LastOffset = min(p.FirstOffset, r.Offset), max(p.LastOffset, r.Offset)
}

// resumeAt records a line from which the user has to resume.
func (t *tally) resumeAt(line int) {
	if t.line == 0 || line < t.line {
		t.line = line
	}
}

// stopAt is resumeAt for a line that was not sent.
func (t *tally) stopAt(line int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.resumeAt(line)
}

// progressText reports which lines were written, and where to resume.
func (t *tally) progressText(input *recordInput) string {
	acknowledged := int(t.done.Load())
	if acknowledged == 0 && t.expired {
		return "nothing was acknowledged"
	}
	if acknowledged == 0 {
		return nothingWritten
	}
	unit := "line"
	if _, _, ok := input.places.record(t.line); ok {
		unit = "record"
	}
	text := fmt.Sprintf("resume from %s: all earlier %ss were written", input.position(t.line), unit)
	empty, _ := slices.BinarySearch(t.skipped, t.line)
	if behind := acknowledged - (t.line - 1 - empty); behind > 0 {
		text += fmt.Sprintf(", as well as %s after it", human.Count(behind, unit))
	}
	return text
}

// skip accounts for a line that holds no record.
func (t *tally) skip(line int) {
	defer t.open.Done()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting.answer(line)
	t.skipped = append(t.skipped, line)
}

package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/recopy"
)

// heldLineBytes is about the memory of a held line besides its data.
const heldLineBytes = 320

// expiryGuard refuses records that the topic's retention would delete at once. It warns once of those that it deletes
// soon. A nil guard passes all records.
type expiryGuard struct {
	*recopy.Expiry
	session *cli.Session
	warned  atomic.Bool
}

// guardsExpiry reports whether the records can have old timestamps, and need the consent for that.
func (o *produceOptions) guardsExpiry() bool {
	return !o.acceptExpired && o.delay == 0 && (o.format == "json" || o.timestamp != 0)
}

// noteWritten takes an acknowledged record, for verify.
func (g *expiryGuard) noteWritten(partition int32, offset int64, timestamp time.Time) {
	if g != nil {
		g.NoteWritten(partition, offset, timestamp)
	}
}

// verify fails if retention has already deleted an expired record that was written.
func (g *expiryGuard) verify(ctx context.Context) error {
	if g == nil {
		return nil
	}
	return g.Verify(ctx)
}

// ageCheck is one pass of an expiryGuard over the input.
type ageCheck struct {
	guard *expiryGuard
	ages  *recopy.Ages
	// firstWaiting has the number of the first line that has waited in each partition.
	firstWaiting map[int32]int
}

func (g *expiryGuard) newCheck() *ageCheck {
	if g == nil {
		return &ageCheck{}
	}
	return &ageCheck{guard: g, ages: g.NewAges(), firstWaiting: map[int32]int{}}
}

// expiredError is the refusal of an expired record.
type expiredError struct {
	line int
	risk string
}

func (e expiredError) Error() string { return e.risk + ", or add --accept-expired" }

func (c *ageCheck) refuse(line int) error { return expiredError{line, c.guard.Risk()} }

// asRefusal gives the refusal of an expired record its exit code, and returns other errors unchanged.
func asRefusal(err error) error {
	if _, expired := errors.AsType[expiredError](err); expired {
		return &cli.Failure{Exit: cli.ExitRefused, Message: err.Error()}
	}
	return err
}

// add takes the record of the next line, and reports whether that must begin a new batch.
func (c *ageCheck) add(ctx context.Context, line int, r *kgo.Record) (newBatch bool, _ error) {
	if c.guard == nil {
		return false, nil
	}
	step, err := c.ages.Add(ctx, r)
	if err != nil {
		return false, fmt.Errorf("%w; --accept-expired writes the records unchecked", err)
	}
	first, waited := c.firstWaiting[step.Partition]
	switch {
	case step.Lost && waited:
		return false, c.refuse(first)
	case step.Lost:
		return false, c.refuse(line)
	case step.Waits && !waited:
		c.firstWaiting[step.Partition] = line
	case waited && !c.ages.IsWaitingIn(step.Partition):
		delete(c.firstWaiting, step.Partition)
	}
	return step.NewBatch, nil
}

func (c *ageCheck) isWaiting() bool { return c.guard != nil && c.ages.IsWaiting() }

// end fails if expired records would be deleted at once because the input ends here.
func (c *ageCheck) end() error {
	if !c.isWaiting() {
		return nil
	}
	first := math.MaxInt
	for partition, line := range c.firstWaiting {
		if c.ages.IsWaitingIn(partition) {
			first = min(first, line)
		}
	}
	return c.refuse(first)
}

// eachKeptLine is eachLine for the pass that writes. Unless the input is a file that was checked, it holds the lines
// back from an expired record on, until the unexpired one that keeps it has arrived. A refusal is passed as the error
// of the first line that is not written.
func (o *produceOptions) eachKeptLine(ctx context.Context, input *recordInput, use func(*inputLine) error) error {
	if o.expiry == nil {
		return o.eachJudgedLine(ctx, input, use)
	}
	h := &heldLines{check: o.expiry.newCheck(), input: input, checked: o.text, use: use}
	h.stopNote = func() bool { return false }
	err := o.eachJudgedLine(ctx, input, func(l *inputLine) error { return h.add(ctx, l) })
	h.stopNote()
	if err != nil || !h.check.isWaiting() {
		return err
	}
	if h.checked {
		return fmt.Errorf("records have expired since the file was checked: %s", o.expiry.Risk())
	}
	return use(&inputLine{number: h.lines[0].number, err: h.check.end()})
}

// heldLines are the lines that eachKeptLine has not passed on.
type heldLines struct {
	check    *ageCheck
	input    *recordInput
	checked  bool
	use      func(*inputLine) error
	lines    []inputLine
	bytes    int
	stopNote func() bool
}

func (h *heldLines) add(ctx context.Context, l *inputLine) error {
	if l.err != nil && !l.unread && len(h.lines) > 0 {
		l.err = fmt.Errorf("%w; %s is invalid: %w", h.check.end(), h.input.position(l.number), l.err)
	}
	if l.opensChunk {
		h.check.guard.Advance(time.Now())
	}
	if l.record != nil {
		l.newBatch, l.err = h.check.add(ctx, l.number, l.record)
	}
	holds := l.err == nil && !h.checked && h.check.isWaiting()
	if holds && h.bytes > heldBytesMax {
		l.err = fmt.Errorf("%w; --file checks an input of this size to its end", h.check.end())
	}
	switch {
	case l.err != nil && len(h.lines) > 0:
		return h.use(&inputLine{number: h.lines[0].number, err: l.err, unread: l.unread})
	case holds:
		h.hold(l)
		return nil
	}
	if len(h.lines) > 0 {
		h.stopNote()
		h.lines[0].opensChunk = true
	}
	for i := range h.lines {
		if err := h.pass(&h.lines[i]); err != nil {
			return err
		}
	}
	h.lines, h.bytes = nil, 0
	return h.pass(l)
}

func (h *heldLines) hold(l *inputLine) {
	if len(h.lines) == 0 {
		risk, s := h.check.end(), h.check.guard.session
		h.stopNote = time.AfterFunc(heldNoteDelay, func() { s.Note("waiting for the rest of the input: %v", risk) }).Stop
	}
	h.bytes += heldLineBytes + len(l.text)
	held := *l
	held.text = nil
	h.lines = append(h.lines, held)
}

func (h *heldLines) pass(l *inputLine) error {
	g := h.check.guard
	if l.err == nil && l.record != nil && g.IsNear(l.record.Timestamp) && !g.warned.Swap(true) {
		cli.Printf(g.session.Err, "warning: %s\n", g.Warning())
	}
	return h.use(l)
}

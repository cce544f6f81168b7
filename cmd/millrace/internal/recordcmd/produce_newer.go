package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
)

const (
	replaceNewerFlag = "replace-newer"
	// heldBytesMax limits the lines of a pipe that wait for a later line of their key.
	heldBytesMax = 256 << 20
	// heldNoteDelay is how long lines wait before the user is told, since a pipe may never end.
	heldNoteDelay = 5 * time.Second
)

// compare passes a record to the check for newer values.
func (o *produceOptions) compare(ctx context.Context, line int, r *kgo.Record, written time.Time) error {
	if o.newer == nil {
		return nil
	}
	if err := o.newer.Add(ctx, r, written); err != nil {
		return uncomparedError{err}
	}
	if o.newer.ReplacesKeyOf(r) {
		o.older.add(line)
	}
	return nil
}

// compareLine passes a line whose record has not been built to both checks.
func (b *recordBuilder) compareLine(ctx context.Context, line []byte, ages *ageCheck) error {
	r := new(kgo.Record)
	written, err := b.build(r, line)
	if err != nil {
		return err
	}
	if err := b.checkSize(r); err != nil {
		return err
	}
	if _, err := ages.add(ctx, 0, r); err != nil {
		return err
	}
	return b.compare(ctx, b.linesRead, r, written)
}

// uncomparedError means that a valid record could not be compared with the topic.
type uncomparedError struct{ error }

func (e uncomparedError) Error() string {
	return e.error.Error() + "; --" + replaceNewerFlag + " writes the records unchecked"
}

// checkNewer fails if the input would replace a newer value by ending here.
func (o *produceOptions) checkNewer() error {
	if o.newer == nil || !o.newer.Replaces() {
		return nil
	}
	return fmt.Errorf("%s; --%s accepts that", o.newer.Risk(), replaceNewerFlag)
}

// holdOlder guards an input that cannot be read twice. From a line that is older than its key's value in the topic, it
// holds the lines back until later ones have made up for that, as they do when a copy is repeated. It checks their
// ages too, since a refusal of those could otherwise stop the input before the lines that make up.
func (o *produceOptions) holdOlder(ctx context.Context, s *cli.Session, input *recordInput) {
	if o.newer == nil || o.text { // checkFile has compared a file
		return
	}
	next, ready, b := input.next, input.ready, &recordBuilder{produceOptions: o}
	ages := o.expiry.newCheck()
	var held [][]byte
	// Even a line that has arrived may be held until the pipe delivers another.
	input.ready = func() bool { return len(held) > 0 || (o.newer.IsTopicEmpty() && ready()) }
	input.next = func() (line []byte, err error) {
		if len(held) == 0 {
			if o.newer.IsTopicEmpty() {
				return next()
			}
			if held, err = o.readUntilHarmless(ctx, s, b, ages, next); err != nil {
				return nil, err
			}
		}
		line, held[0] = held[0], nil
		held = held[1:]
		return line, nil
	}
}

// readUntilHarmless returns the fewest lines after which no newer value is replaced.
func (o *produceOptions) readUntilHarmless(
	ctx context.Context, s *cli.Session, b *recordBuilder, ages *ageCheck, next func() ([]byte, error),
) (lines [][]byte, _ error) {
	harm := func() error { return cmp.Or(o.checkNewer(), ages.end()) }
	for size := 0; size < heldBytesMax; {
		line, err := next()
		if errors.Is(err, io.EOF) && len(lines) > 0 {
			return nil, harm()
		}
		if err != nil {
			return nil, err
		}
		b.linesRead++
		if !o.skips(line) {
			err = b.compareLine(ctx, line, ages)
		}
		_, uncompared := errors.AsType[uncomparedError](err)
		_, expired := errors.AsType[expiredError](err)
		if uncompared || expired {
			return nil, err
		}
		if err != nil && len(lines) > 0 {
			return nil, fmt.Errorf("%w; a later line is invalid: %w", harm(), err)
		}
		lines = append(lines, line)
		size += len(line) + 32 // with its entry in lines
		if !o.newer.Replaces() && !ages.isWaiting() {
			return lines, nil // the caller reports an invalid line, with its number
		}
		if len(lines) == 1 {
			risk := harm()
			note := time.AfterFunc(heldNoteDelay, func() { s.Note("waiting for the rest of the input: %v", risk) })
			defer note.Stop()
		}
	}
	return nil, fmt.Errorf("%w, and --file checks an input of this size to its end", harm())
}

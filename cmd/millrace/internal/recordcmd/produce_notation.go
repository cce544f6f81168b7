package recordcmd

import (
	"context"
	"errors"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/format/schema"
)

var errMixedNotations = errors.New("the line is plain JSON, but an earlier decimal that looks like a number was " +
	"written as bytes, since its input showed Avro's JSON encoding; check it, and use one notation")

// notationGuard judges the decimals of an input that cannot be read twice. From one that may be bytes or digits, it
// holds the lines back until another shows the input's notation.
type notationGuard struct {
	session *cli.Session
	use     func(*inputLine) error
	// mayHold is false for a terminal, whose user waits for the outcome of each line.
	mayHold bool
	shown   schema.Remarks
	// tookBytes is set once a decimal that may be digits has been passed on as bytes.
	tookBytes bool
	held      []inputLine
	bytes     int
	// stopNote cancels the note that lines are held.
	stopNote func() bool
}

// eachJudgedLine is eachLine with the verdict on the lines' remarks, which a file has had from checkFile.
func (o *produceOptions) eachJudgedLine(ctx context.Context, input *recordInput, use func(*inputLine) error) error {
	if !o.schemas.avroJSON || o.text {
		return o.eachLine(ctx, input, use)
	}
	g := &notationGuard{session: o.schemas.session, use: use, mayHold: !input.interactive}
	if err := o.eachLine(ctx, input, g.add); err != nil {
		return err
	}
	return g.release()
}

func (g *notationGuard) add(l *inputLine) error {
	if l.remarks != nil {
		g.shown.Add(l.remarks, func(err error) error { return err })
	}
	first := l
	if len(g.held) > 0 {
		first = &g.held[0]
	}
	waits := g.mayHold && first.remarks != nil && g.shown.Awaits(first.remarks)
	if waits && l.err == nil && g.bytes < heldBytesMax {
		g.hold(l)
		return nil
	}
	if err := g.release(); err != nil {
		return err
	}
	return g.pass(l)
}

func (g *notationGuard) hold(l *inputLine) {
	if len(g.held) == 0 {
		doubt := l.remarks.UnlessAvro
		note := func() { g.session.Note("waiting for a line that shows the notation of the input: %v", doubt) }
		g.stopNote = time.AfterFunc(heldNoteDelay, note).Stop
	}
	g.held = append(g.held, *l)
	g.bytes += heldLineBytes + len(l.text)
	if l.record != nil {
		g.bytes += sizeOf(l.record)
	}
}

// release passes on the held lines.
func (g *notationGuard) release() error {
	held := g.held
	if len(held) == 0 {
		return nil
	}
	g.stopNote()
	g.held, g.bytes, held[0].opensChunk = nil, 0, true
	for i := range held {
		if err := g.pass(&held[i]); err != nil {
			return err
		}
	}
	return nil
}

func (g *notationGuard) pass(l *inputLine) error {
	if l.remarks != nil {
		l.err = g.shown.Judge(l.remarks)
		if l.err == nil && l.remarks.ShowsPlain && g.tookBytes {
			l.err = errMixedNotations
		}
		if l.err != nil {
			l.record = nil
		}
		g.tookBytes = g.tookBytes || (l.err == nil && l.remarks.UnlessAvro != nil)
	}
	return g.use(l)
}

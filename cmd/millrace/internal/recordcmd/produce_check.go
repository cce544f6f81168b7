package recordcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/system/textfile"
)

const nothingWritten = "nothing was written"

// checkHead refuses a file whose lines are no records, and notes whether it needs decoding.
func (o *produceOptions) checkHead(file *os.File, start int64) error {
	head, err := io.ReadAll(io.NewSectionReader(file, start, serde.HeadBytes))
	if err != nil {
		return err
	}
	o.text, o.marked = true, textfile.HasMark(head)
	kind, other := serde.BinaryKindOf(head)
	// The head may end inside a character, and checkFile reports any other fault.
	text, _ := io.ReadAll(textfile.NewReader(bytes.NewReader(head)))
	if !other && !o.readsValues() && serde.IsIndentedJSON(text) {
		kind, other = serde.IndentedJSON, true
	}
	if !other || (o.lineEnds.keepCR && o.keepsBytes()) {
		return nil
	}
	hint := kind.Remedy
	if o.keepsBytes() {
		hint += "; --whole writes the file as one record, and --keep-cr each line as it is"
	}
	return &cli.Failure{Exit: cli.ExitFailed, Hint: hint,
		Message: fmt.Sprintf("%s is %s, so its lines are no records; %s", o.inputName(), kind.Name, nothingWritten)}
}

func (o *produceOptions) inputName() string { return cmp.Or(o.file, "the input") }

// fileCheck is the first pass over a file.
type fileCheck struct {
	*produceOptions
	input *recordInput
	ages  *ageCheck
	// remarks are those on all records.
	remarks schema.Remarks
	samples samples
	records int
	// misplaced is the number of the first line for a partition that the topic lacks, and missing that partition.
	misplaced int
	missing   missingPartition
}

// checkFile reads every line as it will be written, and notes its findings in the input of the pass that writes.
func (o *produceOptions) checkFile(ctx context.Context, s *cli.Session, file *os.File, written *recordInput) error {
	c := &fileCheck{produceOptions: o, ages: o.expiry.newCheck()}
	c.input = &recordInput{lines: true, checked: o.newer == nil, firstPass: true}
	if o.storesJSON() {
		c.input.validated = new([]validatedChunk)
	}
	o.read(c.input, file)
	var survey crlfSurvey
	next := c.input.next
	c.input.ready = func() bool { return true }
	c.input.next = func() ([]byte, error) {
		line, err := next()
		if err != nil {
			return nil, err
		}
		return survey.add(&o.lineEnds, line), nil
	}
	err := o.eachLine(ctx, c.input, func(l *inputLine) error {
		if err := c.checkLine(ctx, l); err != nil {
			return cmp.Or(ctx.Err(), c.refuse(l.number, err))
		}
		if l.number == 1 && l.record != nil && bytes.IndexByte(l.text, 0) >= 0 {
			s.Note("the input is written unchanged, but its first line %v if it is text", textfile.ErrNUL)
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case c.misplaced > 0:
		return c.refuse(c.misplaced, c.missing)
	case !survey.settled(o.lineEnds.lastHasLF):
		return c.refuse(survey.doubtful, errBinaryCR)
	}
	o.lineEnds.crlf = true
	if c.records == 0 {
		s.Note("%s has no records", o.inputName())
	}
	c.samples.position = c.input.position
	written.records, written.samples, written.validated = c.records, &c.samples, c.input.validated
	return c.end()
}

// checkLine checks that a line is valid, and fits the topic's size limit.
func (c *fileCheck) checkLine(ctx context.Context, l *inputLine) error {
	if l.err != nil && c.noteMisplaced(l) {
		return nil
	}
	if l.record == nil {
		return l.err
	}
	c.records++
	c.samples.add(l)
	if l.remarks != nil {
		c.remarks.Add(l.remarks, func(cause error) error { return c.refuse(l.number, cause) })
	}
	if _, err := c.ages.add(ctx, l.number, l.record); err != nil {
		return err
	}
	if err := c.compare(ctx, l.number, l.record, l.written); err != nil {
		return err
	}
	return c.checkSize(l.record)
}

// noteMisplaced reports whether a line is for a missing partition. The check goes on, to name how many the file needs.
func (c *fileCheck) noteMisplaced(l *inputLine) bool {
	missing, ok := errors.AsType[missingPartition](l.err)
	if ok && c.misplaced == 0 {
		c.misplaced, c.missing = l.number, missing
	}
	c.missing.needed = max(c.missing.needed, missing.needed)
	return ok
}

// end makes the checks that depend on all lines.
func (c *fileCheck) end() error {
	if err := c.remarks.Judge(&c.remarks); err != nil {
		return err
	}
	if err := c.ages.end(); err != nil {
		return c.refuse(0, err)
	}
	if err := c.checkNewer(); err != nil {
		return &cli.Failure{Exit: cli.ExitFailed, Message: err.Error(), Hint: nothingWritten}
	}
	return nil
}

func (c *fileCheck) refuse(number int, cause error) error {
	exit := cli.ExitFailed
	if expired, ok := errors.AsType[expiredError](cause); ok {
		exit, number = cli.ExitRefused, expired.line
	}
	return &cli.Failure{Exit: exit, Hint: nothingWritten,
		Message: fmt.Sprintf("%s of %s: %v", c.input.position(number), c.inputName(), cause)}
}

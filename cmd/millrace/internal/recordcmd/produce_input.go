package recordcmd

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"sync/atomic"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/browse"
	"millrace/internal/system/textfile"
)

// recordInput is a source of records.
type recordInput struct {
	// next returns successive records, then io.EOF.
	next func() ([]byte, error)
	// ready reports whether next returns without waiting for a pipe or a terminal.
	ready func() bool
	close func() error
	// fraction is the part read so far, or 0 if unknown; interactive is true for a terminal.
	fraction    func(time.Duration) float64
	interactive bool
	// lines is true if each record is a line, so that a line number identifies where to resume.
	lines bool
	// checked is true if the records are not sent, so that their memory can be used again.
	checked bool
}

// recordSource opens the input. It validates a regular file completely first, so that a bad line writes nothing.
func recordSource(ctx context.Context, s *cli.Session, o *produceOptions, values []string) (*recordInput, error) {
	input := &recordInput{close: func() error { return nil }, fraction: func(time.Duration) float64 { return 0 }}
	input.ready = func() bool { return true }
	if len(values) > 0 {
		input.next = func() ([]byte, error) {
			if len(values) == 0 {
				return nil, io.EOF
			}
			v := values[0]
			values = values[1:]
			return []byte(v), nil
		}
		return input, nil
	}
	file, _ := s.In.(*os.File)
	if o.file != "" {
		var err error
		if file, err = os.Open(o.file); err != nil {
			return nil, &cli.Failure{Exit: cli.ExitUsage, Message: err.Error()}
		}
		input.close = file.Close
	} else if input.interactive = cli.IsTerminal(s.In); input.interactive {
		s.Note("one record per line; end with %s", endOfInput())
	}
	input.lines = !o.whole
	o.lineEnds.json = o.format == "json" || o.schemas.value.parsed != nil
	if file == nil || !isRegular(file) {
		in := s.In
		if file != nil {
			in = file
			// PowerShell, cmd and the console end every line with CRLF.
			o.lineEnds.crlf = runtime.GOOS == "windows"
		}
		next, ready := o.reader(in)
		if o.keepsBytes() && input.lines {
			next = noteByteOrderMark(s, next)
		}
		input.next, input.ready = o.noteExport(s, o.trimmed(next)), ready
		return input, nil
	}
	start, err := file.Seek(0, io.SeekCurrent)
	if err == nil && input.lines {
		err = o.checkFile(ctx, s, file)
	}
	if err == nil {
		_, err = file.Seek(start, io.SeekStart)
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	counted := &countedFile{File: file}
	next, _ := o.reader(counted)
	input.next, input.fraction = o.noteExport(s, o.trimmed(next)), counted.fraction
	return input, nil
}

// endOfInput names the keys that end the input of a terminal.
func endOfInput() string {
	if runtime.GOOS == "windows" {
		return "Ctrl-Z and Enter"
	}
	return "Ctrl-D"
}

func isRegular(f *os.File) bool {
	st, err := f.Stat()
	return err == nil && st.Mode().IsRegular()
}

// checkFile reads every line as it will be written.
func (o *produceOptions) checkFile(ctx context.Context, s *cli.Session, file *os.File) error {
	o.text = true
	refuse := func(number int, cause error) error {
		exit := cli.ExitFailed
		if expired, ok := errors.AsType[expiredError](cause); ok {
			exit, number = cli.ExitRefused, expired.line
		}
		return &cli.Failure{Exit: exit, Hint: "nothing was written",
			Message: fmt.Sprintf("line %d of %s: %v", number, cmp.Or(o.file, "the input"), cause)}
	}
	var survey crlfSurvey
	next, _ := o.reader(file)
	input := &recordInput{lines: true, ready: func() bool { return true }, next: func() ([]byte, error) {
		line, err := next()
		if err != nil {
			return nil, err
		}
		return survey.add(&o.lineEnds, line), nil
	}}
	input.checked = o.newer == nil
	ages := o.expiry.newCheck()
	err := o.eachLine(ctx, input, func(l *inputLine) error {
		if err := o.checkLine(ctx, l, ages); err != nil {
			return cmp.Or(ctx.Err(), refuse(l.number, err))
		}
		if l.number == 1 && bytes.IndexByte(l.text, 0) >= 0 {
			s.Note("the input is written unchanged, but its first line %v if it is text", textfile.ErrNUL)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if !survey.settled(o.lineEnds.lastHasLF) {
		return refuse(survey.doubtful, errBinaryCR)
	}
	o.lineEnds.crlf = true
	if err := ages.end(); err != nil {
		return refuse(0, err)
	}
	if err := o.checkNewer(); err != nil {
		return &cli.Failure{Exit: cli.ExitFailed, Message: err.Error(), Hint: "nothing was written"}
	}
	return nil
}

// checkLine checks that a line is valid, and fits the topic's size limit.
func (o *produceOptions) checkLine(ctx context.Context, l *inputLine, ages *ageCheck) error {
	if l.record == nil {
		return l.err
	}
	if _, err := ages.add(ctx, l.number, l.record); err != nil {
		return err
	}
	if err := o.compare(ctx, l.number, l.record, l.written); err != nil {
		return err
	}
	return o.checkSize(l.record)
}

// reader returns an iterator over the records of the input, and the function for recordInput.ready.
func (o *produceOptions) reader(in io.Reader) (next func() ([]byte, error), ready func() bool) {
	if o.whole {
		text, err := io.ReadAll(io.LimitReader(in, lineBytesMax+1))
		if err == nil && len(text) > lineBytesMax {
			err = errors.New("the input is larger than 64 MiB")
		}
		done := err == nil
		return func() ([]byte, error) {
			if !done {
				return nil, cmp.Or(err, io.EOF)
			}
			done = false
			return text, nil
		}, func() bool { return true }
	}
	if o.text || !o.keepsBytes() {
		in = textfile.NewReader(bufio.NewReaderSize(in, 1<<16))
	}
	lines := &lineReader{in: in, split: o.lineEnds.split()}
	return lines.next, lines.ready
}

// keepsBytes reports whether a line is a record's own bytes, which may be binary. Other lines are text.
func (o *produceOptions) keepsBytes() bool { return o.format == "text" && !o.lineEnds.json }

// noteFirstLine returns next, and prints a note if the first line that it reads matches.
func noteFirstLine(
	s *cli.Session, next func() ([]byte, error), matches func([]byte) bool, note string,
) func() ([]byte, error) {
	first := true
	return func() ([]byte, error) {
		line, err := next()
		if first && matches(line) {
			s.Note("%s", note)
		}
		first = false
		return line, err
	}
}

// noteByteOrderMark returns next, and prints a note if the first line that it reads begins like a marked file.
func noteByteOrderMark(s *cli.Session, next func() ([]byte, error)) func() ([]byte, error) {
	return noteFirstLine(s, next, textfile.HasMark,
		"warning: a pipe keeps its bytes, so the first record begins with a byte-order mark; --file decodes a file")
}

// noteExport returns next, and prints a note if its first line is an exported record. Programs store such lines as
// values on purpose, so they are not refused.
func (o *produceOptions) noteExport(s *cli.Session, next func() ([]byte, error)) func() ([]byte, error) {
	if o.hasFormat || o.whole {
		return next
	}
	return noteFirstLine(s, next, browse.IsExported,
		"each line is written as a value; to copy exported records with their keys, add --format json")
}

// countedFile counts the bytes read from a file.
type countedFile struct {
	*os.File
	read atomic.Int64
}

func (f *countedFile) Read(p []byte) (int, error) {
	n, err := f.File.Read(p)
	f.read.Add(int64(n))
	return n, err
}

// fraction is 0 for a pipe, which has no size.
func (f *countedFile) fraction(time.Duration) float64 {
	st, err := f.Stat()
	if err != nil || st.Size() == 0 {
		return 0
	}
	return float64(f.read.Load()) / float64(st.Size())
}

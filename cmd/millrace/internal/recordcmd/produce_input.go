package recordcmd

import (
	"bufio"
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
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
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
	// places is nil unless the records are successive JSON values.
	places *places
	// checked is true if the records are not sent, so that their memory can be used again.
	checked bool
	// firstPass is true while a file is checked.
	firstPass bool
	// records is their number, or 0 if that is not known beforehand.
	records int
	// samples are those of a file.
	samples *samples
	// validated are the chunks of a file whose values have passed their JSON Schema. It is nil for other inputs.
	validated *[]validatedChunk
}

// recordSource opens the input. It validates a regular file completely first, so that a bad line writes nothing.
func recordSource(ctx context.Context, s *cli.Session, o *produceOptions, values []string) (*recordInput, error) {
	input := &recordInput{close: func() error { return nil }, fraction: func(time.Duration) float64 { return 0 }}
	input.ready = func() bool { return true }
	if len(values) > 0 {
		input.records = len(values)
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
		o.read(input, in)
		if o.keepsBytes() && input.lines {
			input.next = o.noteOtherFormat(s, input.next)
		}
		input.next = o.noteExport(s, o.trimmed(input.next))
		return input, nil
	}
	if st, err := file.Stat(); err == nil && st.Size() >= manyBytes {
		o.floor.raise()
	}
	start, err := file.Seek(0, io.SeekCurrent)
	if err == nil && input.lines {
		err = o.checkHead(file, start)
	}
	if err == nil && input.lines {
		err = o.checkFile(ctx, s, file, input)
	}
	if err == nil {
		_, err = file.Seek(start, io.SeekStart)
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	counted := &countedFile{File: file}
	o.read(input, counted)
	input.ready = func() bool { return true } // so that the chunks are those of the check
	input.next, input.fraction = o.noteExport(s, o.trimmed(input.next)), counted.fraction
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

// read sets the functions with which an input returns its records.
func (o *produceOptions) read(input *recordInput, in io.Reader) {
	if o.whole {
		text, err := io.ReadAll(io.LimitReader(in, lineBytesMax+1))
		if err == nil && len(text) > lineBytesMax {
			err = errors.New("the input is larger than 64 MiB")
		}
		done := err == nil
		input.next = func() ([]byte, error) {
			if !done {
				return nil, cmp.Or(err, io.EOF)
			}
			done = false
			return text, nil
		}
		return
	}
	if o.marked || (!o.text && !o.keepsBytes()) {
		in = textfile.NewReader(bufio.NewReaderSize(in, 1<<16))
	}
	lines := &lineReader{in: in, split: o.lineEnds.split()}
	input.next, input.ready = lines.next, lines.ready
	if o.readsValues() {
		value := &o.schemas.value
		input.places = new(places)
		values := &valueReader{lineReader: lines, isFile: o.text, places: input.places,
			splitsArrays: o.format == "json" || !schema.AcceptsArray(value.parsed, value.options),
			keepsBlanks:  !o.skips(nil)}
		input.next, input.ready = values.next, values.ready
	}
}

// readsValues reports whether the input is successive JSON values, instead of lines.
func (o *produceOptions) readsValues() bool { return o.lineEnds.json && o.delimiter == "" }

// keepsBytes reports whether a line is a record's own bytes, which may be binary. Other lines are text.
func (o *produceOptions) keepsBytes() bool { return o.format == "text" && !o.lineEnds.json }

// noteFirstLine returns next, and prints the note that a function has for the first line, unless that is "".
func noteFirstLine(s *cli.Session, next func() ([]byte, error), noteOf func([]byte) string) func() ([]byte, error) {
	first := true
	return func() ([]byte, error) {
		line, err := next()
		if first {
			first = false
			if note := noteOf(line); note != "" {
				s.Note("%s", note)
			}
		}
		return line, err
	}
}

// noteOtherFormat returns next, and warns if a pipe begins like a file that would be decoded or refused.
func (o *produceOptions) noteOtherFormat(s *cli.Session, next func() ([]byte, error)) func() ([]byte, error) {
	return noteFirstLine(s, next, func(line []byte) string {
		kind, other := serde.BinaryKindOf(line)
		if serde.OpensJSON(line) {
			kind, other = serde.IndentedJSON, true
		}
		switch {
		case textfile.HasMark(line):
			return "warning: a pipe keeps its bytes, so the first record begins with a byte-order mark; " +
				"--file decodes a file"
		case other && !o.lineEnds.keepCR:
			return fmt.Sprintf("warning: each line becomes a record, but the input seems to be %s: %s",
				kind.Name, kind.Remedy)
		}
		return ""
	})
}

// noteExport returns next, and prints a note if its first line is an exported record. Programs store such lines as
// values on purpose, so they are not refused.
func (o *produceOptions) noteExport(s *cli.Session, next func() ([]byte, error)) func() ([]byte, error) {
	if o.hasFormat || o.whole {
		return next
	}
	return noteFirstLine(s, next, func(line []byte) string {
		if !browse.IsExported(line) {
			return ""
		}
		return "each line is written as a value; to copy exported records with their keys, add --format json"
	})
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

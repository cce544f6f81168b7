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
	"millrace/internal/system/textfile"
)

// recordInput is a source of records.
type recordInput struct {
	// next returns successive records, then io.EOF.
	next  func() ([]byte, error)
	close func() error
	// fraction is the part read so far, or 0 if unknown; interactive is true for a terminal.
	fraction    func(time.Duration) float64
	interactive bool
	// lines is true if each record is a line, so that a line number identifies where to resume.
	lines bool
}

// recordSource opens the input. It validates a regular file completely first, so that a bad line writes nothing.
func recordSource(ctx context.Context, s *cli.Session, o *produceOptions, values []string, largest int32) (*recordInput, error) {
	input := &recordInput{close: func() error { return nil }, fraction: func(time.Duration) float64 { return 0 }}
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
	input.lines, o.schemas.value.whole = !o.whole, o.whole
	o.lineEnds.json = o.format == "json" || o.schemas.value.parsed != nil
	if file == nil || !isRegular(file) {
		in := s.In
		if file != nil {
			in = file
			// PowerShell, cmd and the console end every line with CRLF.
			o.lineEnds.crlf = runtime.GOOS == "windows"
		}
		input.next = o.trimmed(o.reader(in))
		return input, nil
	}
	start, err := file.Seek(0, io.SeekCurrent)
	if err == nil && input.lines {
		err = o.checkFile(ctx, file, largest)
	}
	if err == nil {
		_, err = file.Seek(start, io.SeekStart)
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	counted := &countedFile{File: file}
	input.next, input.fraction = o.trimmed(o.reader(counted)), counted.fraction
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
func (o *produceOptions) checkFile(ctx context.Context, file *os.File, largest int32) error {
	o.text = true
	next := o.reader(file)
	refuse := func(number int, cause error) error {
		return &cli.Failure{Exit: cli.ExitFailed, Hint: "nothing was written",
			Message: fmt.Sprintf("line %d of %s: %v", number, cmp.Or(o.file, "the input"), cause)}
	}
	var survey crlfSurvey
	for number := 1; ctx.Err() == nil; number++ {
		line, err := next()
		if errors.Is(err, io.EOF) {
			if !survey.settled(o.lineEnds.lastHasLF) {
				return refuse(survey.doubtful, errBinaryCR)
			}
			o.lineEnds.crlf = true
			if err := o.checkNewer(); err != nil {
				return &cli.Failure{Exit: cli.ExitFailed, Message: err.Error(), Hint: "nothing was written"}
			}
			return nil
		}
		if err == nil {
			err = o.checkLine(ctx, survey.add(&o.lineEnds, line), largest)
		}
		if err != nil {
			return refuse(number, err)
		}
	}
	return ctx.Err()
}

// checkLine checks that a line parses, and fits the topic's size limit.
func (o *produceOptions) checkLine(ctx context.Context, line []byte, largest int32) error {
	if o.skips(line) {
		return nil
	}
	r, err := o.comparedRecord(ctx, line)
	if err != nil {
		return err
	}
	if n := len(r.Key) + len(r.Value); n > int(largest) {
		return fmt.Errorf("%d bytes exceed the max.message.bytes of topic %s, %d", n, o.topic, largest)
	}
	return nil
}

// reader returns an iterator over the records of the input.
func (o *produceOptions) reader(in io.Reader) func() ([]byte, error) {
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
		}
	}
	if o.text || o.lineEnds.json { // a pipe of other records keeps its bytes
		in = textfile.NewReader(bufio.NewReaderSize(in, 1<<16))
	}
	scanner := bufio.NewScanner(in)
	scanner.Buffer(make([]byte, 1<<16), lineBytesMax)
	scanner.Split(o.lineEnds.split())
	return func() ([]byte, error) {
		if scanner.Scan() {
			return bytes.Clone(scanner.Bytes()), nil
		}
		if err := scanner.Err(); err != nil {
			if errors.Is(err, bufio.ErrTooLong) {
				err = fmt.Errorf("the line is longer than %d MiB", lineBytesMax>>20)
			}
			return nil, err
		}
		return nil, io.EOF
	}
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

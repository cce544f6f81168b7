package recordcmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"millrace/internal/format/serde"
)

// keyDelimiter returns the bytes of --key-delimiter.
func (o *produceOptions) keyDelimiter() []byte {
	return []byte(strings.ReplaceAll(o.delimiter, `\t`, "\t"))
}

// skips reports whether a line holds no record. Unless it must be JSON or have a key, an empty line is an empty value.
func (o *produceOptions) skips(line []byte) bool {
	startsWithText := len(line) > 0 && ' ' < line[0] && line[0] < utf8.RuneSelf
	if startsWithText || len(bytes.TrimSpace(line)) > 0 {
		return false
	}
	lacksKey := o.delimiter != "" && !bytes.Contains(line, o.keyDelimiter())
	return lacksKey || o.format == "json" || (o.schemas.value.parsed != nil && !o.emptyNull)
}

// lineEnds decides whether a carriage return (CR) is a part of a line's end, or of its record.
type lineEnds struct {
	keepCR bool
	// crlf means that a line's last CR is known to be no data.
	crlf bool
	// json means that the values are JSON, in which a CR is white space.
	json bool
	// lastHasLF reports whether the last line that was read has ended in LF.
	lastHasLF bool
}

var (
	errOnlyCR = errors.New("the lines end in CR alone: convert them with `tr '\\r' '\\n'`, " +
		"or give --keep-cr if the carriage returns belong to the record")
	errBinaryCR = errors.New("the line ends in CR, but is not UTF-8 text: give --keep-cr if that byte belongs to " +
		"the record, or else remove it with `tr -d '\\r'`")
)

// split returns a bufio.SplitFunc for one input. Its lines keep their CRs.
func (e *lineEnds) split() func(data []byte, atEOF bool) (int, []byte, error) {
	first := true
	return func(data []byte, atEOF bool) (int, []byte, error) {
		line, rest, ended := bytes.Cut(data, []byte("\n"))
		if len(data) == 0 || (!ended && !atEOF) {
			return 0, nil, nil
		}
		// CRs within a line are data, unless LF separates no lines. A last LF alone may have been added by an editor.
		alone := first && len(rest) == 0
		if (alone || !ended) && !e.keepCR && !e.json && serde.HasCRLines(line) {
			if !atEOF {
				return 0, nil, nil
			}
			return 0, nil, errOnlyCR
		}
		first, e.lastHasLF = false, ended
		return len(data) - len(rest), line, nil
	}
}

// trim removes the CR of a line's end. With errBinaryCR, the line is what it would be if the CR were no data.
func (e *lineEnds) trim(line []byte) ([]byte, error) {
	text, hasCR := bytes.CutSuffix(line, []byte("\r"))
	switch {
	case e.keepCR || !hasCR:
		return line, nil
	case e.crlf || e.json || (utf8.Valid(text) && !serde.HasControls(text)):
		return text, nil
	}
	return text, errBinaryCR
}

// crlfSurvey finds out whether all lines of a file end in CRLF, which settles the doubt about those that are not text.
type crlfSurvey struct {
	// plain is the first line without a CR, and doubtful the first with errBinaryCR. Each is 0 if there is none.
	plain, doubtful int
	lines           int
}

// add takes the next line, with its CR, and returns its record.
func (s *crlfSurvey) add(e *lineEnds, line []byte) []byte {
	s.lines++
	if !bytes.HasSuffix(line, []byte("\r")) {
		s.plain = cmp.Or(s.plain, s.lines)
	}
	record, err := e.trim(line)
	if err != nil {
		s.doubtful = cmp.Or(s.doubtful, s.lines)
	}
	return record
}

// settled reports whether every last CR is a part of a line's end. The last line need not have an end.
func (s *crlfSurvey) settled(lastHasLF bool) bool {
	switch {
	case s.doubtful == 0:
		return true
	case lastHasLF:
		return s.plain == 0
	}
	return s.plain == s.lines
}

// trimmed wraps an iterator over lines with their CRs.
func (o *produceOptions) trimmed(next func() ([]byte, error)) func() ([]byte, error) {
	if o.whole {
		return next
	}
	number := 0
	return func() ([]byte, error) {
		line, err := next()
		if err != nil {
			return nil, err
		}
		number++
		if line, err = o.lineEnds.trim(line); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		return line, nil
	}
}

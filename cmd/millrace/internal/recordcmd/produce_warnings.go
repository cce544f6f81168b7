package recordcmd

import (
	"bytes"
	"encoding/json"
	"io"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
)

// inputWarnings reports input that is valid but probably not what the user meant. Each kind is reported once.
type inputWarnings struct {
	out                         io.Writer
	noValue, trailingCR, onlyCR bool
}

// checkValue warns of a JSON record that is null only because its line has no value.
func (w *inputWarnings) checkValue(line []byte, r *kgo.Record) {
	if w.noValue || r.Value != nil {
		return
	}
	var fields struct{ Value json.RawMessage }
	if json.Unmarshal(line, &fields) != nil || fields.Value != nil {
		return
	}
	w.noValue = true
	cli.Printf(w.out, `warning: the record %.60q has no "value", so its value is null: `+
		`a tombstone in a compacted topic; write "value":null where that is meant. `+
		"Further such records are not reported\n", line)
}

// checkFirstLine warns of text whose lines end in CR alone, all of which is one line.
func (w *inputWarnings) checkFirstLine(line []byte) {
	if w.onlyCR || !bytes.Contains(bytes.TrimRight(line, "\r"), []byte("\r")) || !utf8.Valid(line) {
		return
	}
	w.onlyCR = true
	cli.Printf(w.out, "warning: line 1 contains carriage returns (CR), but only LF ends a record; "+
		"if they are line endings, convert them with `tr '\\r' '\\n'`\n")
}

// checkLineEnd warns of a line whose CR becomes a part of its value.
func (w *inputWarnings) checkLineEnd(number int, line []byte) {
	if w.trailingCR || w.onlyCR || !bytes.HasSuffix(line, []byte("\r")) {
		return
	}
	w.trailingCR = true
	cli.Printf(w.out, "warning: line %d ends in a carriage return (CR), which stays in the record: "+
		"CRLF is stripped only from a file in which every line has it; use --file, or `tr -d '\\r'`. "+
		"Further such lines are not reported\n", number)
}

// warnOfLineEnds wraps the iterator over the records that are written. Formats other than text ignore a trailing CR.
func (o *produceOptions) warnOfLineEnds(next func() ([]byte, error)) func() ([]byte, error) {
	if o.whole || o.format != "text" || o.schemas.value.parsed != nil {
		return next
	}
	number := 0
	return func() ([]byte, error) {
		line, err := next()
		number++
		o.warnings.checkLineEnd(number, line)
		return line, err
	}
}

package recordcmd

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"millrace/internal/format/schema"
	"millrace/internal/format/schema/jsonschema"
	"millrace/internal/format/serde"
)

// readValues returns the position and the text of each value, and then any error.
func readValues(o produceOptions, in io.Reader) string {
	o.format, o.lineEnds.json = "json", true
	input := &recordInput{lines: true}
	o.read(input, in)
	var list []string
	for number := 1; ; number++ {
		input.ready()
		switch value, err := input.next(); {
		case err == io.EOF:
			return strings.Join(list, "|")
		case err != nil:
			return strings.Join(append(list, input.position(number)+": "+err.Error()), "|")
		case !o.skips(value):
			list = append(list, input.position(number)+": "+strings.TrimSpace(string(value)))
		}
	}
}

func TestSuccessiveValues(t *testing.T) {
	for text, want := range map[string]string{
		"{}\r\n\r\n{\"a\":{}}\n 7\n\"s\"": `line 1: {}|line 3: {"a":{}}|line 4: 7|line 5: "s"`,
		"\n{\n}\n\n{\"a\":{}\n}\n":        "record 1 (line 2): {\n}|record 2 (line 5): {\"a\":{}\n}",
		"{}{} {}\n{}\n":                   "line 1: {}|record 2 (line 1): {}|record 3 (line 1): {}|record 4 (line 2): {}",
		"{\"a\":\"}{\"}\n{}\n":            `line 1: {"a":"}{"}|line 2: {}`,
		"[\n {},\n [1] ,2\n]\n[]\n[3]":    "record 1 (line 2): {}|record 2 (line 3): [1]|record 3 (line 3): 2|record 4 (line 6): 3",
		"007\n\"a\"\"b\"\n{a}\n{\"a\":\n": `line 1: 007|line 2: "a""b"|line 3: {a}|line 4: {"a":`,
		"[{},\n{}":                        "record 1 (line 1): {}|record 2 (line 2): {}|record 3 (line 2): invalid JSON at line 2, column 3: the input ends",
		"[{} {}]":                         "record 1 (line 1): {}|record 2 (line 1): invalid JSON at line 1, column 5: an element",
		"[{},]":                           "record 1 (line 1): {}|record 2 (line 1): invalid JSON at line 1, column 5: invalid character ']'",
		"{}\n{\"é\":1,\n \"é\" 2}":        "line 1: {}|line 2: invalid JSON at line 3, column 6: invalid character '2'",
	} {
		for name, got := range map[string]string{
			"a file":      readValues(produceOptions{text: true}, strings.NewReader(text)),
			"a pipe":      readValues(produceOptions{}, strings.NewReader(text)),
			"a slow pipe": readValues(produceOptions{}, iotest.OneByteReader(strings.NewReader(text))),
		} {
			if got != want && !(strings.Contains(want, "invalid JSON") && strings.HasPrefix(got, want)) {
				t.Errorf("%q from %s: got %q, want %q", text, name, got, want)
			}
		}
	}
}

// repeating is an endless input.
type repeating struct {
	text string
	at   int
}

func (r *repeating) Read(p []byte) (int, error) {
	n := copy(p, r.text[r.at:])
	r.at = (r.at + n) % len(r.text)
	return n, nil
}

func TestEndlessInputsTakeBoundedMemory(t *testing.T) {
	text := strings.Repeat("x", 1<<20)
	got := readValues(produceOptions{text: true}, io.MultiReader(strings.NewReader(`{"a":"`), &repeating{text: text}))
	if want := "line 1: the value that begins in line 1 is longer than 64 MiB"; got != want {
		t.Errorf("an endless value: got %.100q, want %q", got, want)
	}
	o, input := produceOptions{format: "json", text: true, lineEnds: lineEnds{json: true}}, new(recordInput)
	o.read(input, io.MultiReader(strings.NewReader("["), &repeating{text: `"` + text + `",`}))
	for i := range 2 * lineBytesMax / len(text) {
		if value, err := input.next(); err != nil || len(value) != len(text)+2 {
			t.Fatalf("element %d of an endless array: got %d bytes, %v; want %d", i, len(value), err, len(text)+2)
		}
	}
}

func TestChangedFileIsValidatedAgain(t *testing.T) {
	parsed, err := jsonschema.Parse(schema.Source{Text: `{"properties":{"n":{"type":"integer"}}}`})
	if err != nil {
		t.Fatal(err)
	}
	o := &produceOptions{format: "text", text: true, lineEnds: lineEnds{json: true}}
	o.schemas.key, o.schemas.value = encoder{part: serde.Key}, encoder{part: serde.Value, id: 1, parsed: parsed}
	var validated []validatedChunk
	pass := func(text string, first bool) (last string) {
		input := &recordInput{lines: true, firstPass: first, validated: &validated}
		o.read(input, strings.NewReader(text))
		err := o.eachLine(t.Context(), input, func(l *inputLine) error {
			if l.err == nil {
				last = string(l.record.Value[len(schema.AppendHeader(nil, 1)):])
			}
			return l.err
		})
		if err != nil {
			return err.Error()
		}
		return last
	}
	start := strings.Repeat(`{"n":1}`+"\n", chunkLines)
	pass(start+`{"n": 2}`, true)
	if len(validated) != 2 || !validated[0].compact || validated[1].compact {
		t.Fatalf("got the chunks %+v, want a compact one and another", validated)
	}
	for end, want := range map[string]string{`{"n": 2}`: `{"n":2}`, `{"n":""}`: "got string, want integer"} {
		if got := pass(start+end, false); !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %q, want %q", end, got, want)
		}
	}
}

package recordapi

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
	"millrace/node/schemas"
)

func FuzzPosition(f *testing.F) {
	for _, seed := range []string{"0:17,1:4", "1:4,0:0", "0:1,0:2", "0:-1", "latest", "-15m", "1900-01-01", "0:9223372036854775808", "0:1.3.dCBtIGcgaA"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if s, err := parseStart(text, time.Unix(1700000000, 0)); err == nil && s.position != nil {
			if again, err := parsePosition(s.position.String()); !slices.Equal(again, s.position) {
				t.Errorf("%q: got %v (%v) from its text, want %v", text, again, err, s.position)
			}
		} else if err == nil && s.time < 0 && s.time != rest.Earliest && text != "latest" {
			t.Errorf("%q: got the time %d, want the start of the log or none below 0", text, s.time)
		}
		if p, err := parseCheckpoint(text); err == nil {
			if again, err := parseCheckpoint(p.position.String() + p.idSuffix()); !reflect.DeepEqual(again, p) {
				t.Errorf("%q: got %+v (%v) from its text, want %+v", text, again, err, p)
			}
		}
	})
}

func newHold() *memory.Hold { return &memory.NewBudget(1<<30).Open(context.Background(), nil).Hold }

// unregistered returns a writer whose registry is empty.
func unregistered() *writer {
	lookup := func(context.Context, string, schemas.Ref, bool) (serde.Schema, error) {
		return serde.Schema{}, refuse(404, "not found")
	}
	return &writer{call: &call{Request: &http.Request{}, decoder: &serde.Decoder{Lookup: lookup}}, hold: newHold()}
}

// FuzzLines checks that any body is read to its end, and that a bad line is the client's error.
func FuzzLines(f *testing.F) {
	f.Add([]byte("{\"key\":1,\"value\":{\"base64\":\"/w\"},\"headers\":{\"a\":[\"x\",null,[1]],\"b\":[]}}\r\n\n{\"value\":null} x\nnull\n{\"value\":{\"base64\":null}}"))
	f.Add(append(bytes.Repeat([]byte("x"), 300), "\n{\"value\":\"\\ud800\",\"headers\":[]}\n\xff"...))
	f.Fuzz(func(t *testing.T, body []byte) {
		in := lineReader{in: bufio.NewReaderSize(bytes.NewReader(body), 16), limit: 256}
		for text, err := in.next(newHold()); err != io.EOF; text, err = in.next(newHold()) {
			if most := bytes.Count(body, []byte("\n")) + 1; in.number > most || len(text) > in.limit {
				t.Fatalf("got line %d with %d bytes, want at most %d lines of %d", in.number, len(text), most, in.limit)
			}
			if err == errLongLine {
				continue
			}
			if _, _, err := unregistered().parseLine(text); err != nil && explain(err).Status != 422 {
				t.Errorf("%q: got %+v, want a record or 422", text, explain(err))
			}
		}
	})
}

// FuzzRoundTrip checks that a rendered record is one line, which parses to the same bytes but for white space in a JSON value.
func FuzzRoundTrip(f *testing.F) {
	for _, seed := range []string{"", "null", `"a"`, " 42\n", `{"base64":"AA=="}`, `{"a": [1]}`, `{"a":1}`, "\x00\xff", "a\r\nb\\", "[\"\xff\"]"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		data = append([]byte{}, data...)
		text := (&renderer{raw: true}).appendRecord(nil, &kgo.Record{Key: data, Value: data, Timestamp: time.UnixMilli(1), Headers: []kgo.RecordHeader{{Key: "h", Value: data}}})
		r, _, err := unregistered().parseLine(text)
		if err != nil || bytes.ContainsAny(text, "\r\n") {
			t.Fatalf("%q: got %q (%v), want one valid line", data, text, err)
		}
		sameValue := reflect.DeepEqual(r.Value, data) || (json.Valid(data) && bytes.Equal(r.Value, document.AppendCompact(nil, data)))
		if !sameValue || !reflect.DeepEqual(r.Key, data) || !reflect.DeepEqual(r.Headers[0].Value, data) {
			t.Errorf("%s: got %q, %q and %q, want %q", text, r.Key, r.Value, r.Headers[0].Value, data)
		}
	})
}

package recordapi

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/schema"
	"millrace/internal/format/schema/avro"
	"millrace/internal/format/serde"
	"millrace/node/schemas"
)

func failingDecoder(cause error) *serde.Decoder {
	return &serde.Decoder{Lookup: func(context.Context, string, schemas.Ref, bool) (serde.Schema, error) {
		return serde.Schema{}, cause
	}}
}

func TestPageKeepsAnIDThatItCannotLookUp(t *testing.T) {
	framed := append(schema.AppendHeader(nil, 1), 2)
	render := func(cause error, key, value []byte) []byte {
		r := &renderer{call: &call{Request: &http.Request{}}, reader: serde.Reader{Decoder: failingDecoder(cause)}}
		return r.appendRecord(nil, &kgo.Record{Key: key, Value: value, Timestamp: time.UnixMilli(1)})
	}
	if line := render(serde.ErrUnknownSchema, framed, framed); strings.Contains(string(line), "schema") {
		t.Errorf("got %s for an id that does not exist, want no mark", line)
	}
	for field, line := range map[string][]byte{
		`"key_unverified_schema":1`: render(serde.ErrUnconfirmed, framed, []byte("v")),
		`"unverified_schema":1`:     render(serde.ErrUnconfirmed, []byte("k"), framed),
	} {
		if !strings.Contains(string(line), field) || strings.Count(string(line), "unverified") != 1 {
			t.Errorf("got %s, want only %s", line, field)
		}
		parsed, err := avro.Parse(schema.Source{Text: `"int"`})
		if err != nil {
			t.Fatal(err)
		}
		for cause, refused := range map[error]bool{nil: true, serde.ErrUnconfirmed: true, serde.ErrUnknownSchema: false} {
			decoder := &serde.Decoder{Lookup: func(context.Context, string, schemas.Ref, bool) (serde.Schema, error) {
				return serde.Schema{Schema: parsed, ID: 1}, cause
			}}
			w := &writer{call: &call{Request: &http.Request{}, decoder: decoder}, hold: newHold()}
			if _, _, err := w.parseLine(line); (err != nil) != refused {
				t.Errorf("posting %s where the lookup returns %v: got %v, want a refusal: %v", line, cause, err, refused)
			}
		}
	}
}

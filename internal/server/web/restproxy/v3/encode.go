package v3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/internal/format/schema/formats"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
)

type produceRequest struct {
	Partition *int32 `json:"partition_id"`
	// Headers are parsed once their memory is charged.
	Headers   json.RawMessage `json:"headers"`
	Key       *requestData    `json:"key"`
	Value     *requestData    `json:"value"`
	Timestamp time.Time       `json:"timestamp"`
}

type requestHeader struct {
	Name  string `json:"name"`
	Value []byte `json:"value"`
}

type requestData struct {
	dataFormat
	Data json.RawMessage `json:"data"`
}

// dataFormat selects how a key or value is encoded.
type dataFormat struct {
	Type     string `json:"type"`
	Subject  string `json:"subject"`
	Strategy string `json:"subject_name_strategy"`
	ID       int32  `json:"schema_id"`
	Version  int32  `json:"schema_version"`
	Schema   string `json:"schema"`
}

// digested replaces the schema's text by its hash, so that an idle stream does not keep it.
func (f dataFormat) digested() dataFormat {
	if f.Schema != "" {
		sum := sha256.Sum256([]byte(f.Schema))
		f.Schema = string(sum[:])
	}
	return f
}

type responseData struct {
	Type    string `json:"type,omitempty"`
	Subject string `json:"subject,omitempty"`
	ID      int32  `json:"schema_id,omitempty"`
	Version int32  `json:"schema_version,omitempty"`
	Size    int    `json:"size"`
}

// partEncoder encodes the keys or the values of a stream. It keeps the last format for a second, so that a stream follows new versions.
type partEncoder struct {
	registry    *registry.Service
	user        endpoint.User
	topic, part string

	format   dataFormat
	resolved time.Time
	encode   rest.Encoder
	report   responseData
	// remarks are those on the last key or value.
	remarks schema.Remarks
}

// apply encodes a key or value of an item, to whose remarks it adds.
func (e *partEncoder) apply(ctx context.Context, d *requestData, it *item) ([]byte, *responseData, error) {
	hold := it.hold
	if d == nil || (d.dataFormat == (dataFormat{}) && rest.IsNull(d.Data)) {
		return nil, nil, nil
	}
	if format := d.digested(); format != e.format || time.Since(e.resolved) > time.Second {
		e.resolved = time.Time{}
		if err := hold.Grow(schema.ParsedCost(len(d.Schema))); err != nil {
			return nil, nil, err
		}
		if err := e.resolve(ctx, d.dataFormat); err != nil {
			return nil, nil, err
		}
		e.format, e.resolved = format, time.Now()
	}
	report := e.report
	if rest.IsNull(d.Data) {
		return nil, &report, nil
	}
	var out []byte
	e.remarks = schema.Remarks{}
	err := rest.ParseJSON(hold, d.Data, func(data document.Value) (err error) {
		out, err = e.encode(data, &e.remarks)
		return err
	})
	if errors.Is(err, memory.ErrBusy) {
		return nil, nil, err
	}
	if err != nil {
		f := rest.Explain(err)
		return nil, nil, rest.Errorf(400, "%s: %s", e.part, cmp.Or(f.Detail, f.Message))
	}
	it.remarks.Add(&e.remarks, func(cause error) error { return rest.Errorf(400, "%s: %v", e.part, cause) })
	report.Size = len(out)
	return out, &report, hold.Adopt(len(out) - len(d.Data)) // for the defaults
}

// dropSchemaHeader removes the header that would override the id with which a part was encoded. d may be nil.
func (d *responseData) dropSchemaHeader(r *kgo.Record, p serde.Part) {
	if d != nil && d.ID != 0 {
		p.DropSchemaHeader(r)
	}
}

func (e *partEncoder) resolve(ctx context.Context, f dataFormat) error {
	e.report = responseData{Type: strings.ToUpper(f.Type)}
	e.encode = map[string]rest.Encoder{
		"BINARY": rest.EncodeBinary, "JSON": rest.EncodeJSON, "STRING": rest.EncodeString,
	}[e.report.Type]
	switch t := rest.SchemaType(f.Type); {
	case e.encode != nil && f != dataFormat{Type: f.Type}:
		return rest.Errorf(400, "%s: the type %s takes no subject or schema", e.part, f.Type)
	case e.encode != nil:
		return nil
	case t == "" && f.Type != "":
		return rest.Errorf(400, "%s: the type must be BINARY, JSON, STRING, AVRO, JSONSCHEMA or PROTOBUF", e.part)
	case t == "" && f.Schema != "":
		return rest.Errorf(400, "%s: schema needs a type", e.part)
	case f.Schema != "" && (f.ID != 0 || f.Version != 0), f.ID != 0 && f.Version != 0:
		return rest.Errorf(400, "%s: use only one of schema, schema_id and schema_version", e.part)
	case f.Subject != "" && f.Strategy != "":
		return rest.Errorf(400, "%s: use only one of subject and subject_name_strategy", e.part)
	}
	subject, err := e.subject(ctx, f)
	if err != nil {
		return err
	}
	r := registry.Registered{ID: f.ID}
	if f.Schema != "" {
		r, err = e.registry.Register(ctx, e.user, subject, registry.Registration{Type: rest.SchemaType(f.Type), Text: f.Schema})
	} else if f.ID == 0 {
		r, err = e.registry.Version(ctx, e.user, subject, cmp.Or(f.Version, -1))
	}
	var s schema.Schema
	if err == nil {
		s, err = e.registry.Parsed(ctx, e.user, r.ID, cmp.Or(r.Subject, subject))
	}
	if err != nil {
		return rest.SchemaError(e.part+": the schema of subject "+subject, err)
	}
	if f.Type != "" && rest.SchemaType(f.Type) != s.Type() {
		return rest.Errorf(400, "%s: schema %d has the type %s, not %s", e.part, r.ID, s.Type(), f.Type)
	}
	e.encode, e.report = rest.SchemaEncoder(r.ID, s), responseData{Type: string(s.Type()), Subject: subject, ID: r.ID, Version: r.Version}
	if s.Type() == schema.JSON {
		e.report.Type = "JSONSCHEMA"
	}
	return nil
}

func (e *partEncoder) subject(ctx context.Context, f dataFormat) (string, error) {
	byTopic, prefix := e.topic+"-"+e.part, ""
	switch f.Strategy {
	case "", "TOPIC_NAME":
		return cmp.Or(f.Subject, byTopic), nil
	case "TOPIC_RECORD_NAME":
		prefix = e.topic + "-"
	case "RECORD_NAME":
	default:
		return "", rest.Errorf(400, "%s: subject_name_strategy must be TOPIC_NAME, RECORD_NAME or TOPIC_RECORD_NAME", e.part)
	}
	var s schema.Schema
	var err error
	switch {
	case f.Schema != "":
		s, err = formats.Parse(rest.SchemaType(f.Type), schema.Source{Text: f.Schema})
	case f.ID != 0:
		s, err = e.registry.Parsed(ctx, e.user, f.ID, byTopic)
	default:
		return "", rest.Errorf(400, "%s: %s needs schema or schema_id", e.part, f.Strategy)
	}
	if err != nil {
		return "", rest.Errorf(42205, "%s: %v", e.part, err)
	} else if s.RecordName(nil) == "" {
		return "", rest.Errorf(400, "%s: %s needs a schema with a name", e.part, f.Strategy)
	}
	return prefix + s.RecordName(nil), nil
}

// record returns the record without its key and value.
func (q *produceRequest) record(topic string, hold *memory.Hold) (*kgo.Record, error) {
	r := &kgo.Record{Topic: topic, Partition: -1, Timestamp: q.Timestamp}
	if q.Partition != nil {
		if r.Partition = *q.Partition; r.Partition < 0 {
			return nil, rest.Errorf(400, "partition_id must not be negative")
		}
	}
	if !r.Timestamp.IsZero() && r.Timestamp.Unix() < 0 {
		return nil, rest.Errorf(400, "timestamp must not be before 1970")
	}
	if rest.IsNull(q.Headers) {
		return r, nil
	}
	if err := hold.GrowValues(schema.CountValues(q.Headers)); err != nil {
		return nil, fmt.Errorf("headers: %w", err)
	}
	var headers []requestHeader
	if err := rest.Read(bytes.NewReader(q.Headers), &headers, 400); err != nil {
		return nil, rest.Errorf(400, "headers: %v", err)
	}
	r.Headers = make([]kgo.RecordHeader, len(headers))
	for i, h := range headers {
		r.Headers[i] = kgo.RecordHeader{Key: h.Name, Value: h.Value}
	}
	return r, nil
}

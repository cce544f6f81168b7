package recordcmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"io"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
)

// The formats in which produce reads records.
var produceFormats = map[string]func([]byte) ([]byte, error){
	"text":   func(b []byte) ([]byte, error) { return b, nil },
	"hex":    func(b []byte) ([]byte, error) { return hex.AppendDecode(nil, bytes.TrimSpace(b)) },
	"base64": func(b []byte) ([]byte, error) { return base64.StdEncoding.AppendDecode(nil, bytes.TrimSpace(b)) },
}

// decode decodes a key or value according to --format.
func (o *produceOptions) decode(what string, b []byte) ([]byte, error) {
	if b == nil {
		return nil, nil
	}
	format := cmp.Or(o.format, "text")
	out, err := produceFormats[format](b)
	if err != nil {
		return nil, fmt.Errorf("%s %.60q is not %s: %w", what, b, format, err)
	}
	if out == nil {
		out = []byte{}
	}
	return out, nil
}

// jsonInput is a record as consume --json prints it. Topic and offset are ignored.
type jsonInput struct {
	Topic       *string            `json:"topic"`
	Partition   *int32             `json:"partition"`
	Offset      *int64             `json:"offset"`
	Timestamp   serde.Timestamp    `json:"timestamp"`
	Key         *string            `json:"key"`
	KeyBase64   *string            `json:"keyBase64"`
	Value       *string            `json:"value"`
	ValueBase64 *string            `json:"valueBase64"`
	Headers     []serde.JSONHeader `json:"headers"`
	serde.JSONDecoded
}

// recordOfJSON parses one jsonInput. The partition is -1 if it names none.
func recordOfJSON(line []byte, schemas *encoders) (*kgo.Record, error) {
	var in jsonInput
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	if err := d.Decode(&in); err != nil {
		if cause, ok := exportFailure(line); ok {
			return nil, fmt.Errorf("the export is incomplete: %.200q", cause)
		}
		return nil, fmt.Errorf("the record %.60q is not JSON as consume --json prints it: %w", line, err)
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, fmt.Errorf("there is more than one JSON value in the line %.60q", line)
	}
	if err := checkUnicode(line); err != nil {
		return nil, err
	}
	r := &kgo.Record{Partition: -1}
	if in.Partition != nil {
		r.Partition = max(*in.Partition, -1)
	}
	var err error
	if r.Key, err = textOrDecoded("key", in.Key, in.KeyBase64); err != nil {
		return nil, err
	}
	if r.Value, err = textOrDecoded("value", in.Value, in.ValueBase64); err != nil {
		return nil, err
	}
	for _, h := range in.Headers {
		header, err := headerOfJSON(h)
		if err != nil {
			return nil, err
		}
		r.Headers = append(r.Headers, header)
	}
	r.Timestamp = in.Timestamp.Time
	key := sourceView{in.KeySchemaID, in.KeyDecoded, in.KeyMessage, in.KeySchemaGuessed, in.KeyFormat}
	if err := schemas.key.choose(r, key, schemas.check); err != nil {
		return nil, err
	}
	value := sourceView{in.ValueSchemaID, in.ValueDecoded, in.ValueMessage, in.ValueSchemaGuessed, in.ValueFormat}
	return r, schemas.value.choose(r, value, schemas.check)
}

// requireValue refuses a JSON record that is null only because its line has no value, since null deletes the key.
func requireValue(line []byte, r *kgo.Record) error {
	var fields struct{ Value json.RawMessage }
	if r.Value != nil || (json.Unmarshal(line, &fields) == nil && fields.Value != nil) {
		return nil
	}
	return fmt.Errorf(`the record %.60q has no "value"; write "value":null for a tombstone, which deletes its key`, line)
}

// checkUnicode rejects well-formed JSON in which decoding would replace characters by U+FFFD, and so make different
// keys equal.
func checkUnicode(line []byte) error {
	const remedy = "save the file as UTF-8, or give bytes in keyBase64 and valueBase64"
	if !utf8.Valid(line) {
		return fmt.Errorf("the record %.60q is not UTF-8: %s", line, remedy)
	}
	// A decoded value keeps the names that its producer has repeated.
	if bytes.Contains(line, []byte(`\u`)) && !jsontext.Value(line).IsValid(jsontext.AllowDuplicateNames(true)) {
		return fmt.Errorf("the record %.60q has half a surrogate pair, which is no character: %s", line, remedy)
	}
	return nil
}

// exportFailure recognizes the last line of an export that has failed.
func exportFailure(line []byte) (cause string, ok bool) {
	var last serde.JSONIncomplete
	err := json.Unmarshal(line, &last)
	return last.Cause, err == nil && last.Cause != ""
}

func headerOfJSON(h serde.JSONHeader) (kgo.RecordHeader, error) {
	if h.NameBase64 != "" {
		name, err := textOrDecoded("nameBase64", nil, &h.NameBase64)
		if err != nil {
			return kgo.RecordHeader{}, err
		}
		h.Name = string(name)
	}
	encoded := &h.ValueBase64
	if h.ValueBase64 == "" {
		encoded = nil
	}
	value, err := textOrDecoded("header "+h.Name, h.Value, encoded)
	return kgo.RecordHeader{Key: h.Name, Value: value}, err
}

// choose replaces the exact bytes of a key or value with its decoded form if that is to be encoded, and notes what the form lacks.
// Bytes that stay must pass the check.
func (e *encoder) choose(r *kgo.Record, source sourceView, check *schemaCheck) error {
	e.line = lineSource{}
	exact, decoded, message := e.part.Of(r), source.decoded, source.message
	if decoded != nil && e.parsed == nil && exact == nil {
		return fmt.Errorf("the record has only %sDecoded, which needs a schema to encode it: see --schema and --key-schema", e.part)
	}
	if e.parsed == nil {
		return check.verify(r, e.part, source)
	}
	if decoded == nil {
		return nil
	}
	e.line = lineSource{decoded: true, message: message}
	if frame, ok := e.part.Frame(r); ok && source.id == e.id {
		d, err := serde.Schema{Schema: e.parsed}.DecodeFrame(frame, e.options)
		if err == nil && e.options.Message == "" && (message == "" || message == d.Message) && serde.SameJSON(d.JSON, decoded) {
			e.line.unchanged = schema.Frame(e.id, frame.Payload())
		}
	}
	e.part.Set(r, decoded)
	return nil
}

// textOrDecoded returns the bytes of a field that is given as text or in Base64, or nil for neither.
func textOrDecoded(what string, text, encoded *string) ([]byte, error) {
	switch {
	case text != nil && encoded != nil:
		return nil, fmt.Errorf("%s has both a text and a Base64 form", what)
	case text != nil:
		return []byte(*text), nil
	case encoded != nil:
		b, err := base64.StdEncoding.DecodeString(*encoded)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", what, err)
		}
		return b, nil
	}
	return nil, nil
}

// DefaultBatch is the batch size limit if the topic's is unknown, as when it does not exist yet.
const DefaultBatch = 1000000

// describeTopic returns the topic's configs, or none if they cannot be read: producing needs no permission for that.
func describeTopic(ctx context.Context, s *cli.Session, topic string) (kadm.ResourceConfig, error) {
	c, err := s.Connect(ctx)
	if err != nil {
		return kadm.ResourceConfig{}, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, s.OptionalTimeout())
	defer cancel()
	configs, err := kadm.NewClient(c).DescribeTopicConfigs(ctx, topic)
	if err != nil || len(configs) == 0 {
		return kadm.ResourceConfig{}, nil
	}
	return configs[0], nil
}

// maxBatchBytes returns the topic's max.message.bytes.
func maxBatchBytes(topic kadm.ResourceConfig) int32 {
	for _, config := range topic.Configs {
		if n, err := strconv.ParseInt(config.MaybeValue(), 10, 32); err == nil && config.Key == "max.message.bytes" {
			return int32(min(max(n, 1), lineBytesMax+1<<20))
		}
	}
	return DefaultBatch
}

package registry

import (
	"encoding/binary"
	"fmt"
	"time"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/schemas"
	"millrace/partition/batch"
)

const (
	// refreshTimeout limits how long a batch waits for the latest image. After a failure, the connection does not wait again for
	// as long.
	refreshTimeout = time.Second
	// maxParsed limits the parsed schemas that a Validator keeps.
	maxParsed = 64
	// maxReason limits the text of a decoder's error, which may quote the record.
	maxReason = 300
)

// Validator checks the records that one connection produces to one topic. It belongs to the connection's read task.
type Validator struct {
	service    *Service
	topic      string
	key, value field
	check      batch.Check
	image      *schemas.Image
	parsed     map[*schemas.Schema]parsed
	// rejected says that a record of the current batch was rejected, and stale that a newer image might accept it.
	rejected, stale bool
	// failure is the error of the last refresh, which stands until retryAt.
	failure error
	retryAt host.Instant
}

// field is the validation of keys or of values.
type field struct {
	config.SchemaValidation
	// name is "key" or "value". subject is that of TopicNameStrategy, and header the one that may have the schema's id.
	name, subject, header string
}

type parsed struct {
	schema core.ParsedSchema
	err    error
}

// NewValidator returns the validator of a topic, or nil if its records are not validated.
func (s *Service) NewValidator(topic string, c *config.Topic) *Validator {
	if c.KeySchema.Check == config.CheckNone && c.ValueSchema.Check == config.CheckNone || topic == schemas.Topic || catalog.IsInternal(topic) {
		return nil
	}
	v := &Validator{
		service: s, topic: topic,
		key:   field{c.KeySchema, "key", topic + "-key", "__key_schema_id"},
		value: field{c.ValueSchema, "value", topic + "-value", "__value_schema_id"},
	}
	v.check.Inspect = v.inspect
	return v
}

// Decodes reports whether validation parses schemas and payloads, which is too slow for a connection's task.
func (v *Validator) Decodes() bool { return v.key.decodes() || v.value.decodes() }

func (f *field) decodes() bool {
	return f.Check == config.CheckFull || f.Check == config.CheckID && f.Strategy != config.TopicName
}

// Begin returns the check for the next batch, against the broker's current image.
func (v *Validator) Begin() *batch.Check { return v.begin(v.service.Local()) }

func (v *Validator) begin(image *schemas.Image) *batch.Check {
	v.rejected, v.stale = false, false
	if image != v.image {
		v.image = image
		v.check.Key, v.check.Value = batch.Pass{All: v.key.Check == config.CheckNone}, batch.Pass{All: v.value.Check == config.CheckNone}
	}
	return &v.check
}

// Stale reports whether the batch has a schema that may have been registered after the image of Begin.
func (v *Validator) Stale() bool { return v.stale }

// Refresh is Begin with the latest image.
func (v *Validator) Refresh() (*batch.Check, error) {
	if v.service.now() < v.retryAt {
		return nil, v.failure
	}
	image, err := v.service.Latest(refreshTimeout)
	if err != nil {
		v.failure, v.retryAt = err, v.service.now().Add(refreshTimeout)
		return nil, err
	}
	return v.begin(image), nil
}

// End counts the batch if it was rejected.
func (v *Validator) End() {
	if v.rejected {
		v.service.rejected.Add(1)
	}
}

// inspect runs inside Tasks.Compute, so it must not wait or touch shared state.
func (v *Validator) inspect(r *batch.Record) string {
	reason := v.inspectField(&v.key, &v.check.Key, r.Key, r.Headers)
	if reason == "" {
		reason = v.inspectField(&v.value, &v.check.Value, r.Value, r.Headers)
	}
	v.rejected = v.rejected || reason != ""
	return reason
}

// reference is a schema id or, if byGUID is set, a GUID.
type reference struct {
	id     int32
	guid   schemas.GUID
	byGUID bool
}

func (r reference) String() string {
	if r.byGUID {
		return r.guid.String()
	}
	return fmt.Sprint(r.id)
}

// parseReference reads a magic byte and an id (0) or a GUID (1), and returns what follows.
func parseReference(b []byte) (r reference, rest []byte, ok bool) {
	switch {
	case len(b) >= batch.PrefixSize && b[0] == 0:
		return reference{id: int32(binary.BigEndian.Uint32(b[1:]))}, b[batch.PrefixSize:], true
	case len(b) > len(r.guid) && b[0] == 1:
		return reference{guid: schemas.GUID(b[1:]), byGUID: true}, b[1+len(r.guid):], true
	}
	return r, nil, false
}

// lastHeader returns the value of the last header with a name, as deserializers do, or nil.
func lastHeader(headers []batch.RecordHeader, name string) (value []byte) {
	for i := range headers {
		if string(headers[i].Key) == name {
			value = headers[i].Value
		}
	}
	return value
}

func (v *Validator) inspectField(f *field, pass *batch.Pass, data []byte, headers []batch.RecordHeader) string {
	if f.Check == config.CheckNone || data == nil {
		return ""
	}
	if header := lastHeader(headers, f.header); header != nil {
		ref, indexes, ok := parseReference(header)
		if !ok {
			return fmt.Sprintf("the header %s has no schema id: expected the byte 1 and a GUID, or the byte 0 and an id", f.header)
		}
		if len(indexes) > 0 && f.decodes() { // Protobuf's message indexes travel with the id
			data = append(indexes[:len(indexes):len(indexes)], data...)
		}
		return v.inspectPayload(f, ref, data)
	}
	if pass.HasPrefix && len(data) >= batch.PrefixSize && [batch.PrefixSize]byte(data) == pass.Prefix {
		return ""
	}
	ref, payload, ok := parseReference(data)
	if !ok || ref.byGUID {
		return fmt.Sprintf("the %s has no schema id: it must begin with the magic byte 0 and an id of 4 bytes", f.name)
	}
	reason := v.inspectPayload(f, ref, payload)
	if reason == "" && !f.decodes() {
		pass.HasPrefix, pass.Prefix = true, [batch.PrefixSize]byte(data)
	}
	return reason
}

func (v *Validator) inspectPayload(f *field, ref reference, payload []byte) string {
	subject := f.subject
	if f.Strategy != config.TopicName {
		var reason string
		if subject, reason = v.recordSubject(f, ref, payload); reason != "" {
			return reason
		}
	}
	var version *schemas.Version
	if ref.byGUID {
		version = v.image.VersionByGUID(subject, ref.guid)
	} else {
		version = v.image.VersionByID(subject, ref.id)
	}
	if version == nil {
		if v.stale = true; v.schema(ref) == nil {
			return notRegistered(f, ref)
		}
		return fmt.Sprintf("schema %v of the %s is registered, but not under the subject %s", ref, f.name, subject)
	}
	if f.Check != config.CheckFull {
		return ""
	}
	p := v.parse(version.Schema)
	if p.err != nil {
		return unparsable(f, ref, p.err)
	}
	if err := p.schema.Validate(payload); err != nil {
		return fmt.Sprintf("the %s does not match schema %v: %.*s", f.name, ref, maxReason, err)
	}
	return ""
}

// recordSubject returns the subject of a strategy that uses the record's name, or the reason why there is none.
func (v *Validator) recordSubject(f *field, ref reference, payload []byte) (subject, reason string) {
	s := v.schema(ref)
	if s == nil {
		v.stale = true
		return "", notRegistered(f, ref)
	}
	p := v.parse(s)
	if p.err != nil {
		return "", unparsable(f, ref, p.err)
	}
	switch name := p.schema.RecordName(payload); {
	case name == "":
		return "", fmt.Sprintf("schema %v has no record name for the %s, which the subject name strategy needs", ref, f.name)
	case f.Strategy == config.TopicRecordName:
		return v.topic + "-" + name, ""
	default:
		return name, ""
	}
}

func notRegistered(f *field, ref reference) string {
	return fmt.Sprintf("schema %v of the %s is not registered", ref, f.name)
}

func unparsable(f *field, ref reference, err error) string {
	return fmt.Sprintf("schema %v of the %s cannot be parsed: %.*s", ref, f.name, maxReason, err)
}

// schema returns a schema of the default context, or nil.
func (v *Validator) schema(ref reference) *schemas.Schema {
	if !ref.byGUID {
		return v.image.Schema(schemas.DefaultContext, ref.id)
	}
	for _, s := range v.image.WithGUID(ref.guid) {
		if s.Context == schemas.DefaultContext {
			return s
		}
	}
	return nil
}

func (v *Validator) parse(s *schemas.Schema) parsed {
	if p, ok := v.parsed[s]; ok {
		return p
	}
	decoder := v.service.broker.Config.SchemaDecoder
	if decoder == nil {
		return parsed{err: fmt.Errorf("this broker was started without a schema decoder")}
	}
	imports, err := v.image.Imports(s.Context, s.References)
	if err != nil {
		v.stale = true // the reference may have been imported since
		return parsed{err: err}
	}
	source := core.SchemaSource{Type: s.Type, Text: s.Text}
	for _, i := range imports {
		source.Imports = append(source.Imports, core.SchemaImport{Name: i.Name, Text: i.Text})
	}
	if v.parsed == nil || len(v.parsed) >= maxParsed {
		v.parsed = map[*schemas.Schema]parsed{}
	}
	var p parsed
	p.schema, p.err = decoder(source)
	v.parsed[s] = p
	return p
}

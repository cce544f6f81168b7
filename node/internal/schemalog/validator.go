package schemalog

import (
	"fmt"
	"time"

	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/checkbudget"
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
	// Under a memory limit, their texts take at most parsedShare of it during a batch, and keptParsedBytes after it.
	// A parsed schema is 40 times as large as its text, and the decoder's cache may have discarded it.
	parsedShare     = 16 * 40
	keptParsedBytes = 64 << 10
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
	producer   Viewer
	parsed     map[*schemas.Schema]parsed
	// parsedBytes is the size of the texts in parsed.
	parsedBytes int64
	// budget is that of the current batch, and spend its method, which would allocate if each record took it anew.
	budget checkbudget.Budget
	spend  func(steps, work int) bool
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
	// metered is the same schema, or nil if it cannot charge a budget.
	metered meteredSchema
	err     error
}

// meteredSchema is a core.ParsedSchema that charges a validation to a budget, and ends it once that returns false.
type meteredSchema interface {
	ValidateWithin(payload []byte, spend func(steps, work int) bool) error
}

func (p parsed) validate(payload []byte, spend func(steps, work int) bool) error {
	if p.metered != nil {
		return p.metered.ValidateWithin(payload, spend)
	}
	return p.schema.Validate(payload)
}

// NewValidator returns the validator of a topic, or nil if its records are not validated.
func (s *Service) NewValidator(topic string, c *config.Topic) *Validator {
	unchecked := c.KeySchema.Check == config.CheckNone && c.ValueSchema.Check == config.CheckNone
	if unchecked || topic == schemas.Topic || catalog.IsInternal(topic) {
		return nil
	}
	v := &Validator{
		service: s, topic: topic,
		key:   field{c.KeySchema, "key", topic + "-key", schemas.KeyHeader},
		value: field{c.ValueSchema, "value", topic + "-value", schemas.ValueHeader},
	}
	v.check.Inspect, v.spend = v.inspect, v.budget.Spend
	if v.Decodes() {
		v.check.Inspect = v.inspectWithinBudget
	}
	return v
}

// Decodes reports whether validation parses schemas and payloads, which must happen inside Decode.
func (v *Validator) Decodes() bool { return v.key.decodes() || v.value.decodes() }

func (f *field) decodes() bool {
	return f.Check == config.CheckFull || (f.Check == config.CheckID && f.Strategy != config.TopicName)
}

// Begin returns the check for the next batch of a request, against the broker's current image.
func (v *Validator) Begin(c *core.Request) *batch.Check {
	if v.Decodes() {
		v.producer = v.service.ViewerOf(c)
	}
	return v.begin(v.service.Local())
}

func (v *Validator) begin(image *schemas.Image) *batch.Check {
	v.rejected, v.stale = false, false
	if image != v.image {
		v.image = image
		v.check.Key, v.check.Value = batch.Pass{All: v.key.Check == config.CheckNone}, batch.Pass{All: v.value.Check == config.CheckNone}
	}
	return &v.check
}

// Decode calls validate, which applies the check to a batch, in a slot and on a budget of package checkbudget. It may
// do so twice. It returns false if abandoned has ended that.
func (v *Validator) Decode(c *core.Request, abandoned func(costly bool) bool, validate func()) bool {
	waited, err := v.service.scheduler.Run(&v.budget, v.holder(c), abandoned, func() {
		v.rejected, v.stale = false, false
		validate()
	})
	c.Waited += waited
	if err == checkbudget.ErrAbandoned {
		v.rejected, v.stale = false, false
		return false
	}
	return true
}

// holder returns who is charged for a request's validation: the namespace, or else the principal, or else the topic.
func (v *Validator) holder(c *core.Request) string {
	if n := v.service.broker.Store.Catalog().NamespaceOf(v.topic); n != nil {
		return n.Prefix
	}
	if c.Principal != nil && c.Principal.User() != access.Anonymous {
		return c.Principal.User()
	}
	return v.topic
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

// End counts the batch if it was rejected, and releases large schemas.
func (v *Validator) End() {
	if v.rejected {
		v.service.rejected.Add(1)
	}
	if v.parsedBytes > keptParsedBytes && v.service.broker.Config.Memory > 0 {
		v.parsed, v.parsedBytes = nil, 0
	}
}

// inspectWithinBudget rejects the record at which the budget ends, and so the batch. It passes over the later ones.
func (v *Validator) inspectWithinBudget(r *batch.Record) (reason string) {
	if v.budget.Err() != nil {
		return ""
	}
	stale := v.stale
	if v.budget.AddRecord(len(r.Key) + len(r.Value)) {
		reason = v.inspect(r)
	}
	if err := v.budget.Err(); err != nil {
		v.rejected, v.stale = true, stale
		return err.Error()
	}
	return reason
}

// inspect may run inside Tasks.Compute, so it must not wait or touch shared state.
func (v *Validator) inspect(r *batch.Record) string {
	reason := v.inspectField(&v.key, &v.check.Key, r.Key, r.Headers)
	if reason == "" {
		reason = v.inspectField(&v.value, &v.check.Value, r.Value, r.Headers)
	}
	v.rejected = v.rejected || reason != ""
	return reason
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
	frame, ok := schemas.Unframe(data, lastHeader(headers, f.header))
	hasIDPrefix := !frame.InHeader && !frame.Ref.ByGUID
	switch {
	case !ok && frame.InHeader:
		return fmt.Sprintf("the header %s has no schema id: expected the byte 1 and a GUID, or the byte 0 and an id", f.header)
	case !ok:
		return fmt.Sprintf("the %s has no schema id: it must begin with the magic byte 0 and an id of 4 bytes", f.name)
	case f.decodes():
		return v.inspectPayload(f, frame.Ref, frame.Payload())
	case hasIDPrefix && pass.HasPrefix && [batch.PrefixSize]byte(data) == pass.Prefix:
		return ""
	}
	_, reason := v.versionUnder(f.subject, f, frame.Ref)
	if reason == "" && hasIDPrefix {
		pass.HasPrefix, pass.Prefix = true, [batch.PrefixSize]byte(data)
	}
	return reason
}

// inspectPayload gives a reason that quotes a schema only to a producer that may read it.
func (v *Validator) inspectPayload(f *field, ref schemas.Ref, payload []byte) string {
	var quoted *schemas.Schema
	version, reason := v.version(f, ref, payload)
	if version != nil && f.Check == config.CheckFull {
		quoted, reason = version.Schema, v.mismatch(f, ref, version, payload)
	} else if version == nil && f.Strategy != config.TopicName {
		quoted = v.image.Resolve(f.subject, ref)
	}
	if reason != "" && quoted != nil && !v.producer.MayRead(v.image, quoted) {
		return fmt.Sprintf("the %s is not valid with schema %v; the reason needs the permission to read that schema",
			f.name, ref)
	}
	return reason
}

// mismatch returns the reason why a payload is not of a version's schema, or "".
func (v *Validator) mismatch(f *field, ref schemas.Ref, version *schemas.Version, payload []byte) string {
	p := v.parse(version.Schema)
	if p.err != nil {
		return unparsable(f, ref, p.err)
	}
	if err := p.validate(payload, v.spend); err != nil {
		// In a newer image, a context that takes precedence may have the id.
		v.stale = v.stale || version.Context != schemas.DefaultContext
		return fmt.Sprintf("the %s does not match schema %v: %.*s", f.name, ref, maxReason, err)
	}
	return ""
}

// version returns the version that a record names under the field's strategy, or the reason why there is none.
func (v *Validator) version(f *field, ref schemas.Ref, payload []byte) (_ *schemas.Version, reason string) {
	if f.Strategy == config.TopicName {
		return v.versionUnder(f.subject, f, ref)
	}
	// The subject follows from the schema, so the schema is the one that readers of the topic will use.
	s := v.image.Resolve(f.subject, ref)
	if s == nil {
		v.stale = true
		return nil, notRegistered(f, ref)
	}
	p := v.parse(s)
	if p.err != nil {
		return nil, unparsable(f, ref, p.err)
	}
	name := p.schema.RecordName(payload)
	if name == "" {
		return nil, fmt.Sprintf("schema %v has no record name for the %s, which the subject name strategy needs", ref, f.name)
	}
	if f.Strategy == config.TopicRecordName {
		name = v.topic + "-" + name
	}
	return v.versionUnder(schemas.Qualify(s.Context, name), f, ref)
}

func (v *Validator) versionUnder(subject string, f *field, ref schemas.Ref) (_ *schemas.Version, reason string) {
	if version := v.image.VersionOf(subject, ref); version != nil {
		return version, ""
	}
	v.stale = true
	if v.image.Resolve(subject, ref) == nil {
		return nil, notRegistered(f, ref)
	}
	return nil, fmt.Sprintf("schema %v of the %s is registered, but not under the subject %s", ref, f.name, subject)
}

func notRegistered(f *field, ref schemas.Ref) string {
	return fmt.Sprintf("schema %v of the %s is not registered", ref, f.name)
}

func unparsable(f *field, ref schemas.Ref, err error) string {
	return fmt.Sprintf("schema %v of the %s cannot be parsed: %.*s", ref, f.name, maxReason, err)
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
	source, size := core.SchemaSource{Type: s.Type, Text: s.Text}, len(s.Text)
	for _, i := range imports {
		source.Imports = append(source.Imports, core.SchemaImport{Name: i.Name, Text: i.Text, Fallback: i.Fallback})
		size += len(i.Text)
	}
	memory := v.service.broker.Config.Memory
	// The schemas of one key and one value may exceed the share.
	tooLarge := memory > 0 && len(v.parsed) > 1 && v.parsedBytes+int64(size) > memory/parsedShare
	if v.parsed == nil || len(v.parsed) >= maxParsed || tooLarge {
		v.parsed, v.parsedBytes = map[*schemas.Schema]parsed{}, 0
	}
	var p parsed
	v.budget.Parse(size, func() { p.schema, p.err = decoder(source) })
	p.metered, _ = p.schema.(meteredSchema)
	v.parsed[s] = p
	v.parsedBytes += int64(size)
	return p
}

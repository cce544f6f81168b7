package trial

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/schemas"
	"millrace/partition/batch"
)

// literalSchema replaces the real decoders, which are not simulated code. Its only valid payload is the text of its
// imports followed by its own, so validation shows whether references were resolved completely and in order.
type literalSchema string

func (literalSchema) RecordName([]byte) string { return "record" }

func (s literalSchema) Validate(payload []byte) error {
	return differs("the payload", string(payload), string(s))
}

func configureDecoder(_ *procedure, _ *broker, c *node.Config) {
	c.SchemaDecoder = func(s node.SchemaSource) (node.ParsedSchema, error) {
		var text strings.Builder
		for _, imported := range s.Imports {
			text.WriteString(imported.Text)
		}
		return literalSchema(text.String() + s.Text), nil
	}
}

// validateSchemas checks that a topic accepts exactly the records of its subject's schemas, as soon as any broker has
// registered them (O5).
func validateSchemas(r *round) {
	subject, strategy, check := r.name+"-value", "TopicNameStrategy", "full"
	if r.d.Chance(0.3) {
		subject, strategy = r.name+"-record", "TopicRecordNameStrategy"
	}
	if r.d.Chance(0.3) {
		check = "id"
	}
	r.createTopic(r.name, 1, "millrace.value.schema.check", check, "confluent.value.subject.name.strategy", strategy)
	inner := registerSchema(r, r.name+"-inner", "a")
	outer := registerSchema(r, r.name+"-outer", "b", inner)
	first := registerSchema(r, subject, "c", outer)
	written := r.write("with a new schema", framed(r, first, "abc"), framed(r, first, "abc"))
	r.writeRefused("without a schema id", wire.ErrInvalidRecord, framed(r, first, "abc"), r.records(1)[0])
	r.writeRefused("with another subject's schema", wire.ErrInvalidRecord, framed(r, inner, "a"))
	if check == "full" {
		r.writeRefused("with a payload that does not decode", wire.ErrInvalidRecord, framed(r, first, "c"))
	}
	changeRegistry(r, "delete a referenced schema", func(m *schemas.Image) ([]schemas.Record, error) {
		_, _, err := m.DeleteVersion(outer.Subject, 1, false)
		if refusal, ok := errors.AsType[*schemas.Error](err); !ok || refusal.Code != schemas.ReferenceExists {
			return nil, violation("got %v, want a refusal because of the reference", err)
		}
		return nil, nil
	})
	changeRegistry(r, "set the compatibility level", func(m *schemas.Image) ([]schemas.Record, error) {
		return m.SetConfig(subject, schemas.Config{Level: schemas.FullTransitive})
	})
	second := registerSchema(r, subject, "d", inner)
	written = append(written, r.write("with a second version", framed(r, second, "ad"))...)
	changeRegistry(r, "soft-delete the first version", func(m *schemas.Image) ([]schemas.Record, error) {
		if len(m.Versions(subject, false)) == 1 { // an earlier attempt has succeeded
			return nil, nil
		}
		_, records, err := m.DeleteVersion(subject, 1, false)
		return records, err
	})
	r.checkNowAndLater(func() {
		written = append(written, r.write("with a soft-deleted version", framed(r, first, "abc"))...)
		r.read(r.name, func(x *contents) error { return mustEqual("the number of records", len(x.all), len(written)) })
	})
}

// framed returns a record that names its schema by a prefix of its value, or by a header.
func framed(r *round, v *schemas.Version, payload string) batch.Record {
	record := r.records(1)[0]
	if r.d.Chance(0.3) {
		record.Headers = []batch.RecordHeader{{Key: []byte("__value_schema_id"), Value: slices.Concat([]byte{1}, v.GUID[:])}}
		record.Value = []byte(payload)
	} else {
		record.Value = append(binary.BigEndian.AppendUint32([]byte{0}, uint32(v.ID)), payload...)
	}
	return record
}

// changeRegistry is a step although it changes state: the registry's writes are conditional, so a late one fails.
func changeRegistry(r *round, what string, decide func(*schemas.Image) ([]schemas.Record, error)) {
	r.step(what, func() error {
		return r.brokerAt(r.c.Any()).call("harness: registry", func(b *node.Broker) error {
			_, err := b.Schemas().Change(registryTimeout, decide)
			return err
		})
	})
}

func registerSchema(r *round, subject, text string, imports ...*schemas.Version) *schemas.Version {
	var references []schemas.Reference
	for _, v := range imports {
		references = append(references, schemas.Reference{Name: v.Subject, Subject: v.Subject, Version: schemas.Latest})
	}
	registered := &schemas.Version{Schema: new(schemas.Schema)}
	changeRegistry(r, "register "+subject, func(m *schemas.Image) ([]schemas.Record, error) {
		pinned, err := m.Pin(schemas.DefaultContext, references, false)
		if err != nil {
			return nil, violation("resolve the references: %v", err)
		}
		v, records, err := m.Register(subject, schemas.Candidate{
			Type: schemas.Avro, Text: text, References: pinned,
		})
		if err == nil {
			registered = v
		}
		return records, err
	})
	return registered
}

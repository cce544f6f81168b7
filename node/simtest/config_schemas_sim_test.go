package simtest_test

import (
	"encoding/binary"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/schemas"
	"millrace/partition/batch"
)

// orderSchema is every schema of a configWorld: a record named Order that accepts any payload.
type orderSchema struct{}

func parseOrderSchema(node.SchemaSource) (node.ParsedSchema, error) { return orderSchema{}, nil }
func (orderSchema) RecordName([]byte) string                        { return "Order" }
func (orderSchema) Validate([]byte) error                           { return nil }

// rejectsUnframed is the case of a config that turns schema validation on.
func rejectsUnframed(value string) func(*configWorld) {
	return refusesBatch(value, batch.None, 0, wire.ErrInvalidRecord)
}

// obeysStrategy is the case of the subject name strategy of keys or values. The schema is registered for the topic's name only.
func obeysStrategy(part string) func(*configWorld) {
	return func(x *configWorld) {
		var v *schemas.Version
		_, err := x.started[0].Schemas().Change(time.Minute, func(m *schemas.Image) (records []schemas.Record, err error) {
			v, records, err = m.Register("t-"+part, schemas.Candidate{Type: schemas.Avro, Text: `"null"`})
			return records, err
		})
		x.must(err)
		x.configureTopic("confluent."+part+".schema.validation", "true")
		r := x.record("", 0)
		r.Key = binary.BigEndian.AppendUint32([]byte{0}, uint32(v.ID))
		r.Value = r.Key
		x.produce(r)
		x.set("RecordNameStrategy")
		_, err = x.tryProduce(0, plainBatch, r)
		x.wantCode("produce", err, wire.ErrInvalidRecord)
	}
}

package trial

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node"
	"millrace/node/schemas"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
)

const (
	eventsTopic     = "table-events"
	eventPartitions = 2
)

// eventSchema replaces the real decoders, which are not simulated code. A payload is the schema's text and a number.
// The second version widens a column, renames one and adds a list. The third changes the type of a column. A value
// of plainEventSchema has no schema id: it begins with that as text, which only expectedRow reads.
type eventSchema string

const (
	firstEventSchema  eventSchema = "event-v1:"
	secondEventSchema eventSchema = "event-v2:"
	thirdEventSchema  eventSchema = "event-v3:"
	plainEventSchema  eventSchema = "event-json:"
	eventKeySchema    eventSchema = "event-key:"
)

// eventSchemas are in the order of their registration.
var eventSchemas = []eventSchema{firstEventSchema, secondEventSchema, eventKeySchema, thirdEventSchema, plainEventSchema}

// inexact reports whether the columns of an event cannot give it back.
func inexact(n int64) bool { return n%7 == 0 }

func configureEventDecoder(c *node.Config) {
	configureDecoder(nil, nil, c)
	others := c.SchemaDecoder
	c.SchemaDecoder = func(source node.SchemaSource) (node.ParsedSchema, error) {
		if s := eventSchema(source.Text); slices.Contains(eventSchemas, s) {
			return s, nil
		}
		return others(source)
	}
}

func (s eventSchema) number(payload []byte) (int64, error) {
	_, digits, _ := strings.Cut(string(payload), string(s))
	return strconv.ParseInt(digits, 10, 32)
}

func (eventSchema) RecordName([]byte) string { return "event" }

func (s eventSchema) Validate(payload []byte) error {
	_, err := s.number(payload)
	return err
}

func (eventSchema) RowMessage(payload []byte, _ bool) (string, []byte, error) {
	return "", payload, nil
}

func (s eventSchema) RowDecoder(string) (tabledata.Decoder, error) {
	text, long := tabledata.SourceType{Kind: iceberg.String}, tabledata.SourceType{Kind: iceberg.Long}
	fields := []tabledata.SourceField{{Name: "n", Type: tabledata.SourceType{Kind: iceberg.Int}}, {Name: "name", Type: text}}
	if s != firstEventSchema {
		fields = []tabledata.SourceField{
			{Name: "n", Type: long}, {Name: "label", Aliases: []string{"name"}, Type: text}, {Name: "list", Type: tabledata.ListOf(long)},
		}
	}
	switch s {
	case thirdEventSchema:
		fields[0].Type = text
	case eventKeySchema:
		fields = fields[:1]
	}
	decode := func(payload []byte, arena *tabledata.Arena) (tabledata.Value, error) {
		n, err := s.number(payload)
		arena.Inexact = inexact(n)
		list := tabledata.Value{Valid: true, Items: []tabledata.Value{tabledata.IntValue(n), {}}}
		values := []tabledata.Value{tabledata.IntValue(n), tabledata.BytesValue(payload), list}
		if s == thirdEventSchema {
			values[0] = tabledata.BytesValue(fmt.Append(nil, n))
		}
		return tabledata.Value{Valid: true, Items: values[:len(fields)]}, err
	}
	return tabledata.Decoder{Type: tabledata.SourceType{Kind: iceberg.Struct, Name: string(s), Fields: fields}, Decode: decode}, nil
}

// event is a key or a value that decodes.
type event struct {
	schema  eventSchema
	id, n   int64
	payload []byte
}

func parseEvent(data []byte) (e event, ok bool) {
	e.payload = data
	if len(data) > 5 && data[0] == 0 {
		e.id, e.payload = int64(binary.BigEndian.Uint32(data[1:])), data[5:]
	} else if _, err := fmt.Sscan(string(data), &e.id); err != nil {
		return e, false
	}
	for _, s := range eventSchemas {
		if n, err := s.number(e.payload); err == nil {
			e.schema, e.n = s, n
			return e, true
		}
	}
	return e, false
}

// columns returns the event's part of tableRow.typed.
func (e event) columns() string {
	switch e.schema {
	case eventKeySchema:
		return fmt.Sprintf("%s=[%d] %s=%d", tabledata.DecodedKeyColumn, e.n, tabledata.KeySchemaIDColumn, e.id)
	case firstEventSchema:
		return fmt.Sprintf("label=%q n=%d", e.payload, e.n)
	case thirdEventSchema:
		return fmt.Sprintf(`label=%q list=[%d null] n="%d"`, e.payload, e.n, e.n)
	}
	return fmt.Sprintf("label=%q list=[%d null] n=%d", e.payload, e.n, e.n)
}

// eventWriter produces to eventsTopic. It ignores errors, because the table is compared with whatever the log has.
type eventWriter struct {
	site *site
	d    *sim.Draws
	// planned are the schemas that are still to be registered. key is nil until that of keys is.
	planned    []eventSchema
	registered []*schemas.Version
	key        *schemas.Version
}

func (e *eventWriter) run(plan *TablesPlan) {
	c := e.site.client("writer")
	defer c.Close()
	for n := range plan.Writes {
		if len(e.planned) > 0 && n >= len(e.registered)*plan.Writes/6 {
			e.register(e.planned[0])
		}
		if e.d.Chance(0.3) {
			e.transact(c, 2*plan.Interval)
		} else {
			e.produce(c, 1)
		}
		e.site.t.host.Clock.Sleep(plan.Interval)
	}
}

func (e *eventWriter) register(s eventSchema) {
	subject, content := eventsTopic+"-value", schemas.Content{Type: schemas.Avro, Text: string(s)}
	switch s {
	case eventKeySchema:
		subject = eventsTopic + "-key"
	case plainEventSchema:
		content.Type = "JSON"
	}
	var v *schemas.Version
	err := sim.Pick(e.d, e.site.brokers()...).call("harness: registry", func(b *node.Broker) error {
		_, err := b.Schemas().Change(registryTimeout, func(m *schemas.Image) (records []schemas.Record, err error) {
			v, records, err = m.Register(subject, schemas.Candidate{Content: content})
			return records, err
		})
		return err
	})
	if err != nil {
		return
	}
	e.planned = e.planned[1:]
	if s == eventKeySchema {
		e.key = v
	} else {
		e.registered = append(e.registered, v)
	}
}

func (e *eventWriter) encode(v *schemas.Version) []byte {
	prefix := binary.BigEndian.AppendUint32([]byte{0}, uint32(v.ID))
	if eventSchema(v.Text) == plainEventSchema {
		prefix = fmt.Append(nil, v.ID, " ")
	}
	return fmt.Append(prefix, v.Text, e.d.Between(-1e9, 1e9))
}

// batch returns records with any schema, among them tombstones, undecodable values and timestamps of earlier days.
func (e *eventWriter) batch(partition int32) *client.Batch {
	b, d := &client.Batch{Topic: eventsTopic, Partition: partition}, e.d
	for range d.Between(1, 3) {
		r := client.Record{Key: sim.Pick(d, nil, []byte{}, fmt.Append(nil, d.Uint64())), Timestamp: e.site.t.host.Clock.Wall().UnixMilli()}
		if d.Chance(0.1) {
			r.Timestamp -= d.Below((48 * time.Hour).Milliseconds())
		}
		if e.key != nil && d.Chance(0.5) {
			r.Key = e.encode(e.key)
		}
		r.Headers = slices.Repeat([]batch.RecordHeader{{Key: []byte("h"), Value: r.Key}}, int(d.Below(3)))
		if len(e.registered) > 0 && d.Chance(0.9) {
			r.Value = e.encode(sim.Pick(d, e.registered...))
			if d.Chance(0.1) {
				r.Value = append(r.Value, '?')
			}
		}
		b.Records = append(b.Records, r)
	}
	return b
}

func (e *eventWriter) produce(c *client.Client, batches int) {
	p := client.NewProducer(c, client.ProducerOptions{Idempotent: true, Acks: -1, Delivery: 5 * time.Second, Done: func(*client.Batch) {}})
	for i := range int32(batches * eventPartitions) {
		p.Send(e.batch(i % eventPartitions))
	}
	for p.Pump() {
	}
}

// transact commits or aborts a transaction, which stays open for up to maxOpen.
func (e *eventWriter) transact(c *client.Client, maxOpen time.Duration) {
	const timeout = 5 * time.Second
	x := client.NewTransactor(c, client.TransactorOptions{
		ID: eventsTopic, Library: sim.Pick(e.d, client.JavaSecond, client.JavaFirst), Timeout: timeout, Patience: timeout,
		Producer: client.ProducerOptions{Delivery: timeout, Done: func(*client.Batch) {}},
	})
	defer x.Abandon()
	if x.Init() != nil {
		return
	}
	x.Begin()
	if x.Send(e.batch(0)) == nil && x.Send(e.batch(1)) == nil && x.Flush() == nil {
		e.site.t.host.Clock.Sleep(time.Duration(e.d.Below(int64(maxOpen))))
		_ = x.End(e.d.Chance(0.5)) // after an error the coordinator aborts the transaction at its timeout
	}
}

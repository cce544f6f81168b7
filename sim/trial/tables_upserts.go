package trial

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/backend/parquetfile"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/icebergtest"
	"millrace/internal/table/tabledata"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/schemas"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	upsertsTopic     = "table-upserts"
	upsertPartitions = 2

	reachedUpsertRows = "(iceberg) upserts compared with the log"
)

// changeSchema is a change event like Debezium's. A payload is its text, an operation and a number, such as "change:u7".
// tables_placeholders.go has the operations that concern the column body.
type changeSchema struct {
	eventSchema
	// narrow leaves that column out.
	narrow bool
}

const changeText = "change:"

func configureChangeDecoder(c *node.Config) {
	others := c.SchemaDecoder
	c.SchemaDecoder = func(source node.SchemaSource) (node.ParsedSchema, error) {
		if source.Text == changeText || source.Text == narrowChangeText {
			return changeSchema{narrow: source.Text == narrowChangeText}, nil
		}
		return others(source)
	}
}

func parseChange(payload []byte) (op string, n int64, err error) {
	rest, found := strings.CutPrefix(string(payload), changeText)
	if !found || rest == "" {
		return "", 0, errors.New("it is not a change event")
	}
	digits, _, _ := strings.Cut(rest[1:], "/")
	n, err = strconv.ParseInt(digits, 10, 64)
	return rest[:1], n, err
}

func (s changeSchema) RowDecoder(string) (tabledata.Decoder, error) {
	text := tabledata.SourceType{Kind: iceberg.String}
	columns := []tabledata.SourceField{{Name: "n", Type: tabledata.SourceType{Kind: iceberg.Long}}, {Name: "body", Type: text}}
	if s.narrow {
		columns = columns[:1]
	}
	row, source := tabledata.SourceType{Kind: iceberg.Struct, Name: "row", Fields: columns}, tabledata.SourceType{Kind: iceberg.Struct}
	source.Fields = []tabledata.SourceField{{Name: "snapshot", Type: text}, {Name: "ts_us", Type: columns[0].Type}}
	fields := []tabledata.SourceField{{Name: "before", Type: row}, {Name: "after", Type: row}, {Name: "source", Type: source}, {Name: "op", Type: text}}
	decode := func(payload []byte, _ *tabledata.Arena) (tabledata.Value, error) {
		op, n, err := parseChange(payload)
		before, after := tabledata.Value{Valid: true, Items: []tabledata.Value{tabledata.IntValue(n), sentBody(op, n)}}, tabledata.Value{}
		before.Items = before.Items[:len(columns)]
		if op != "d" {
			before, after = after, before
		}
		code, origin := s.source(op)
		event := []tabledata.Value{before, after, origin, tabledata.BytesValue([]byte(code))}
		return tabledata.Value{Valid: true, Items: event}, err
	}
	return tabledata.Decoder{Type: tabledata.SourceType{Kind: iceberg.Struct, Name: "Envelope", Fields: fields}, Decode: decode}, nil
}

// createUpserts adds the upsert table.
func (w *icebergTables) createUpserts(c *client.Client) bool {
	p := TopicPlan{Name: upsertsTopic, Partitions: upsertPartitions, Replicas: w.t.topics[0].plan.Replicas, Configs: []string{"table.mode", "upsert"}}
	if w.plan.CompactUpserts {
		p.Configs = append(p.Configs, "cleanup.policy", "compact", "delete.retention.ms", "0", "min.cleanable.dirty.ratio", "0", "segment.ms", "200")
	}
	if w.plan.Placeholders {
		p.Configs, w.bodies = append(p.Configs, "table.envelope", "debezium"), &sourceBodies{known: map[bodyKey]int64{}}
	}
	topic, err := w.t.createTopic(c, p)
	if err != nil {
		w.t.violate(checks.D18, "create topic %s: %w", upsertsTopic, err)
		return false
	}
	w.upserts = &icebergTable{id: iceberg.Identifier{Namespace: "millrace", Name: upsertsTopic}, topic: topic, topicIDs: []wire.UUID{topic.id}}
	w.tables = append(w.tables, w.upserts)
	return true
}

// writeUpserts ignores errors, because the table is compared with whatever the log has.
func (w *icebergTables) writeUpserts() {
	c, d := w.site.client("upserter"), w.t.world.Draws("tables/upserts")
	defer c.Close()
	var v *schemas.Version
	warns := w.plan.Warnings
	for i := range w.plan.Writes {
		w.t.host.Clock.Sleep(w.plan.Interval)
		if v == nil {
			v = w.registerChanges(d, changeText)
			continue
		}
		var first [upsertPartitions][]client.Record
		if warns && i >= w.plan.Writes/2 {
			if narrow := w.registerChanges(d, narrowChangeText); narrow != nil {
				first[d.Below(upsertPartitions)], warns = w.warningRecords(v.ID, narrow.ID), false
			}
		}
		p := client.NewProducer(c, client.ProducerOptions{Idempotent: true, Acks: -1, Delivery: 5 * time.Second, Done: w.bodies.done})
		for partition := range int32(upsertPartitions) {
			b := &client.Batch{Topic: upsertsTopic, Partition: partition, Records: first[partition]}
			for range d.Between(1, 6) {
				b.Records = append(b.Records, w.drawChange(d, partition, v.ID))
			}
			p.Send(b)
		}
		for p.Pump() {
		}
	}
}

func (w *icebergTables) registerChanges(d *sim.Draws, text string) (v *schemas.Version) {
	err := sim.Pick(d, w.site.brokers()...).call("harness: registry", func(b *node.Broker) error {
		_, err := b.Schemas().Change(registryTimeout, func(m *schemas.Image) (records []schemas.Record, err error) {
			content := schemas.Content{Type: schemas.Avro, Text: text}
			v, records, err = m.Register(upsertsTopic+"-value", schemas.Candidate{Content: content})
			return records, err
		})
		return err
	})
	if err != nil {
		return nil
	}
	return v
}

// drawChange returns an update, a delete event, a tombstone or an undecodable value. Both partitions use the same keys.
func (w *icebergTables) drawChange(d *sim.Draws, partition, schemaID int32) client.Record {
	r := client.Record{Key: fmt.Append(nil, "k", d.Below(w.plan.UpsertKeys)), Timestamp: w.t.host.Clock.Wall().UnixMilli()}
	if !w.plan.CompactUpserts && d.Chance(0.05) {
		r.Key = nil
	}
	var change string
	if op := sim.Pick(d, "u", "u", "u", "u", "u", "u", "d", "u?", "", ""); op != "" {
		change = fmt.Sprint(op, d.Below(1e9))
	}
	if w.bodies != nil && r.Key != nil {
		change = w.bodies.vary(d, bodyKey{partition, string(r.Key)}, change)
	}
	if change != "" {
		r.Value = changeValue(schemaID, change)
	}
	return r
}

func changeValue(schemaID int32, change string) []byte {
	return fmt.Append(binary.BigEndian.AppendUint32([]byte{0}, uint32(schemaID)), changeText, change)
}

// upsertedRow returns the row of a record, or nil if it deletes its key. It uses none of the broker's code.
func upsertedRow(partition int64, r client.Fetched) *tableRow {
	row := expectedRow(client.TopicPartition{Topic: upsertsTopic, Partition: int32(partition)}, r)
	op, n, err := parseChange(r.Value[min(len(r.Value), 5):])
	if r.Key != nil && (r.Value == nil || op == "d") {
		return nil
	}
	row.hasError = err != nil || r.Key == nil
	if err == nil && op != "d" {
		row.value, row.typed = nullableBytes{}, trueBody(op, n, r.Value)+fmt.Sprint("n=", n)
		row.origin = fmt.Sprintf(`%d "row" 0`, binary.BigEndian.Uint32(r.Value[1:]))
	}
	return &row
}

// checkUpserts checks that a snapshot has the latest row of each key below its offset, and no other (I8). A compacted log
// shows that only for a snapshot which has all of it.
func (x *expectedRows) checkUpserts(s *tableSnapshot) error {
	end := min(s.position.next(x.partition), x.log.stable)
	if x.t.exempt(checks.ExemptEarlierUpsertSnapshot, x.compacted && end < x.log.stable) {
		return nil
	}
	var want []*tableRow
	for _, r := range within(x.log.committed, x.log.start, end) {
		want = slices.DeleteFunc(want, func(old *tableRow) bool { return r.Key != nil && old.key == nullableBytes{true, string(r.Key)} })
		if row := upsertedRow(x.partition, r); row != nil {
			want = append(want, row)
		}
	}
	got := s.between(x.partition, x.log.start, end)
	for i := range max(len(got), len(want)) {
		switch {
		case i == len(want) || (i < len(got) && got[i].offset < want[i].offset):
			return checks.I8.Errorf("offset %d has the row %v, which is not the latest of its key", got[i].offset, got[i])
		case i == len(got) || got[i].offset > want[i].offset:
			return checks.I8.Errorf("offset %d has no row, but is the latest of its key", want[i].offset)
		case x.hasPlaceholder(want[i].offset):
			if err := x.checkCarried(*got[i], *want[i]); err != nil {
				return err
			}
		case *got[i] != *want[i]:
			return fmt.Errorf("offset %d has the row %v, want %v", got[i].offset, got[i], want[i])
		}
	}
	return nil
}

// checkKeys is the part of I8 that needs no log.
func (s *tableSnapshot) checkKeys() error {
	offsets := map[string]int64{}
	for _, row := range s.rows {
		key := fmt.Sprint(row.partition, " ", row.key.bytes)
		if earlier, repeated := offsets[key]; repeated && row.key.valid {
			return checks.I8.Errorf("partition %d has rows at %d and %d, of which one is not the latest of its key",
				row.partition, earlier, row.offset)
		}
		offsets[key] = row.offset
	}
	return nil
}

func (s *tableStorage) reader() icebergtest.Reader {
	return icebergtest.Reader{Bucket: directBucket{store: s.store}, URL: s.w.plan.url(), Files: parquetfile.Files{}}
}

// liveRows returns the rows of a snapshot whose manifests are cached, without those that its delete files remove.
func (s *tableStorage) liveRows(m *iceberg.Metadata, snapshot iceberg.Snapshot) (live []*tableRow, _ error) {
	var files []iceberg.ManifestEntry
	for _, manifest := range s.lists[snapshot.ManifestList] {
		files = append(files, s.manifests[manifest.Path]...)
	}
	deleted, err := s.reader().Deleted(files)
	if err != nil {
		return nil, checks.I3.Errorf("a live file is unreadable: %w", err)
	}
	for _, manifest := range s.lists[snapshot.ManifestList] {
		if manifest.Content != iceberg.Data {
			continue
		}
		for _, e := range s.manifests[manifest.Path] {
			rows, err := s.readRows(m, manifest, e.File)
			if err != nil {
				return nil, err
			}
			for position, row := range rows {
				if !deleted[icebergtest.RowID{Path: e.File.Path, Position: int64(position)}] {
					live = append(live, row)
				}
			}
		}
	}
	return live, nil
}

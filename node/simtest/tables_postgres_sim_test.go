package simtest_test

import (
	"fmt"
	"strings"

	"millrace/partition/batch"
)

// postgresTable writes the events of Debezium's connector for PostgreSQL.
type postgresTable struct {
	*sourceTable
	bodySchema       string
	transaction, lsn int
}

func (x *configWorld) newPostgresTable(partitions int32) *postgresTable {
	return &postgresTable{sourceTable: x.newSourceTable(partitions), bodySchema: `"type":"string"`, transaction: 1}
}

// change takes the bodies as JSON, or "" if the event has no such row.
func (p *postgresTable) change(op string, id int, before, after string) batch.Record {
	const source = `{"type":"struct","field":"source","fields":[{"type":"string","field":"connector"},` +
		`{"type":"int64","field":"ts_us"},{"type":"int64","field":"txId"},{"type":"int64","field":"lsn"}]}`
	fields := `"type":"struct","fields":[{"type":"int64","field":"id"},{` + p.bodySchema + `,"field":"body"}]`
	schema := `{"type":"struct","fields":[{` + fields + `,"field":"before"},{` + fields + `,"field":"after"},` + source + `,{"type":"string","field":"op"}]}`
	row := func(body string) string {
		if body == "" {
			return "null"
		}
		return fmt.Sprintf(`{"id":%d,"body":%s}`, id, body)
	}
	p.lsn++
	r := p.event(op, id, "")
	r.Headers = []batch.RecordHeader{{Key: []byte("__debezium.context.connectorName")}}
	r.Value = fmt.Appendf(nil, `{"schema":%s,"payload":{"before":%s,"after":%s,"op":%q,"source":{"connector":"postgresql","lsn":%d,"ts_us":%d,"txId":%[6]d}}}`,
		schema, row(before), row(after), op, p.lsn, p.transaction)
	return r
}

func (p *postgresTable) insert(id int, body string) batch.Record { return p.change("c", id, "", body) }
func (p *postgresTable) update(id int, body string) batch.Record { return p.change("u", id, "", body) }
func (p *postgresTable) delete(id int, body string) batch.Record { return p.change("d", id, body, "") }

// newKey returns the insert of an update of the key.
func (p *postgresTable) newKey(id int, body string) batch.Record {
	r := p.insert(id, body)
	r.Headers = append(r.Headers, batch.RecordHeader{Key: []byte("__debezium.oldkey")})
	return r
}

// pausesForSharedKey has the events of UPDATE t SET id = id + 1 on two equal rows. The table commits after some of them.
func pausesForSharedKey(committed int) func(*configWorld) {
	return func(x *configWorld) {
		p := x.newPostgresTable(2)
		events := []batch.Record{p.insert(1, `"a"`), p.insert(2, `"a"`)}
		p.transaction++
		events = append(events, p.delete(1, `"a"`), p.newKey(2, `"a"`), p.delete(2, `"a"`), p.newKey(3, `"a"`))
		for i, rows := range []int64{1, 2, 1, 1}[:committed] {
			p.produce(events[i])
			p.awaitRows(rows)
		}
		p.blackout()
		p.produce(events[committed:]...)
		p.awaitStale("offset 4 of partition 0 is for a key that two rows had")
		p.compactAway(3)
		err := p.rebuildTable(false)
		p.want(err != nil && strings.Contains(err.Error(), "delete-records"), "rebuild: got %v, want a refusal with the remedy", err)
		p.awaitStale("skipped.operations=none")
		p.configureTopic("cleanup.policy", "compact,delete")
		p.startAgain(2)
		p.produce(p.change("r", 2, "", `"a"`))
		p.awaitBodies("2=a")
	}
}

// acceptsRepeatedEvents has a connector start again from each event of a transaction, in a table that really has the key 0.
func acceptsRepeatedEvents(x *configWorld) {
	p := x.newPostgresTable(1)
	events := []batch.Record{p.insert(0, `"a"`), p.delete(0, `"a"`), p.insert(0, `"b"`), p.insert(1, `"c"`), p.delete(1, `"c"`)}
	p.produce(events[0])
	p.awaitBodies("0=a")
	for i := range events {
		p.produce(events[i:]...)
		p.awaitBodies("0=b")
	}
	p.must(p.rebuildTable(false))
	p.awaitBodies("0=b")
}

func pausesForMissingKey(otherID int) func(*configWorld) {
	return func(x *configWorld) {
		p := x.newPostgresTable(1)
		p.bodySchema += `,"default":"none"`
		// With the default replica identity, the delete of a row that the table lacks shows nothing.
		p.produce(p.delete(0, `"none"`), p.insert(1, `"a"`), p.insert(otherID, `"b"`))
		p.awaitRows(2)
		p.transaction++
		p.produce(p.delete(0, `"a"`))
		p.awaitStale("offset 3 of partition 0 lacks the key")
		p.startAgain(1)
		// With REPLICA IDENTITY FULL, the real key 0 is deleted before the snapshot arrives.
		p.produce(p.delete(0, `"b"`), p.change("r", 3, "", `"c"`))
		p.awaitBodies("3=c")
		p.produce(p.delete(0, `"c"`))
		p.awaitStale("offset 6 of partition 0 lacks the key")
	}
}

// acceptsEventsBehindSnapshot has a blocking snapshot overtake the events that have made its rows.
func acceptsEventsBehindSnapshot(committed bool) func(*configWorld) {
	return func(x *configWorld) {
		p := x.newPostgresTable(1)
		p.bodySchema += `,"default":"none"`
		p.produce(p.insert(0, `"a"`))
		p.awaitBodies("0=a")
		older := []batch.Record{p.delete(0, `"a"`), p.insert(0, `"b"`), p.insert(5, `"x"`), p.delete(5, `"x"`), p.insert(5, `"y"`)}
		p.transaction++
		p.lsn = 0 // a snapshot has the position of its signal
		snapshot := []batch.Record{p.change("r", 0, "", `"b"`), p.change("r", 5, "", `"y"`)}
		if committed {
			p.produce(snapshot...)
			p.awaitRows(2)
			p.blackout()
			snapshot = nil
		}
		p.produce(append(snapshot, older...)...)
		p.awaitBodies("0=b", "5=y")
		p.transaction++
		p.produce(p.newKey(5, `"b"`), p.delete(5, `"y"`))
		p.awaitStale("offset 9 of partition 0 is for a key that two rows had")
	}
}

func acceptsRenamedLabel(x *configWorld) {
	p := x.newPostgresTable(1)
	p.bodySchema += `,"name":"io.debezium.data.Enum"`
	p.produce(p.insert(0, `"a"`), p.insert(1, `"b"`), p.delete(0, `"renamed"`))
	p.awaitBodies("1=b")
}

func keepsPlaceholderText(x *configWorld) {
	p := x.newPostgresTable(1)
	p.bodySchema += `,"optional":true`
	text, large := `"`+unchanged+`"`, `"`+strings.Repeat("x", 3000)+`"`
	p.produce(p.insert(1, text), p.insert(2, `"short"`), p.insert(3, "null"), p.insert(4, large), p.insert(5, large), p.insert(6, large[:50]+`"`))
	p.awaitRows(6)
	// A migration may have made the values of 2, 3 and 6 large.
	p.produce(p.update(1, text), p.update(2, text), p.update(3, text), p.change("u", 4, large, text), p.update(5, text), p.update(6, text))
	p.produce(p.newKey(7, text), p.update(7, text), p.update(8, text))
	p.awaitBodies("1="+unchanged, "2 marked", "3 marked", "4="+unchanged, "5="+large[1:31], "6 marked", "7 marked", "8 marked")
}

func marksDoubtfulNulls(x *configWorld) {
	p := x.newPostgresTable(1)
	p.bodySchema = `"type":"array","items":{"type":"double"},"optional":true`
	large := "[" + strings.Repeat("0.5,", 300) + "1]"
	p.produce(p.insert(1, large), p.insert(2, "[1]"), p.insert(3, "null"), p.insert(4, large))
	p.awaitRows(4)
	p.produce(p.update(1, "null"), p.update(1, "null"), p.update(2, "null"), p.update(3, "null"), p.newKey(5, "null"), p.update(6, "null"))
	p.produce(p.change("u", 4, large, "null"))
	p.awaitRows(6)
	p.produce(p.newKey(7, "null"))
	want := []string{"1 marked", "2", "3", "4", "5 marked", "6 marked", "7"}
	p.awaitBodies(want...)
	p.must(p.rebuildTable(false))
	p.awaitBodies(want...)
}

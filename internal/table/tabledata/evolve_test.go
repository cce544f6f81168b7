package tabledata_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"millrace/internal/format/schema"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

type write struct {
	id         int32
	value, row string
}

var (
	card          = record("Card", `amount "int"`)
	bank          = record("Bank", `amount "int"`, `iban "string"`)
	priceVersions = []string{record("R", `price "int"`), record("R", `net_price "int","aliases":["price"]`),
		record("R", `net_price "int"`, `price "int"`), record("R", `price "int","doc":"gross"`)}
)

var evolutionCases = []struct {
	name     string
	format   schema.Type
	versions []string
	writes   []write
	columns  string
}{
	{"add and remove", schema.Avro, []string{record("R", "p "+record("P", `a "int"`, `b "int"`)), record("R", "p "+record("P", `c "int"`, `a "int"`))},
		[]write{{1, `{"p":{"a":1,"b":2}}`, "p={a=1 b=2}"}, {2, `{"p":{"c":3,"a":4}}`, "p={a=4 c=3}"}}, "p<a:int b:int c:int>"},
	{"promote", schema.Avro, []string{record("R", `i "int"`, `f "float"`, "d "+decimal(4, 1)), record("R", `i "long"`, `f "double"`, "d "+decimal(30, 1))},
		[]write{{1, `{"i":1,"f":0.5,"d":-0.1}`, "i=1 f=0.5 d=0xff"}, {2, `{"i":5000000000,"f":0.1,"d":1}`, "i=5000000000 f=0.1 d=0x0a"}},
		"i:long f:double d:decimal(30,1)"},
	{"conflict", schema.Avro, []string{record("R", `a "int"`), record("R", `b "int"`, `a "string"`)},
		[]write{{1, `{"a":1}`, "a=1"}, {2, `{"a":"x","b":1}`, "b=1 a_2=x"}, {1, `{"a":2}`, "a=2"}}, "a:int b:int a_2:string"},
	{"other scale", schema.Avro, []string{decimal(4, 1), decimal(4, 2)},
		[]write{{1, `1`, "value=0x0a"}, {2, `1`, "value_2=0x64"}}, "value:decimal(4,1) value_2:decimal(4,2)"},
	{"long to double to long", schema.Avro, []string{record("R", `x "long"`), record("R", `x "double"`), record("R", `x "long"`, `y "int"`)},
		[]write{{1, `{"x":1}`, "x=1"}, {2, `{"x":1.5}`, "x_2=1.5"}, {3, `{"x":2,"y":3}`, "x=2 y=3"}}, "x:long x_2:double y:int"},
	{"another unit", schema.Avro, []string{`"long"`, logical("int", "time-millis"), `{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}`},
		[]write{{1, `1`, "value=1"}, {2, `1`, "value_2=1000"}, {3, `1`, "value_3=1"}}, "value:long value_2:long value_3:long"},
	{"new branch", schema.Avro, []string{record("R", `p ["null",`+card+`]`), record("R", `p ["null",`+bank+`,`+card+`]`), record("R", "p "+bank)},
		[]write{{1, `{"p":{"amount":1}}`, "p={amount=1}"}, {2, `{"p":{"Card":{"amount":2}}}`, "p={amount=2}"},
			{2, `{"p":{"Bank":{"amount":3,"iban":"x"}}}`, "p_2={Bank={amount=3 iban=x}}"}, {3, `{"p":{"amount":4,"iban":"y"}}`, "p_2={Bank={amount=4 iban=y}}"}},
		"p<amount:int> p_2<Bank<amount:int iban:string>>"},
	{"union first", schema.Avro, []string{record("R", `x "string"`), record("R", `x ["string","long"]`)},
		[]write{{2, `{"x":1}`, "x={long=1}"}, {1, `{"x":"a"}`, "x={string=a}"}}, "x<string:string long:long>"},
	{"top-level union", schema.Avro, []string{card, "[" + card + "," + bank + "]", bank},
		[]write{{1, `{"amount":1}`, "amount=1"}, {2, `{"Card":{"amount":2}}`, "amount=2"}, {2, `{"Bank":{"amount":3,"iban":"x"}}`, "Bank={amount=3 iban=x}"},
			{3, `{"amount":4,"iban":"y"}`, "Bank={amount=4 iban=y}"}}, "amount:int Bank<amount:int iban:string>"},
	{"reused name", schema.Avro, priceVersions,
		[]write{{1, `{"price":1}`, "price=1"}, {2, `{"net_price":2}`, "net_price=2"}, {3, `{"net_price":3,"price":4}`, "net_price=3 price=4"},
			{4, `{"price":5}`, "price=5"}, {1, `{"price":6}`, "net_price=6"}}, "net_price:int price:int"},
	{"reused name, newest first", schema.Avro, priceVersions,
		[]write{{3, `{"net_price":3,"price":4}`, "net_price=3 price=4"}, {4, `{"price":5}`, "price=5"}, {2, `{"net_price":2}`, "net_price=2"},
			{1, `{"price":6}`, "net_price=6"}},
		"net_price:int price:int"},
	{"reused name, versions without records", schema.Avro, priceVersions,
		[]write{{2, `{"net_price":2}`, "net_price=2"}, {4, `{"price":5}`, "price=5"}}, "net_price:int price:int"},
	{"rename in one of two messages", schema.Protobuf,
		[]string{message("int32 id=1;"), `syntax="proto3"; message N {int32 id=1;}`, message("int32 ref=1;"), `syntax="proto3"; message N {int32 ref=1;}`},
		[]write{{1, `{"id":1}`, "id=1"}, {2, `{"id":2}`, "id=2"}, {3, `{"ref":3}`, "id=3"}, {4, `{"ref":4}`, "ref=4"}}, "ref:int"},
	{"names that Java confuses", schema.Avro,
		[]string{record("R", `m {"type":"map","values":`+record("V", `Value "int"`, `key "int"`)+`}`, `l {"type":"array","items":`+record("E", `Element "int"`)+`}`)},
		[]write{{1, `{"m":{},"l":[]}`, "m=[] l=[]"}}, "m<key:string value<Value_2:int key:int>> l<element<Element_2:int>>"},
	{"integer in a double column", schema.JSON, []string{`{"type":"number"}`, `{"type":"integer"}`},
		[]write{{1, `0.5`, "value=0.5"}, {2, `3`, "value=3"}, {2, `9007199254740993`, "error: too large"}}, "value:double"},
	{"alias, then the old name again", schema.Avro,
		[]string{record("R", `a "int"`), record("R", `b "int","aliases":["a"]`), record("R", `a "string"`, `b "int"`)},
		[]write{{1, `{"a":1}`, "a=1"}, {2, `{"b":2}`, "b=2"}, {3, `{"a":"x","b":3}`, "b=3 a=x"}, {1, `{"a":4}`, "b=4"}}, "b:int a:string"},
	{"alias of a reused name", schema.Avro,
		[]string{record("R", `a "string"`), record("R", `b "string","aliases":["a"]`), record("R", `a "int"`),
			record("R", `c "string","aliases":["a"]`)},
		[]write{{1, `{"a":"x"}`, "a=x"}, {2, `{"b":"y"}`, "b=y"}, {3, `{"a":1}`, "a=1"}, {4, `{"c":"z"}`, "c_2=z"}},
		"b:string c:int c_2:string"},
	{"kept alias of a reused name", schema.Avro,
		[]string{record("R", `b "string","aliases":["a"]`), record("R", `a "int"`),
			record("R", `c "int","aliases":["a"]`), record("R", `c "string","aliases":["a"]`)},
		[]write{{1, `{"b":"y"}`, "b=y"}, {2, `{"a":1}`, "a=1"}, {3, `{"c":2}`, "c=2"}, {4, `{"c":"z"}`, "c_2=z"}},
		"b:string c:int c_2:string"},
	{"kept alias beside a field of that name", schema.Avro,
		[]string{record("R", `b "int","aliases":["a"]`, `a "string"`),
			record("R", `c "string","aliases":["a","b"]`, `a "string"`)},
		[]write{{1, `{"b":1,"a":"x"}`, "b=1 a=x"}, {2, `{"c":"y","a":"z"}`, "a=z c_2=y"}},
		"c:int a:string c_2:string"},
	{"swap through a third name", schema.Avro,
		[]string{record("R", `t "int","aliases":["a"]`, `a "int","aliases":["b"]`),
			record("R", `b "int","aliases":["a","t"]`, `a "int","aliases":["b"]`)},
		[]write{{1, `{"t":1,"a":2}`, "t=1 a=2"}, {2, `{"b":3,"a":4}`, "b=3 a=4"}}, "b:int a:int"},
	{"forgotten alias", schema.Avro,
		[]string{record("R", `a "int"`), record("R", `b "int"`), record("R", `b "int","aliases":["a"]`)},
		[]write{{1, `{"a":1}`, "a=1"}, {2, `{"b":2}`, "b=2"}, {3, `{"b":3}`, "b=3"}}, "a:int b:int"},
	{"alias for the field of another record", schema.Avro,
		[]string{record("P", `a "int"`, `b "int"`), record("Q", `b "int","aliases":["a"]`)},
		[]write{{1, `{"a":1,"b":2}`, "a=1 b=2"}, {2, `{"b":3}`, "b=3"}}, "a:int b:int"},
	{"alias first", schema.Avro, []string{record("R", `a "int"`), record("R", `b "int","aliases":["a"]`)},
		[]write{{2, `{"b":2}`, "b=2"}, {1, `{"a":1}`, "b=1"}}, "b:int"},
	{"number", schema.Protobuf, []string{message("int32 a=1;"), message("string a=2; int64 b=1;")},
		[]write{{1, `{"a":1}`, "a=1"}, {2, `{"a":"x","b":2}`, "b=2 a=x"}, {1, `{"a":3}`, "b=3"}}, "b:long a:string"},
	{"swapped names", schema.Protobuf, []string{message("int32 a=1; string b=2;"), message("int32 b=1; string a=2;")},
		[]write{{1, `{"a":1,"b":"x"}`, "a=1 b=x"}, {2, `{"b":2,"a":"y"}`, "b=2 a=y"}}, "b:int a:string"},
	{"reused name, then another package", schema.Protobuf,
		[]string{message("int32 a=1;"), message("int32 a=2; int32 b=1;"), `syntax="proto3"; package v2; message M {int32 a=2; int32 b=1;}`},
		[]write{{1, `{"a":1}`, "a=1"}, {2, `{"a":2,"b":3}`, "b=3 a=2"}, {3, `{"a":4,"b":5}`, "b=5 a=4"}}, "b:int a:int"},
	{"another message", schema.Protobuf, []string{message("int32 id=1;"), `syntax="proto3"; message N {string note=1; int32 id=2;}`},
		[]write{{1, `{"id":1}`, "id=1"}, {2, `{"note":"x","id":2}`, "id=2 note=x"}}, "id:int note:string"},
	{"first field of a message", schema.Protobuf, []string{message("message P {} P p=1;"), message("message P {int32 x=1;} P p=1;")},
		[]write{{1, `{"p":{}}`, "p={}"}, {2, `{"p":{"x":1}}`, "p={x=1}"}}, "p<_empty:boolean x:int>"},
}

func TestEvolution(t *testing.T) {
	for _, c := range evolutionCases {
		t.Run(c.name, func(t *testing.T) {
			tb := newTable(t)
			for _, text := range c.versions {
				tb.register(c.format, text)
			}
			for _, w := range c.writes {
				expect(t, tb.add(tb.encode(w.id, w.value)), w.row)
			}
			expect(t, tb.columns(), c.columns)
			tb.verify()
		})
	}
}

// Whatever names, aliases and numbers later schemas use, one evolution suffices, no value is lost, and earlier rows stay right.
func TestRowsSurviveAnyEvolution(t *testing.T) {
	names := rapid.SampledFrom([]string{"a", "A", "b", "c", "a_2", "kafka_key"})
	rapid.Check(t, func(t *rapid.T) {
		tb, upgradeAt := newLegacyTable(t), rapid.IntRange(0, 5).Draw(t, "rows before the upgrade")
		var values [][]byte
		for range 5 {
			var avro, proto, value []string
			numbers := rapid.Permutation([]int{1, 2, 3, 4}).Draw(t, "numbers")
			for i, name := range rapid.SliceOfNDistinct(names, 3, 3, rapid.ID).Draw(t, "names") {
				avro = append(avro, fmt.Sprintf(`%s "int","aliases":[%q]`, name, names.Draw(t, "alias")))
				proto = append(proto, fmt.Sprintf("int64 %s=%d;", name, numbers[i]))
				value = append(value, fmt.Sprintf("%q:%d", name, i+1))
			}
			format, text := schema.Avro, record("R", avro...)
			if rapid.Bool().Draw(t, "protobuf") {
				format, text = schema.Protobuf, message(strings.Join(proto, ""))
			}
			values = append(values, tb.encode(tb.register(format, text), "{"+strings.Join(value, ",")+"}"))
		}
		for i, value := range rapid.Permutation(values).Draw(t, "order") {
			if i == upgradeAt {
				tb.layout.Fields = tabledata.EmptyProperty
			}
			if row := tb.add(value); strings.Count(row, "=") != 3 {
				t.Fatalf("got %s, want three values", row)
			}
		}
		tb.verify()
		seen := map[string]bool{}
		for _, f := range tb.layout.Schema.Fields {
			if seen[strings.ToLower(f.Name)] {
				t.Fatalf("got the columns %s, want unique names", tb.columns())
			}
			seen[strings.ToLower(f.Name)] = true
		}
	})
}

func TestColumnsAlteredByUser(t *testing.T) {
	tb := newTable(t)
	tb.add(tb.encode(tb.register(schema.Avro, record("R", `a "int"`, `b "int"`)), `{"a":1,"b":2}`))
	fields := tb.layout.Schema.Fields
	firstTyped := len(fields) - 2
	fields[firstTyped].Name = "mine"
	fields[firstTyped+1] = iceberg.Field{ID: 40, Name: "c", Type: iceberg.Type{Kind: iceberg.Long}}
	tb.layout.LastColumnID = 50
	expect(t, tb.add(tb.encode(tb.register(schema.Avro, record("R", `a "int"`, `b "int"`, `c "int"`)), `{"a":1,"b":2,"c":3}`)), "mine=1 c=3 b=2")
	if id := tb.layout.Schema.Fields[firstTyped+2].ID; id != 51 {
		t.Errorf("the dropped column came back with id %d, want 51", id)
	}
}

func TestLimits(t *testing.T) {
	tb := newTable(t)
	add := func(format schema.Type, text string, payload []byte) string {
		return tb.add(schema.Frame(tb.register(format, text), payload))
	}
	avro, proto, definitions := record("T0"), "message T0 {}", `"T0":{}`
	for i := range 20 {
		avro = record(fmt.Sprint("T", i+1), "a "+avro, fmt.Sprintf(`b "T%d"`, i))
		proto += fmt.Sprintf("message T%d {T%d a=1; T%[2]d b=2;}", i+1, i)
		definitions += fmt.Sprintf(`,"T%d":{"properties":{"a":{"$ref":"#/$defs/T%d"},"b":{"$ref":"#/$defs/T%[2]d"}}}`, i+1, i)
	}
	expect(t, add(schema.Avro, avro, nil), "error: more than 4000 columns")
	expect(t, add(schema.Protobuf, message(proto+"T20 t=1;"), []byte{0}), "error: more than 4000 columns")
	expect(t, add(schema.JSON, `{"$ref":"#/$defs/T20","$defs":{`+definitions+`}}`, []byte("{}")), "error: more than 4000 columns")
	expect(t, add(schema.JSON, strings.Repeat(`{"items":`, 30)+"{}"+strings.Repeat("}", 30), []byte("[]")), "error: more than 24 levels")

	var fields []string
	for i := range 998 {
		fields = append(fields, fmt.Sprintf(`f%d "int"`, i))
	}
	wide := `{"type":"array","items":["null",` + record("R", fields...) + `]}`
	expect(t, add(schema.Avro, wide, []byte{2, 0, 0}), "value=[null]")
	expect(t, add(schema.Avro, wide, slices.Concat([]byte{0x80, 0x80, 1}, make([]byte, 8192+1))), "error: too large")
	expect(t, add(schema.Avro, record("R", `x "int"`), []byte{0}), "error: field x: it has no column")
	narrow := `value {"type":"array","items":` + record("R", `f0 "int"`) + `}`
	expect(t, add(schema.Avro, record("S", narrow, `y ["null","int"]`), []byte{0, 0}), "value=[]")
	expect(t, add(schema.Avro, record("S", narrow, `y "int"`), []byte{0, 0}), "value=[] +error: field y: it has no column")
	tb.verify()
}

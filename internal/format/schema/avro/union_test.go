package avro

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

func named(name string, fields ...string) string {
	return strings.Replace(record(fields...), `"R"`, `"`+name+`"`, 1)
}

func union(branches ...string) string { return "[" + strings.Join(branches, ",") + "]" }

const (
	idField   = `{"name":"id","type":"string"}`
	noteField = `{"name":"note","type":["null","string"],"default":null}`
	textMap   = `{"type":"map","values":"string"}`
	symbols   = `{"type":"enum","name":"E","symbols":["A"]}`
)

var events = union(named("shop.Created", idField, noteField), named("shop.Cancelled", idField))

func TestEncoderChoosesABranch(t *testing.T) {
	inner := `{"name":"e","type":` + events + `}`
	outer := union(named("A", inner, `{"name":"n","type":["null","int"]}`),
		named("B", `{"name":"e","type":`+textMap+`}`, `{"name":"n","type":["null","string"]}`))
	for _, c := range []struct{ schema, json, want string }{
		{events, `{"id":"A"}`, `fits both record shop.Created and record shop.Cancelled of its union; ` +
			`name the branch, as in {"shop.Created": ...} or {"shop.Cancelled": ...}`},
		{events, `{"id":"A","note":null}`, "00024100"},
		{events, `{"Cancelled":{"id":"A"}}`, "020241"},
		{record(`{"name":"all","type":{"type":"array","items":` + events + `}}`),
			`{"all":[{"id":"A","note":"x"},{"id":"A"}]}`, `field "all.1": the value fits both`},
		{outer, `{"e":{"id":"A"},"n":"x"}`, "0202046964024100020278"},
		{outer, `{"e":{"id":"A"},"n":1}`, `field "e": the value fits both`},
		{union(named("a.X", idField), named("b.X", idField)), `{"X":{"id":"A"}}`, "both record a.X and record b.X"},
		{union(textMap, named("X", idField)), `{"id":"A"}`, "both map and record X"},
		{union(textMap, `"string"`), `{"string":"A"}`, "020241"},
		{union(textMap, `"string"`), `{"map":{"string":"A"}}`, "00020c737472696e67024100"},
		{union(textMap, `"int"`), `{"int":"A"}`, "000206696e74024100"},
		{`["bytes","string"]`, `"é"`, "0204c3a9"},
		{union(price, `"string"`), `"007"`, "0206303037"},
		{`["double","string"]`, `"NaN"`, "02064e614e"},
		{union(`{"type":"fixed","name":"F","size":1}`, `"string"`), `"A"`, "020241"},
		{union(`"bytes"`, logical("string", "uuid")), `"A"`, "000241"},
		{union(symbols, `"string"`), `"A"`, "0000"},
		{union(`"string"`, symbols), `"A"`, "000241"},
		{union(logical("int", "date"), `"string"`), `"1970-01-02"`, "0002"},
		{`["int","long","double"]`, `1`, "0002"},
	} {
		wantEncoded(t, c.schema, c.json, schema.Options{}, c.want)
	}
	first := schema.Options{FirstBranch: true}
	wantEncoded(t, events, `{"id":"A"}`, first, "00024100")
	wantEncoded(t, `["bytes","string"]`, `"é"`, first, "0002e9")
	wantEncoded(t, union(textMap, `"string"`), `{"string":"A"}`, first, "00020c737472696e67024100")
}

func TestBranchIsNamedOnlyWhereNeeded(t *testing.T) {
	for _, c := range []struct{ schema, payload, want string }{
		{events, "020241", `{"shop.Cancelled":{"id":"A"}}`},
		{events, "00024100", `{"id":"A","note":null}`},
		{`["bytes","string"]`, "0002e9", `{"bytes":"\u00e9"}`},
		{`["bytes","string"]`, "020241", `"A"`},
		{`["int","long"]`, "0202", `{"long":1}`},
		{`["int","long"]`, "0002", `1`},
		{union(symbols, `"string"`), "020241", `{"string":"A"}`},
		{union(symbols, `"string"`), "020242", `"B"`},
		{union(`"null"`, textMap), "0202066d6170024100", `{"map":"A"}`},
		{`["null",{"type":"map","values":` + textMap + `}]`, "0202066d61700000", `{"map":{"map":{}}}`},
		{union(`"string"`, record(`{"name":"string","type":"string"}`)), "020241", `{"R":{"string":"A"}}`},
	} {
		payload, _ := hex.DecodeString(c.payload)
		if got, err := mustParse(t, c.schema).Decode(payload, schema.Options{}); err != nil || string(got) != c.want {
			t.Errorf("%s: decoded %s as %s, %v; want %s", c.schema, c.payload, got, err, c.want)
		}
	}
}

// Each level fits both records until its last field, so trying both in full would take 2^40 steps.
func TestDeepOverlappingUnionsAreLinear(t *testing.T) {
	kind := func(name string) string {
		return named(name, `{"name":"x","type":["null","A","B"]}`,
			fmt.Sprintf(`{"name":"kind","type":{"type":"enum","name":"K%s","symbols":[%[1]q]}}`, name))
	}
	s, text := mustParse(t, union(kind("A"), kind("B"))), "null"
	for range 40 {
		text = `{"x":` + text + `,"kind":"B"}`
	}
	payload, err := s.Encode([]byte(text), schema.Options{})
	if err != nil {
		t.Fatalf("got %v, want no error", err)
	}
	if got, err := s.Decode(payload, schema.Options{}); err != nil || string(got) != text {
		t.Errorf("got %.80s, %v; want %.80s", got, err, text)
	}
}

// generator makes schemas and payloads from few names and values, so that branches overlap.
type generator struct {
	*rand.Rand
	names int
}

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }

var words = []string{"A", "B", "id", "string", "map", "long", "null", "T1", "T2", "é", "007", "19.99", "NaN", "1970-01-02"}

func (g *generator) name() string {
	g.names++
	return fmt.Sprintf("%s.T%d", fmt.Sprint("n", g.names), g.IntN(3))
}

// anyType returns a type, and what tells it from the other branches of a union.
func (g *generator) anyType(depth int, inUnion bool) (text, label string) {
	name := g.name()
	switch choice := g.IntN(6 + 7*min(depth, 1)); {
	case choice < 3:
		label = pick(g, "null", "boolean", "int", "long", "float", "double", "bytes", "string", "string")
		return `"` + label + `"`, label
	case choice == 3:
		base := pick(g, [2]string{"int", "date"}, [2]string{"long", "timestamp-millis"}, [2]string{"long", "time-micros"})
		return logical(base[0], base[1]), base[0]
	case choice == 4:
		return pick(g, price, logical("bytes", "decimal")), "bytes"
	case choice == 5:
		return fmt.Sprintf(pick(g, `{"type":"enum","name":%q,"symbols":["A","NaN"]}`, `{"type":"fixed","name":%q,"size":1}`,
			`{"type":"fixed","name":%q,"size":2,"logicalType":"decimal","precision":5}`), name), name
	case choice < 8:
		label = pick(g, "map", "map", "array")
		element, _ := g.anyType(depth-1, false)
		return fmt.Sprintf(`{"type":%q,%q:%s}`, label, elementKey(kind(label)), element), label
	case choice < 10 || inUnion:
		var fields []string
		for _, i := range g.Perm(4)[:g.IntN(3)] {
			typ, _ := g.anyType(depth-1, false)
			fields = append(fields, fmt.Sprintf(`{"name":%q,"type":%s}`, []string{"id", "string", "map", "T1"}[i], typ))
		}
		return named(name, fields...), name
	}
	return g.union(depth), ""
}

func (g *generator) union(depth int) string {
	var branches, labels []string
	for range 2 + g.IntN(5) {
		if text, label := g.anyType(depth-1, true); !slices.Contains(labels, label) {
			branches, labels = append(branches, text), append(labels, label)
		}
	}
	return union(branches...)
}

func appendSized(b []byte, text string) []byte {
	return append(binary.AppendVarint(b, int64(len(text))), text...)
}

// value appends a payload in the one form that the encoder writes for its value.
func (g *generator) value(b []byte, n *node) []byte {
	switch n.kind {
	case kindBoolean:
		return append(b, pick[byte](g, 0, 1))
	case kindInt, kindEnum:
		return binary.AppendVarint(b, pick[int64](g, 0, 1))
	case kindLong:
		return binary.AppendVarint(b, pick[int64](g, 0, 7, 1<<35))
	case kindFloat:
		return binary.LittleEndian.AppendUint32(b, math.Float32bits(pick(g, 1, 0.1, 1e22, float32(math.Inf(1)))))
	case kindDouble:
		return binary.LittleEndian.AppendUint64(b, math.Float64bits(pick(g, 1, 0.1, 1.0/3, 1e22, math.NaN())))
	case kindString:
		return appendSized(b, pick(g, words...))
	case kindBytes:
		return appendSized(b, pick(g, "A", "12", "007", "NaN", "\xe9", "8\xa4", "1.5"))
	case kindFixed:
		return append(b, pick(g, "AB", "12", "\x01\xff")[:n.size]...)
	case kindUnion:
		at := g.IntN(len(n.branches))
		return g.value(binary.AppendVarint(b, int64(at)), n.branches[at])
	case kindRecord:
		for _, f := range n.fields {
			b = g.value(b, f.typ)
		}
	case kindArray, kindMap:
		keys := slices.Compact(slices.Sorted(slices.Values([]string{pick(g, words...), pick(g, words...)}[:g.IntN(3)])))
		if len(keys) > 0 {
			b = binary.AppendVarint(b, int64(len(keys)))
		}
		for _, key := range keys {
			if n.kind == kindMap {
				b = appendSized(b, key)
			}
			b = g.value(b, n.element)
		}
		return append(b, 0)
	}
	return b
}

// TestPrintedValuesAreReadBack also checks that the outermost branch is named only if the value would not return to it.
func TestPrintedValuesAreReadBack(t *testing.T) {
	names := 0
	for seed := range uint64(1500) {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 165))}
		text := g.union(2 + g.IntN(3))
		s := mustParse(t, text)
		for range 10 {
			payload := g.value(nil, s.(*parsed).root)
			for _, o := range []schema.Options{{}, {AvroJSON: true}} {
				printed, err := s.Decode(payload, o)
				if err != nil {
					t.Fatalf("seed %d, %s: decoding %x: got %v, want no error", seed, text, payload, err)
				}
				if got, err := s.Encode(printed, o); err != nil || !bytes.Equal(got, payload) {
					t.Fatalf("seed %d, %s: encoded %s as %x, %v; want %x", seed, text, printed, got, err, payload)
				}
			}
			indexed := &document.Document{Indexed: true}
			printed, _ := s.Decode(payload, schema.Options{Into: indexed})
			if alone := indexed.Root().Raw(); len(alone) < len(printed) {
				names++
				if got, err := s.Encode(alone, schema.Options{}); err == nil && bytes.Equal(got, payload) {
					t.Fatalf("seed %d, %s: got %s, want %s, which is read back too", seed, text, printed, alone)
				}
			}
		}
	}
	if names < 1000 {
		t.Errorf("got %d named branches, want at least 1000, so that the schemas overlap", names)
	}
}

// judged encodes the values of one request, and returns their payloads in hex, or the first refusal.
func judged(s schema.Schema, values ...string) (string, error) {
	var all schema.Remarks
	var payloads []string
	for _, text := range values {
		var r schema.Remarks
		payload, err := s.Encode([]byte(text), schema.Options{AvroJSON: true, Remarks: &r})
		if err != nil {
			return "", err
		}
		all.Add(&r, func(err error) error { return err })
		payloads = append(payloads, hex.EncodeToString(payload))
	}
	return strings.Join(payloads, " "), all.Judge(&all)
}

func TestInputShowsItsNotation(t *testing.T) {
	const control, tagged, plain = `{"p":"\u0007Ï"}`, `{"p":"AB","note":{"string":""}}`, `{"p":1}`
	s := mustParse(t, record(`{"name":"p","type":`+price+`}`, noteField))
	for _, c := range []struct {
		values []string
		want   string
	}{
		{[]string{`{"p":"8¤"}`, control}, "0438a400 0407cf00"},
		{[]string{tagged, `{"p":"2"}`}, "0441420200 023200"},
		{[]string{`{"p":"17","note":{"string":""}}`}, "0431370200"},
		{[]string{`{"p":"8¤"}`, `{"p":"AB"}`, `{"p":"\u0031"}`}, `field "p": "8¤" can mean a number`},
		{[]string{control, `{"p":"12"}`, plain}, `"12" can mean a number`},
		{[]string{control, `{"p":"1.5"}`}, `"1.5" can mean a number`},
		{[]string{control, `{"p":"1.5\r"}`}, `can mean a number`},
		{[]string{`{"p":"25\r"}`, `{"p":"30"}`}, `"30" can mean a number`},
		{[]string{`{"p":"19.99"}`, control}, `"19.99" is a number in quotes`},
		{[]string{`{"p":"19.99"}`, plain}, "0407cf00 026400"},
	} {
		if got, err := judged(s, c.values...); err == nil && got != c.want {
			t.Errorf("%s: got %s, want %s", c.values, got, c.want)
		} else if err != nil {
			wantError(t, fmt.Sprint(c.values), err, c.want)
		}
	}
	for cents := 1; cents <= 20_000; cents++ {
		data := bytes.TrimPrefix([]byte{byte(cents >> 8), byte(cents)}, []byte{0})
		characters := []rune{}
		for _, c := range data {
			characters = append(characters, rune(c))
		}
		text := `{"p":` + string(appendString(nil, string(characters))) + `}`
		want := fmt.Sprintf("%x00 0407cf00", appendSized(nil, string(data)))
		if got, err := judged(s, text, control); err != nil || got != want {
			t.Fatalf("%s: got %s, %v; want %s", text, got, err, want)
		}
	}
}

// Plain JSON names a branch where it must, so such a name must not turn the digits beside it into bytes.
func TestNeededBranchNameShowsNoNotation(t *testing.T) {
	const id, other = `{"name":"id","type":"int"}`, `{"name":"other","type":"int"}`
	for _, c := range []struct {
		union, value string
		shows        bool
	}{
		{`[` + named("A", id) + `,` + named("B", id) + `]`, `{"B":{"id":1}}`, false},
		{`[` + named("A", id) + `,` + named("B", id) + `]`, `{"A":{"id":1}}`, false},
		{`["int","long"]`, `{"long":5}`, false},
		{`["bytes","string"]`, `{"bytes":"a"}`, false},
		{`["string",{"type":"map","values":"string"}]`, `{"map":{"string":"a"}}`, false},
		{`[` + named("A", id) + `,` + named("B", other) + `]`, `{"B":{"other":1}}`, true},
		{`["int","long"]`, `{"int":5}`, true},
		{`["null","string"]`, `{"string":"a"}`, true},
	} {
		s := mustParse(t, record(`{"name":"p","type":`+price+`}`, `{"name":"u","type":`+c.union+`}`))
		got, err := judged(s, `{"p":"25","u":`+c.value+`}`)
		if asBytes := err == nil && strings.HasPrefix(got, "043235"); asBytes != c.shows || (err == nil) != c.shows {
			t.Errorf(`"25" beside %s: got %s, %v; want bytes: %t, or else a refusal`, c.value, got, err, c.shows)
		}
	}
}

func TestDecimalsThatAreMarkedInOtherWays(t *testing.T) {
	const connect = `{"type":"bytes","connect.name":"org.apache.kafka.connect.data.Decimal"}`
	for _, text := range []string{
		record(`{"name":"value","type":"bytes","logicalType":"decimal","precision":10,"scale":2}`),
		record(`{"name":"value","type":["bytes","null"],"logicalType":"decimal"}`),
		record(`{"name":"value","type":` + connect + `}`),
		record(`{"name":"value","type":` + logical("bytes", "Decimal") + `}`),
		record(`{"name":"value","type":{"type":"fixed","name":"F","size":5},"logicalType":"decimal"}`),
		named(variableScaleDecimal, `{"name":"value","type":"bytes"}`),
	} {
		for _, o := range []schema.Options{{}, {AvroJSON: true}} {
			wantEncoded(t, text, `{"value":"19.99"}`, o, "would be stored as the bytes of its characters")
		}
	}
	wantEncoded(t, `"bytes"`, `"19.99"`, schema.Options{}, "0a31392e3939")
	if got, err := judged(mustParse(t, connect), `"8¤"`, `"\u0007Ï"`); err != nil || got != "0438a4 0407cf" {
		t.Errorf("bytes as Java writes them: got %s, %v; want 0438a4 0407cf", got, err)
	}
}

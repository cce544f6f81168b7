package browse

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
)

// order is a record of the property test.
type order struct {
	id      int64
	qty     int64
	total   float64
	country string
	at      time.Time
	// cents is a decimal for Avro. The other formats have a double, which holds its quarters exactly.
	cents int64
	items []int64
}

var (
	countries = []string{"DE", "DK", "JP", "", "é\""}
	ids       = []int64{-1, 7, 100, 1<<53 + 1, 1<<53 + 2, 1<<63 - 2, 1<<63 - 1, -1 << 63}
)

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func randomTime(r *rand.Rand) time.Time {
	return time.UnixMilli(1772323200000 + 250*r.Int64N(12)).UTC()
}

func randomOrder(r *rand.Rand) order {
	o := order{id: pick(r, ids...), qty: r.Int64N(5), total: float64(r.IntN(40)) / 2, country: pick(r, countries...),
		at: randomTime(r), cents: 25 * (r.Int64N(40) - 8)}
	for range r.IntN(4) {
		o.items = append(o.items, r.Int64N(5))
	}
	return o
}

func (o order) json() string {
	var items []string
	for _, n := range o.items {
		items = append(items, fmt.Sprintf(`{"n":%d}`, n))
	}
	return fmt.Sprintf(`{"id":%d,"qty":%d,"total":%v,"country":%q,"at":%q,"price":%v,"items":[%s]}`, o.id, o.qty, o.total,
		o.country, o.at.Format(time.RFC3339Nano), float64(o.cents)/100, strings.Join(items, ","))
}

// orderEncoders returns a function for each format, of which the first two have no type for times.
func orderEncoders(r *testRegistry) []func(string) []byte {
	return []func(string) []byte{
		func(json string) []byte { return []byte(json) },
		r.add(schema.JSON, `{"type":"object"}`),
		r.add(schema.Avro, `{"type":"record","name":"O","fields":[{"name":"id","type":"long"},{"name":"qty","type":"int"},
			{"name":"total","type":"double"},{"name":"country","type":["null","string"]},
			{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
			{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
			{"name":"items","type":{"type":"array","items":{"type":"record","name":"I","fields":[{"name":"n","type":"long"}]}}}]}`),
		r.add(schema.Protobuf, `syntax = "proto3"; import "google/protobuf/timestamp.proto";
			message O { int64 id = 1; uint32 qty = 2; double total = 3; string country = 4; google.protobuf.Timestamp at = 5;
				double price = 6; repeated I items = 7; }
			message I { sint64 n = 1; }`),
	}
}

// generated is an expression with its evaluation in Go, for an order and the item that is in scope.
type generated[T any] struct {
	text string
	eval func(o order, item int64) T
}

type generator struct {
	*rand.Rand
	typedTimes, inLoop bool
}

// number has only small multiples of a quarter, so that doubles are exact too.
func (g generator) number(depth int) generated[*big.Rat] {
	type number = generated[*big.Rat]
	if depth > 0 && g.IntN(2) == 0 {
		a, b, i := g.number(depth-1), g.number(depth-1), g.IntN(3)
		apply := []func(z, x, y *big.Rat) *big.Rat{(*big.Rat).Add, (*big.Rat).Sub, (*big.Rat).Mul}[i]
		return number{fmt.Sprintf("(%s %c %s)", a.text, "+-*"[i], b.text), func(o order, item int64) *big.Rat {
			return apply(new(big.Rat), a.eval(o, item), b.eval(o, item))
		}}
	}
	n := g.Int64N(12)
	choices := []number{
		{fmt.Sprint(n), func(order, int64) *big.Rat { return big.NewRat(n, 1) }},
		{fmt.Sprint(n, "u"), func(order, int64) *big.Rat { return big.NewRat(n, 1) }},
		{fmt.Sprint(n, ".5"), func(order, int64) *big.Rat { return big.NewRat(2*n+1, 2) }},
		{"value.qty", func(o order, _ int64) *big.Rat { return big.NewRat(o.qty, 1) }},
		{"value.total", func(o order, _ int64) *big.Rat { return new(big.Rat).SetFloat64(o.total) }},
		{"value.price", func(o order, _ int64) *big.Rat { return big.NewRat(o.cents, 100) }},
		{"size(value.items)", func(o order, _ int64) *big.Rat { return big.NewRat(int64(len(o.items)), 1) }},
	}
	if g.inLoop && g.IntN(2) == 0 {
		return number{"i.n", func(_ order, item int64) *big.Rat { return big.NewRat(item, 1) }}
	}
	return pick(g.Rand, choices...)
}

// comparison takes the operands, and their order in Go.
func (g generator) comparison(a, b string, compare func(order, int64) int) generated[bool] {
	operator := pick(g.Rand, "==", "!=", "<", "<=", ">", ">=")
	accepted := map[string][]int{"==": {0}, "!=": {-1, 1}, "<": {-1}, "<=": {-1, 0}, ">": {1}, ">=": {0, 1}}[operator]
	return generated[bool]{a + " " + operator + " " + b, func(o order, item int64) bool {
		return slices.Contains(accepted, compare(o, item))
	}}
}

func (g generator) simple() generated[bool] {
	switch id, country, at := pick(g.Rand, ids...), pick(g.Rand, countries...), randomTime(g.Rand); g.IntN(7) {
	case 0:
		return g.comparison("value.id", fmt.Sprint(id), func(o order, _ int64) int { return cmp.Compare(o.id, id) })
	case 1:
		return g.comparison(fmt.Sprintf("%q", country), "value.country", func(o order, _ int64) int {
			return cmp.Compare(country, o.country)
		})
	case 2:
		field, other := "timestamp(value.at)", fmt.Sprintf("timestamp(%q)", at.Format(time.RFC3339Nano))
		if g.typedTimes {
			field, other = "value.at", pick(g.Rand, other, fmt.Sprintf("%q", at.Format(time.RFC3339Nano)))
		}
		return g.comparison(field, other, func(o order, _ int64) int { return o.at.Compare(at) })
	case 3:
		return generated[bool]{fmt.Sprintf(`(value.country.startsWith("D") || value.id in [7, %d])`, id),
			func(o order, _ int64) bool { return strings.HasPrefix(o.country, "D") || o.id == 7 || o.id == id }}
	}
	a, b := g.number(2), g.number(1)
	return g.comparison(a.text, b.text, func(o order, item int64) int { return a.eval(o, item).Cmp(b.eval(o, item)) })
}

func (g generator) loop(depth int) generated[bool] {
	g.inLoop = true
	body := g.condition(depth)
	forms := map[string]func(matches, all int) bool{
		"value.items.exists(i, %s)":              func(matches, _ int) bool { return matches > 0 },
		"value.items.all(i, %s)":                 func(matches, all int) bool { return matches == all },
		"value.items.exists_one(i, %s)":          func(matches, _ int) bool { return matches == 1 },
		"size(value.items.filter(i, %s)) == 2":   func(matches, _ int) bool { return matches == 2 },
		"false in value.items.map(i, %s)":        func(matches, all int) bool { return matches < all },
		"value.items.map(i, %s, i.n).size() < 2": func(matches, _ int) bool { return matches < 2 },
	}
	form := pick(g.Rand, slices.Sorted(maps.Keys(forms))...)
	return generated[bool]{fmt.Sprintf(form, body.text), func(o order, _ int64) bool {
		others := slices.DeleteFunc(slices.Clone(o.items), func(item int64) bool { return body.eval(o, item) })
		return forms[form](len(o.items)-len(others), len(o.items))
	}}
}

func (g generator) condition(depth int) generated[bool] {
	if depth == 0 {
		return g.simple()
	}
	a, b := g.condition(depth-1), g.condition(g.IntN(depth))
	switch g.IntN(4) {
	case 0:
		return generated[bool]{"(" + a.text + " && " + b.text + ")",
			func(o order, item int64) bool { return a.eval(o, item) && b.eval(o, item) }}
	case 1:
		return generated[bool]{"(!(" + a.text + ") || " + b.text + ")",
			func(o order, item int64) bool { return !a.eval(o, item) || b.eval(o, item) }}
	case 2:
		return g.loop(depth - 1)
	}
	return a
}

func TestFiltersAgreeWithGo(t *testing.T) {
	var registry testRegistry
	for format, encode := range orderEncoders(&registry) {
		for seed := range uint64(20) {
			g := generator{Rand: rand.New(rand.NewPCG(seed, 0)), typedTimes: format >= 2}
			var orders []order
			var records []*kgo.Record
			for range 30 {
				o := randomOrder(g.Rand)
				orders, records = append(orders, o), append(records, &kgo.Record{Value: encode(o.json())})
			}
			for range 20 {
				c := g.condition(g.IntN(4))
				found, tally := registry.search(filtered(c.text), records...)
				for i, o := range orders {
					if got, want := slices.Contains(found, i), c.eval(o, 0); got != want || tally.Reasons != (Reasons{}) {
						t.Fatalf("format %d, seed %d: %s for %s: got %v and %+v, want %v", format, seed, c.text, o.json(),
							got, tally, want)
					}
				}
			}
		}
	}
}

func BenchmarkPrinter(b *testing.B) {
	var registry testRegistry
	for i, encode := range orderEncoders(&registry) {
		var records []*kgo.Record
		for r := rand.New(rand.NewPCG(1, 0)); len(records) < 10_000; {
			records = append(records, &kgo.Record{Topic: "t", Value: encode(randomOrder(r).json())})
		}
		for name, q := range map[string]Query{"all": {}, "filter": filtered(`value.total > 19.0 && value.country == "JP"`)} {
			b.Run([]string{"json", "jsonschema", "avro", "protobuf"}[i]+"/"+name, func(b *testing.B) {
				p := &Printer{Query: &q, Decoder: registry.decoder(), Write: func([]byte) error { return nil }}
				p.Render = func(text []byte, r *kgo.Record, reader *serde.Reader) ([]byte, func(), error) {
					value := &reader.Read(b.Context(), r, serde.Value).Decoded
					return serde.AppendJSONRecord(text, r, &serde.Decoded{}, value), nil, nil
				}
				b.ReportAllocs()
				for b.Loop() {
					must(p.Print(b.Context(), records))
				}
			})
		}
	}
}

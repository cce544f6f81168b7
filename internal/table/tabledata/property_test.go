package tabledata_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bufbuild/protocompile"
	"github.com/twmb/avro"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
	"pgregory.net/rapid"

	"millrace/internal/format/schema"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// For versions that the registry accepts, each row has the values that the format's library decodes, in columns of their fields'
// names. No column holds two fields, and a field stays in its column for as long as it keeps its type.
func TestEvolutionKeepsTheMeaningOfColumns(t *testing.T) {
	for _, format := range []schema.Type{schema.Avro, schema.Protobuf, schema.JSON} {
		t.Run(string(format), func(t *testing.T) {
			rapid.Check(t, func(r *rapid.T) {
				m := &model{t: r, format: format, generations: map[string]int{}, leaves: map[int64]leaf{}}
				o := &observer{model: m, tb: newTable(r), fieldOf: map[int]string{}, columnOf: map[leaf]int{}}
				o.run(t)
			})
		})
	}
}

type observer struct {
	*model
	tb       *table
	texts    []string
	fieldOf  map[int]string
	columnOf map[leaf]int
	stored   []map[int64]cell
}

// cell is where a row has a value.
type cell struct {
	column int
	name   string
}

func (o *observer) run(t *testing.T) {
	versions := []*modelField{o.firstVersion()}
	o.texts = []string{o.text(versions[0])}
	o.tb.register(o.format, o.texts[0])
	o.write(t, versions[0], 1, true)
	for range 12 {
		next, undo := o.change(versions[len(versions)-1])
		text := o.text(next)
		id := o.tb.register(o.format, text)
		if slices.Contains(o.texts, text) || len(o.tb.schemas[id-1].CanRead(o.tb.schemas[id-2])) > 0 {
			o.tb.schemas = o.tb.schemas[:id-1]
			undo()
			continue
		}
		versions, o.texts = append(versions, next), append(o.texts, text)
		o.write(t, next, id, true)
		older := rapid.IntRange(0, len(versions)-1).Draw(o.t, "older producer")
		o.write(t, versions[older], int32(older+1), false)
	}
	o.tb.verify()
	for i, want := range o.stored {
		if got := o.cells(o.tb.read(i)); !maps.EqualFunc(got, want, func(a, b cell) bool { return a.column == b.column }) {
			o.t.Fatalf("row %d: got %v after later changes, want %v", i, got, want)
		}
	}
}

func (o *observer) write(t *testing.T, version *modelField, id int32, newest bool) {
	value := o.tb.encode(id, o.value(version, ""))
	if row := o.tb.add(value); strings.Contains(row, "error: ") {
		o.t.Fatalf("got %s, want no error", row)
	}
	got, want := o.cells(o.tb.read(len(o.stored))), map[int64]string{}
	o.stored = append(o.stored, got)
	collect(want, "", o.decodeIndependently(t, o.texts[id-1], value[5:]))
	if !slices.Equal(slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want))) {
		o.t.Fatalf("got the values %v, want %v\n%s", got, want, o.texts[id-1])
	}
	for n, c := range got {
		l := o.leaves[n]
		if name, _, _ := strings.Cut(c.name, "_"); newest && name != want[n] {
			o.t.Fatalf("got the field %s in the column %s, want its own name\n%s", want[n], c.name, o.tb.columns())
		}
		if earlier, used := o.fieldOf[c.column]; used && earlier != l.field {
			o.t.Fatalf("got the field %s in the column %s, want only %s there\n%s", l.field, c.name, earlier, o.tb.columns())
		}
		if earlier, placed := o.columnOf[l]; placed && earlier != c.column {
			o.t.Fatalf("got the field %v in the column %d, want it to stay in %d\n%s", l, c.column, earlier, o.tb.columns())
		}
		o.fieldOf[c.column], o.columnOf[l] = l.field, c.column
	}
}

func (o *observer) decodeIndependently(t *testing.T, text string, payload []byte) (decoded any) {
	switch o.format {
	case schema.Avro:
		s, err := avro.Parse(text)
		o.tb.must(err)
		_, err = s.Decode(payload, &decoded)
		o.tb.must(err)
		return decoded
	case schema.Protobuf:
		source := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(map[string]string{"m.proto": text})}
		files, err := (&protocompile.Compiler{Resolver: source}).Compile(t.Context(), "m.proto")
		o.tb.must(err)
		message := dynamicpb.NewMessage(files[0].Messages().Get(0))
		o.tb.must(proto.Unmarshal(payload[1:], message))
		payload, err = protojson.MarshalOptions{UseProtoNames: true}.Marshal(message)
		o.tb.must(err)
	}
	o.tb.must(json.Unmarshal(payload, &decoded))
	return decoded
}

// collect finds the numbers in a decoded value, with the names of their fields.
func collect(into map[int64]string, field string, v any) {
	switch v := v.(type) {
	case nil:
	case map[string]any:
		for name, item := range v {
			collect(into, name, item)
		}
	case []any:
		for _, item := range v {
			collect(into, field, item)
		}
	case time.Time:
		into[v.UnixMicro()] = field
	case *big.Rat:
		collect(into, field, v.RatString())
	case []byte:
		collect(into, field, string(v))
	default:
		n, _ := strconv.ParseFloat(fmt.Sprint(v), 64) // 0 is in no row
		into[int64(n)] = field
	}
}

func (o *observer) cells(row tabledata.Row) map[int64]cell {
	found := map[int64]cell{}
	var visit func(f iceberg.Field, name string, v tabledata.Value)
	visit = func(f iceberg.Field, name string, v tabledata.Value) {
		if !v.Valid {
			return
		}
		if stem, _, _ := strings.Cut(f.Name, "_"); !slices.Contains(structuralNames, stem) {
			name = f.Name
		}
		for i, item := range v.Items {
			visit(f.Type.Fields[i%len(f.Type.Fields)], name, item)
		}
		if len(f.Type.Fields) == 0 {
			found[numberIn(f.Type, v)] = cell{f.ID, name}
		}
	}
	fields, values := o.tb.typed(row)
	for i := range fields {
		visit(fields[i], "", values[i])
	}
	return found
}

// structuralNames are those of list elements and of the branches of unions.
var structuralNames = []string{"element", "array", "int", "long", "float", "double", "string", "bytes", "integer", "number"}

func numberIn(t iceberg.Type, v tabledata.Value) int64 {
	switch t.Kind {
	case iceberg.Float, iceberg.Double:
		return int64(math.Float64frombits(uint64(v.Int)))
	case iceberg.Decimal:
		return new(big.Int).SetBytes(v.Bytes).Int64() / int64(math.Pow10(t.Scale))
	case iceberg.String, iceberg.Binary:
		n, _ := strconv.ParseInt(string(v.Bytes), 10, 64) // no field has the value 0
		return n
	}
	return v.Int
}

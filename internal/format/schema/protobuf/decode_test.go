package protobuf

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

const everyKind = proto3 + `import "google/protobuf/any.proto"; import "google/protobuf/timestamp.proto";
	import "google/protobuf/duration.proto"; import "google/protobuf/struct.proto"; import "google/protobuf/empty.proto";
	import "google/protobuf/wrappers.proto"; import "google/protobuf/field_mask.proto";
	message M {
		double a_double = 9; float f = 2; int32 i = 3; int64 l = 4; uint32 u = 5; uint64 ul = 6; sint32 s = 7; sint64 sl = 8;
		fixed32 x = 1; fixed64 xl = 10; sfixed32 y = 11; sfixed64 yl = 12; bool b = 13; string text = 14; bytes data = 15;
		E e = 16; M m = 17; optional int32 o = 18; repeated sint64 ns = 19; repeated float fs = 20; repeated M ms = 21;
		repeated string texts = 1000; oneof one { string one_text = 22; M one_m = 23; E one_e = 24; }
		map<string, M> by_text = 25; map<sint32, E> by_int = 26; map<fixed64, bytes> by_long = 27; map<bool, double> by_b = 28;
		google.protobuf.Any any = 29; google.protobuf.Timestamp at = 30; google.protobuf.Duration took = 31;
		google.protobuf.Struct st = 32; google.protobuf.Value v = 33; google.protobuf.Int64Value w = 34;
		google.protobuf.FieldMask mask = 35; google.protobuf.Empty nothing = 36; google.protobuf.StringValue ws = 37;
	}
	enum E { ZERO = 0; ONE = 1; }`

const withExtensions = `syntax = "proto2";
	message M {
		optional int32 a = 1 [default = 5]; repeated group G = 2 { required bool b = 1; } map<int32, E> m = 3;
		optional M inner = 4; extensions 5 to 7;
	}
	enum E { ZERO = 0; TWO = 2; }
	extend M { optional string z = 5; repeated int64 y = 6; optional M x = 7; }`

// randomMessage writes fields in any order, with repetitions, unknown fields and values out of range.
func randomMessage(r *rand.Rand, s *parsed, m protoreflect.MessageDescriptor, depth int) (b []byte) {
	if m.FullName() == anyName && r.IntN(5) > 0 {
		url := []string{"t/M", "t/google.protobuf.Duration", "t/google.protobuf.Empty"}[r.IntN(3)]
		t, _ := s.types.FindMessageByURL(url)
		return append(field(1, []byte(url)), field(2, randomMessage(r, s, t.Descriptor(), depth-1))...)
	}
	for range r.IntN(2*max(depth, 0) + 1) {
		f := (&walker{extensions: s.types}).fieldOf(m, protowire.Number(5+r.IntN(3)))
		if f == nil || !f.IsExtension() || r.IntN(2) == 0 {
			if m.Fields().Len() == 0 || r.IntN(20) == 0 {
				b = append(b, field(99, []byte("unknown"))...)
				continue
			}
			f = m.Fields().Get(r.IntN(m.Fields().Len()))
		}
		switch wireType := wireTypeOf(f.Kind()); {
		case f.Kind() == protoreflect.GroupKind:
			b = append(protowire.AppendTag(b, f.Number(), wireType), randomMessage(r, s, f.Message(), depth-1)...)
			b = protowire.AppendTag(b, f.Number(), protowire.EndGroupType)
		case f.Message() != nil:
			b = append(b, field(f.Number(), randomMessage(r, s, f.Message(), depth-1))...)
		case wireType == protowire.BytesType:
			texts := []string{"", "a", "a_b.c", "aB", "\"\\\x1f\n<é\u2028", "b_", "\xff"}
			b = append(b, field(f.Number(), []byte(texts[min(r.IntN(7), r.IntN(7))]))...)
		case f.IsList() && r.IntN(2) == 0:
			b = append(b, field(f.Number(), slices.Repeat(randomNumber(r, wireType), r.IntN(3)))...)
		default:
			b = append(protowire.AppendTag(b, f.Number(), wireType), randomNumber(r, wireType)...)
		}
	}
	return b
}

func randomNumber(r *rand.Rand, t protowire.Type) []byte {
	n := []uint64{0, 1, 2, 5e8, 1<<64 - 1, 1 << 63, 0x7ff << 52, r.Uint64(), r.Uint64() >> r.IntN(64)}[r.IntN(9)]
	switch t {
	case protowire.Fixed32Type:
		return protowire.AppendFixed32(nil, uint32(n))
	case protowire.Fixed64Type:
		return protowire.AppendFixed64(nil, n)
	}
	return protowire.AppendVarint(nil, n)
}

func decodeWithLibrary(s *parsed, data []byte, jsonNames bool) ([]byte, error) {
	m := dynamicpb.NewMessage(s.file.Messages().Get(0))
	if err := (proto.UnmarshalOptions{Resolver: s.types}).Unmarshal(data, m); err != nil {
		return nil, err
	}
	text, err := protojson.MarshalOptions{UseProtoNames: !jsonNames, EmitDefaultValues: true, Resolver: s.types}.Marshal(m)
	if err != nil {
		return nil, err
	}
	var compact bytes.Buffer
	err = json.Compact(&compact, text)
	return compact.Bytes(), err
}

// spans lists the texts of a value and of all inside it.
func spans(v document.Value) []string {
	all := []string{string(v.Raw())}
	for inner := v.First(); inner != v.Next(); inner = inner.Next() {
		all = append(all, spans(inner)...)
	}
	return all
}

func TestDecodeAgreesWithProtojson(t *testing.T) {
	for _, text := range []string{everyKind, withExtensions} {
		s, decoded := mustParse(t, text).(*parsed), 0
		written, reread := &document.Document{Indexed: true}, &document.Document{Indexed: true}
		for seed := range uint64(4000) {
			data := randomMessage(rand.New(rand.NewPCG(seed, 0)), s, s.file.Messages().Get(0), 4)
			want, wantErr := decodeWithLibrary(s, data, seed%2 == 0)
			got, err := s.Decode(ofFirstMessage(data), schema.Options{JSONNames: seed%2 == 0, Into: written})
			if err != nil && s.Validate(ofFirstMessage(data)) != nil {
				continue
			}
			if !bytes.Equal(got, want) {
				t.Fatalf("seed %d, %q: got %s, %v, want %s, %v", seed, data, got, err, want, wantErr)
			}
			if err != nil {
				continue
			}
			decoded++
			if err := reread.Parse(got); err != nil || !slices.Equal(spans(written.Root()), spans(reread.Root())) {
				t.Fatalf("seed %d: got the index %q, %v, want that of %s", seed, spans(written.Root()), err, got)
			}
		}
		if decoded < 1000 {
			t.Errorf("got %d payloads that decode, want at least 1000", decoded)
		}
	}
}

package browse

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/traits"
	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	"millrace/internal/format/serde"
)

func evaluate(t *testing.T, filter string, r *kgo.Record) (bool, error) {
	t.Helper()
	f, err := ParseFilter(filter)
	if err != nil {
		t.Fatalf("%s: got %v, want no error", filter, err)
	}
	return f.test(&variables{ctx: t.Context(), decoder: &serde.Decoder{}}, r)
}

func TestFilter(t *testing.T) {
	r := &kgo.Record{
		Key: []byte("42"), Partition: 2, Offset: 7, Timestamp: time.UnixMilli(1e12), Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("x")}, {Key: "none"}},
		Value: []byte(` {"note": "a \"}\" b", "order": {"total": 100.5, "id": 9007199254740993}, "tags": ["a", {"b": 1}], "ok": true, "gone": null}`),
	}
	for filter, want := range map[string]bool{
		`value.order.total > 100 && key.startsWith("4") && headers.trace == "x"`: true,
		`value.order.id == 9007199254740993`:                                     true, `value.order.id == 9007199254740992`: false, `key == "42"`: true,
		`value.note == 'a "}" b' && value.ok && value.gone == null`: true, `has(value.missing)`: false, `"tags" in value && size(value) == 5`: true,
		`value.tags[1].b == 1 && value.tags.exists(t, t == "a")`: true, `valueText.matches("tot.l")`: true, `value == null`: false,
		`headers.none == null && partition == 2 && offset == 7`: true, `timestamp == timestamp("2001-09-09T01:46:40Z")`: true,
	} {
		for _, metered := range []string{"", " && [1].all(x, true)"} {
			if got, err := evaluate(t, filter+metered, r); got != want || err != nil {
				t.Errorf("%s: got %v, %v, want %v", filter+metered, got, err, want)
			}
		}
	}
	for filter, value := range map[string][]byte{`value == null`: nil, `value == ""`: {}, `value.startsWith("[INFO]")`: []byte("[INFO] up"), `value == b"\xff"`: {0xff}} {
		if got, err := evaluate(t, filter, &kgo.Record{Value: value}); !got {
			t.Errorf("%s: got false, %v, want true", filter, err)
		}
	}
	if _, err := evaluate(t, "value.missing > 1", r); err == nil {
		t.Error("got no error for a missing field, want one")
	}
	r.Value = []byte("[" + strings.Repeat("1,", 200) + "1]")
	if _, err := evaluate(t, `value.all(a, value.all(b, value.all(c, valueText.contains(valueText))))`, r); !errors.Is(err, errTooCostly) {
		t.Errorf("got %v for nested loops, want %v", err, errTooCostly)
	}
}

func TestPhraseFoldsCase(t *testing.T) {
	for phrase, text := range map[string]string{"οδος": "ΟΔΟΣ", "ΟΔΟΣ": "οδος", "STRASSE": "Straße", "Key": "bad kEY"} {
		if p, err := ParsePhrase(phrase); err != nil || !p.inText([]byte(text)) {
			t.Errorf("%s in %s: got no match, %v, want a match", phrase, text, err)
		}
	}
}

func TestBadFilters(t *testing.T) {
	for filter, want := range map[string]string{
		"value.a >": "at character 10", "vlaue == 1": "undeclared reference", "offset + 1": "true or false", "key": "names a variable", `keyText.matches("(")`: "missing closing",
		strings.Repeat("(", 500) + "true" + strings.Repeat(")", 500): "recursion", strings.Repeat(" ", 3000): "at most 2000",
	} {
		if _, err := ParseFilter(filter); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got %v, want an error with %q", filter, err, want)
		}
	}
}

func jsonValues(depth int) *rapid.Generator[any] {
	all := []*rapid.Generator[any]{rapid.Just[any](nil), rapid.Bool().AsAny(), rapid.Int64().AsAny(), rapid.Float64().AsAny(), jsonStrings().AsAny()}
	if depth > 0 {
		all = append(all, rapid.SliceOfN(jsonValues(depth-1), 0, 3).AsAny(), rapid.MapOfN(jsonStrings(), jsonValues(depth-1), 0, 3).AsAny())
	}
	return rapid.OneOf(all...)
}

func jsonStrings() *rapid.Generator[string] {
	return rapid.StringOfN(rapid.RuneFrom([]rune(`aé"\{}[],: <`)), 0, 5, -1)
}

func TestLazyObjectAgreesWithParser(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members := rapid.MapOfN(jsonStrings(), jsonValues(2), 1, 4).Draw(t, "members")
		text, _ := json.Marshal(members)
		if rapid.Bool().Draw(t, "indented") {
			text, _ = json.MarshalIndent(members, "", " ")
		}
		cut := rapid.IntRange(0, len(text)).Draw(t, "cut")
		for name := range members {
			key := types.String(name)
			if got, want := (&object{text: text}).Get(key), parseJSON(text).(traits.Mapper).Get(key); got.Equal(want) != types.True {
				t.Fatalf("member %q of %s: got %v, want %v", name, text, got, want)
			}
			(&object{text: text[:cut]}).Get(key) // malformed text must not panic
		}
	})
}

func TestPlain(t *testing.T) {
	for data, want := range map[string]Content{
		"": {Format: Text}, `{ "a": 1 }`: {Format: JSON, Text: `{"a":1}`}, "{a": {Format: Text, Text: "{a"}, "\x00\x00\x00a": {Format: Hex, Text: "00 00 00", Truncated: true, Guess: "97", GuessFormat: serde.Int32},
		"\xff": {Format: Hex, Text: "ff"}, "aéééééé": {Format: Text, Text: "aéééé", Truncated: true},
	} {
		want.Bytes = len(data)
		if Plain([]byte(data), Auto, 10) != want {
			t.Errorf("%q: got %+v, want %+v", data, Plain([]byte(data), Auto, 10), want)
		}
	}
	deep := strings.Repeat("[", 1000) + strings.Repeat("]", 1000)
	if got := Plain([]byte(deep), Auto, 1<<20).Indented(); got != deep {
		t.Errorf("got %d bytes for deeply nested JSON, want it unchanged", len(got))
	}
}

func TestCursor(t *testing.T) {
	want := &Cursor{1, 2, 3, 4, map[int32]int64{0: 0, 7: 1 << 62}}
	if got, err := ParseCursor(want.String()); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	for _, text := range []string{"", "!", "AAAAAAA", "_____________w"} {
		if got, err := ParseCursor(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}

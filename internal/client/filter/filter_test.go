package filter

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/serde"
)

// noSchemas is a Source for plain data.
type noSchemas struct{}

func (noSchemas) Decoded(*kgo.Record, serde.Part, bool) (*document.Document, []byte, error) {
	return nil, nil, nil
}

// outcome is true, false, absent, unjudged, or the error that ends a search.
func outcome(ctx context.Context, t *testing.T, text string, r *kgo.Record) string {
	t.Helper()
	f, err := Compile(text)
	if err != nil {
		t.Fatalf("%.200s: got %v, want no error", text, err)
	}
	switch matched, undecided, fatal := NewEvaluator(ctx).Test(f, r, noSchemas{}); {
	case fatal != nil:
		return fatal.Error()
	case IsAbsent(undecided):
		return "absent"
	case undecided != nil:
		return "unjudged"
	default:
		return fmt.Sprint(matched)
	}
}

func TestResults(t *testing.T) {
	r := &kgo.Record{
		Key: []byte("42"), Partition: 2, Offset: 7, Timestamp: time.UnixMilli(1e12),
		Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("old")}, {Key: "trace", Value: []byte("x")}, {Key: "none"}},
		Value: []byte(` {"note": "a \"}\" b", "order": {"total": 100.5, "id": 9007199254740993, "qty": 3}, "ok": true,
			"tags": ["a", {"b": 1}], "gone": null, "huge": 18446744073709551615, "n": [1, 2, 3], "d": 1, "\u0064": 2,
			"items": [{"sku": "x", "parts": [1, 2]}, {"sku": "y", "parts": [3]}]}`),
	}
	for want, filters := range map[string][]string{
		"true": {
			`value.order.total > 100 && key.startsWith("4") && headers.trace == "x"`, `key == "42"`,
			`value.order.id == 9007199254740993`, `value.note == 'a "}" b' && value.ok && value.gone == null`,
			`"tags" in value && size(value) == 9`, `value.tags[1].b == 1 && value.tags.exists(t, t == "a")`,
			`valueText.matches("tot.l")`, `matches(key, "^4" + "2$")`, `headers.none == null && size(headers) == 2`,
			`partition == 2 && offset == 7`, `timestamp == timestamp("2001-09-09T01:46:40Z")`,
			`timestamp + duration("1h") > timestamp && timestamp.getHours("+01:00") == 2 && timestamp.getFullYear() == 2001`,
			`value.order.total * value.order.qty == 301.5`, `offset * 1.5 == 10.5`, `value.order.qty + 1u == 4`,
			`offset / 2 == 3 && offset / 2.0 == 3.5 && offset % 4 == 3 && -offset == -7`, `value.order.total % 2 == 0.5`,
			`value.huge == 18446744073709551615u && value.huge + 1 > value.huge && value.huge - value.huge == 0`,
			`value.d == 2 && value.d + 0 == 2`, `value.n == [1, 2.0, 3u] && value.n + [4] == [1, 2, 3, 4]`,
			`value.tags[1] == {"b": 1} && {"b": 1} == value.tags[1] && value["order"]["qty"] in [1, 3]`,
			`value.items.exists(i, i.parts.all(p, p > 2))`, `value.n.exists_one(n, n > 2)`,
			`value.items.filter(i, size(i.parts) > 1).map(i, i.sku) == ["x"]`, `value.n.map(n, n > 1, n * n) == [4, 9]`,
			`value.items.map(i, [i.sku, i.sku]).all(p, p[0] == p[1])`, `value.order.exists(k, k == "qty")`,
			`value.n.all(value, value > 0)`, `value.missing > 1 || true`, `!(value.note > 1 && false)`,
			`type(value.ok) == bool && type(timestamp) == google.protobuf.Timestamp && type(value.n) == list`,
			`int(key) == 42 && string(offset) == "7" && double(value.order.qty) == 3.0 && int(2.9) == 2 && bytes(key) == b"42"`,
			`(value.ok ? "a" : "b") + "c" == "ac" && size("é") == 1`, `has(value.gone) && !has(value.order.missing)`,
			`key == b"42"`, `key in [42, "42"]`, `key == 42 || key == "42"`, `value.gone in [null]`, `"a" in value.tags`,
		},
		"false": {
			`value.order.id == 9007199254740992`, `value.order.id == 9007199254740992.0`, `has(value.missing)`,
			`value == null`, `value.huge == 18446744073709551614u`, `value.d == 1`, `value.n == [1, 2]`,
			`key in [41, "43"]`, `key == b"43"`, `value.gone != null`, `null in value.n`, `value.n == [1, 2, null]`,
			`0.0 / 0.0 >= 0.0`, `value.n.exists_one(n, n > 1)`,
		},
		"absent": {`value.missing > 1`, `value.gone > 1`, `value.n[3] == 1`, `value.gone.a == 1`, `!value.missing`,
			`value.gone != "Sam"`, `value.gone == "Sam"`, `!(value.gone in ["Sam"])`},
		"unjudged": {
			`value.note > 1`, `value.missing > 1 || value.note > 1`, `offset / 0 == 1`, `int(value.note) == 1`,
			`value.note`, `value.ok.exists(x, true)`, `key.matches(key + "(")`,
			`key == 42`, `key != 42`, `key in [41, 42]`, `key in {42: true}`, `headers.trace == 2`, `value.note == 1`,
			`value.ok == "true"`, `value.n == ["1", "2", "3"]`, `"1" in value.n`, `value.order != "a"`,
		},
	} {
		for _, text := range filters {
			if got := outcome(t.Context(), t, text, r); got != want {
				t.Errorf("%s: got %s, want %s", text, got, want)
			}
		}
	}
}

func TestOtherDataThanJSON(t *testing.T) {
	for _, c := range []struct {
		value        []byte
		filter, want string
	}{
		{nil, `value == null`, "true"},
		{nil, `value.a == 2`, "absent"},
		{[]byte{}, `value == ""`, "true"},
		{[]byte("[INFO] up"), `value.startsWith("[INFO]")`, "true"},
		{[]byte("text"), `value.a == 2`, "absent"},
		{[]byte{0xff}, `value == b"\xff"`, "true"},
		{[]byte{0xff}, `value.a == 2`, "unjudged"},
		{[]byte(`{"a":2,"b":`), `value.a == 2`, "unjudged"},
		{[]byte(`{"a":2,"b":`), `value.a + 0 == 2`, "unjudged"},
		{[]byte(`{"a":2,"b":`), `has(value.a)`, "unjudged"},
	} {
		if got := outcome(t.Context(), t, c.filter, &kgo.Record{Value: c.value}); got != c.want {
			t.Errorf("%s for %q: got %s, want %s", c.filter, c.value, got, c.want)
		}
	}
}

func TestBadFilters(t *testing.T) {
	for text, want := range map[string]string{
		"value.a >": "at character 10", "vlaue == 1": "undeclared reference", "offset + 1": "true or false",
		"key": "names a variable", `keyText.matches("(")`: "missing closing", `partition == "1"`: "(int, string)",
		`timestamp > 2026`: "cannot be applied", `value.lower() == ""`: "undeclared",
		`size() == 1`:                   "cannot be applied",
		`timestamp > timestamp("soon")`: "soon", `offset.a == 1`: "field selection", `has(value)`: "needs a field",
		`value.all(1, true)`: "simple name", `value.all(a, 1)`: "true or false",
		strings.Repeat("[", 500) + "true" + strings.Repeat("]", 500):       "recursion",
		strings.Repeat(" ", 3000):                                          "at most 2000",
		`key.matches("` + strings.Repeat("a{1000}", 200) + `")`:            "too large",
		`key.matches("(?i)` + strings.Repeat("[B-\u07ff]", 300) + `")`:     "too large",
		`key.matches(r"` + strings.Repeat(`\pL`, 500) + `")`:               "too large",
		`key.matches("(?i)` + strings.Repeat("[B-\U0001e942]", 300) + `")`: "too large",
	} {
		if _, err := Compile(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got %v, want an error with %q", text, err, want)
		}
	}
}

// largeRecord has a megabyte: a text, an array of objects, and an object with many members.
func largeRecord() *kgo.Record {
	b := fmt.Appendf(nil, `{"text":"%s","items":[{"n":-1}`, strings.Repeat("a", 600_000))
	for i := range 20_000 {
		b = fmt.Appendf(b, `,{"n":%d}`, i)
	}
	b = append(b, `],"map":{"k":1`...)
	for i := range 20_000 {
		b = fmt.Appendf(b, `,"k%d":1`, i)
	}
	return &kgo.Record{Value: append(b, `},"limit":5}`...)}
}

func TestOrdinaryFiltersFitLargeRecords(t *testing.T) {
	r := largeRecord()
	for _, text := range []string{
		`value.items.all(i, i.n < value.limit * 10000 && size(value.items) > value.items[100].n)`,
		`value.map.all(k, value.map[k] == 1)`,
		`value.items.filter(i, i.n % 2 == 0).map(i, i.n * 2).exists(n, n == 39996)`,
		`value.items.exists(i, [1, 2, 3].filter(x, x > 1).all(x, i.n == 19999))`,
		`valueText.matches("k[0-9]{5}.:1},") && value == value`,
		strings.Repeat(`valueText.contains("zzz") || `, 60) + "true",
	} {
		if got := outcome(t.Context(), t, text, r); got != "true" {
			t.Errorf("%.100s: got %s, want true", text, got)
		}
	}
}

func TestCostlyFiltersAreStopped(t *testing.T) {
	small := &kgo.Record{Value: []byte("[" + strings.Repeat("1,", 200) + "1]")}
	tenfold := "[1]" + strings.Repeat(".map(a,[a,a,a,a,a,a,a,a,a,a])", 12)
	for text, r := range map[string]*kgo.Record{
		tenfold + ".exists(x, x != x)":                                           small,
		tenfold + ".exists(x, x in [x]) || true":                                 small,
		"[1]" + strings.Repeat(`.map(a,{1:a,2:a})`, 30) + ".all(x, x == x)":      small,
		`["ab"]` + strings.Repeat(".map(a,a+a)", 40) + `.exists(x, x == "")`:     small,
		"[[1]]" + strings.Repeat(".map(a,a+a)", 40) + ".exists(x, size(x) == 0)": small,
		"[3]" + strings.Repeat(".map(a,a*a)", 40) + ".exists(x, x == 0)":         small,
		`value.all(a, value.all(b, value.all(c, true)))`:                         small,
		`value.all(a, value.all(b, timestamp.getHours("UTC") >= 0))`:             small,
		`value.all(a, value.all(b, !keyText.matches("x{1000}" + keyText)))`:      small,
		`value.text.matches("(a?){1000}b")`:                                      largeRecord(),
		`value.items.all(i, !valueText.contains("zzz"))`:                         largeRecord(),
		`size(value.items.map(i, value.text)) > 0`:                               largeRecord(),
	} {
		if got := outcome(t.Context(), t, text, r); got != ErrTooCostly.Error() {
			t.Errorf("%.100s: got %s, want %v", text, got, ErrTooCostly)
		}
	}
}

// The type of this expression doubles with each level.
func TestCompilingIsLinear(t *testing.T) {
	text := "[1]" + strings.Repeat(".map(a,{a:a})", 30) + ".exists(x, true)"
	allocations := testing.AllocsPerRun(1, func() {
		if _, err := Compile(text); err != nil {
			t.Error(err)
		}
	})
	if limit := 20 * len(text); allocations > float64(limit) {
		t.Errorf("got %.0f allocations, want at most %d", allocations, limit)
	}
}

// endingContext ends after it has been asked a number of times.
type endingContext struct {
	context.Context
	left int
}

func (c *endingContext) Err() error {
	if c.left--; c.left < 0 {
		return context.Canceled
	}
	return nil
}

func TestEvaluationEndsWithItsContext(t *testing.T) {
	for _, text := range []string{`value.items.all(i, i == i) || true`, `value.text.matches("(a?){100}b") || true`} {
		f, err := Compile(text)
		if err != nil {
			t.Fatal(err)
		}
		_, _, fatal := NewEvaluator(&endingContext{t.Context(), 8}).Test(f, largeRecord(), noSchemas{})
		if !errors.Is(fatal, context.Canceled) {
			t.Errorf("%s: got %v, want %v", text, fatal, context.Canceled)
		}
	}
}

func FuzzFilter(f *testing.F) {
	f.Add(`value.a.map(x, -x / 2).exists(x, x in [1.5, 2u]) || string(value.b) + "" < keyText`, `{"a":[1,2e9],"b":null}`)
	f.Fuzz(func(t *testing.T, text, value string) {
		if _, err := Compile(text); err != nil {
			return
		}
		r := &kgo.Record{Value: []byte(value)}
		if first, again := outcome(t.Context(), t, text, r), outcome(t.Context(), t, text, r); first != again {
			t.Errorf("%s: got %s and then %s, want one result", text, first, again)
		}
	})
}

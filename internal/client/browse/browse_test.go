package browse

import (
	"reflect"
	"strings"
	"testing"

	"millrace/internal/format/serde"
)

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
	want := &Cursor{Counts{1, 5, 6}, 2, 3, 4, map[int32]int64{0: 0, 7: 1 << 62}, [16]byte{1, 15: 255}, 8}
	if got, err := ParseCursor(want.String()); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	for _, text := range []string{"", "!", "AAAAAAA", "_____________w", "AAAAAA.", "AAAAAA.AA", "AAAAAA.AAAA.AA"} {
		if got, err := ParseCursor(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}

func TestHit(t *testing.T) {
	long := strings.Repeat("é", 150)
	for _, c := range []struct{ text, phrase, want string }{
		{"a Refund b", "refund", "a [Refund] b"},
		{long + " word " + long, "word", "…" + long[:22] + " [word] " + long[:198] + "…"},
		{"\u212aK Straße x", "STRASSE", "\u212aK [Straße] x"}, // the Kelvin sign folds to one byte
		{`{"a":1,"b":2}`, `"b" : 2`, `{"a":1,["b":2]}`},
		{`{"city":"M\u00fcnchen"}`, "münchen", `{"city":"[München]"}`},
		{"nothing", "word", ""},
	} {
		phrase, _ := ParsePhrase(c.phrase)
		got := ""
		if hit := (&Search{Highlights: []*Phrase{phrase}}).hitIn("value", []byte(c.text)); hit != nil {
			got = hit.Before + "[" + hit.Text + "]" + hit.After
		}
		if got != c.want {
			t.Errorf("%q in %q: got %q, want %q", c.phrase, c.text, got, c.want)
		}
	}
}

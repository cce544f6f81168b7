package avro

import (
	"fmt"
	"strings"
	"testing"
)

// An empty kind means compatible. cmd/dev/avrooracle checks the rules; these cases check paths and wording.
var comparisons = []struct{ reader, writer, kind, path, summary, message string }{
	{reader: `"double"`, writer: `["int","long","float"]`},
	{reader: linkedList, writer: linkedList},
	{reader: record(`{"name":"b","type":"long","aliases":["a"]}`), writer: record(`{"name":"a","type":"int"}`)},
	{reader: `{"type":"enum","name":"E","symbols":["A"],"default":"A"}`, writer: `{"type":"enum","name":"n.E","symbols":["B"]}`},
	{record(`{"name":"a","type":{"type":"array","items":"int"}}`), record(`{"name":"a","type":{"type":"array","items":"long"}}`),
		typeMismatch, "/fields/0/type/items", "reader type: int not compatible with writer type: long", `field "a": the reader's int cannot read the writer's long`},
	{record(`{"name":"a","type":["null","int"]}`), record(), missingDefault, "/fields/0", "a", `give the field a "default"`},
	{`["null",` + record(`{"name":"a","type":"int"}`) + `]`, record(),
		missingUnionBranch, "/", "reader union lacking writer type: record", `field "a": the reader's field has no default`},
	{`["null","int"]`, `["null","string"]`, missingUnionBranch, "/1", "reader union lacking writer type: string", "[null, int] has no branch for the writer's string"},
	{`{"type":"fixed","name":"F","size":1}`, `{"type":"fixed","name":"n.G","size":1}`, nameMismatch, "/name", "expected: n.G", `add "n.G" to the reader's "aliases"`},
	{`{"type":"fixed","name":"F","size":1}`, `{"type":"fixed","name":"F","size":2}`, fixedSizeMismatch, "/size", "expected: 2, found: 1", "keep the size"},
	{`{"type":"enum","name":"E","symbols":["A"]}`, `{"type":"enum","name":"E","symbols":["C","A","B"]}`, missingEnumSymbols, "/symbols", "[B, C]", "lacks the writer's symbols [B, C]"},
	{record(`{"name":"a","type":"int","aliases":["b"]}`), record(`{"name":"a","type":"int"}`, `{"name":"b","type":"int"}`), ambiguousAlias, "/fields/0", "", "remove the alias"},
	{"[" + repeat(smallUnion, `{"type":"fixed","name":"F%[1]d","size":1}`) + `,{"type":"record","name":"Other","fields":[{"name":"a","type":"int","aliases":["b"]}]}]`,
		record(`{"name":"a","type":"int"}`, `{"name":"b","type":"int"}`), ambiguousAlias, "/fields/0", "", "remove the alias"},
}

func TestCanRead(t *testing.T) {
	for _, c := range comparisons {
		got := mustParse(t, c.reader).CanRead(mustParse(t, c.writer))
		if c.kind == "" && len(got) == 0 {
			continue
		}
		if len(got) != 1 || got[0].Kind != c.kind || got[0].Path != c.path || got[0].Summary != c.summary || !strings.Contains(got[0].Message, c.message) {
			t.Errorf("got %+v, want %+v", got, c)
		}
	}
}

func TestLargeComparisonsEnd(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	wide := "[" + repeat(5000, `{"type":"record","name":"R%[1]d","fields":[]}`) + "]"
	for _, text := range []string{wide, doubling(90, "")} {
		if got := mustParse(t, text).CanRead(mustParse(t, text)); len(got) > 0 {
			t.Errorf("%s against itself: got %+v, want no incompatibility", shorten(text), got)
		}
	}
	// The one fault is on 2^90 paths.
	changed := strings.Replace(doubling(90, ""), `"fields":[]`, `"fields":[{"name":"x","type":"int"}]`, 1)
	if got := mustParse(t, changed).CanRead(mustParse(t, doubling(90, ""))); len(got) != 1 {
		t.Errorf("got %d incompatibilities, want 1", len(got))
	}
	// All branches have the same simple name, so each is compared with each.
	sameNames := func(size int) string {
		return "[" + repeat(1000, fmt.Sprintf(`{"type":"fixed","name":"n%%[1]d.F","size":%d}`, size)) + "]"
	}
	if got := mustParse(t, sameNames(1)).CanRead(mustParse(t, sameNames(2))); len(got) != 1 || got[0].Kind != tooComplex {
		t.Errorf("got %+v, want %s", got, tooComplex)
	}
}

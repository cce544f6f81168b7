package schematext

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"millrace/internal/format/schema"
)

func without(lines []Line, op Op) (texts []string) {
	for _, l := range lines {
		if l.Op != op {
			texts = append(texts, l.Text)
		}
	}
	return texts
}

// commonLength is the length of a longest common subsequence, by dynamic programming.
func commonLength(a, b []string) int {
	row := make([]int, len(b)+1)
	for _, x := range a {
		above := slices.Clone(row)
		for j, y := range b {
			row[j+1] = max(row[j], above[j+1])
			if x == y {
				row[j+1] = above[j] + 1
			}
		}
	}
	return row[len(b)]
}

func TestDiffIsCompleteAndMinimal(t *testing.T) {
	texts := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c", ""}), 0, 30)
	rapid.Check(t, func(t *rapid.T) {
		from, to := texts.Draw(t, "from"), texts.Draw(t, "to")
		lines := Diff(from, to)
		if !slices.Equal(without(lines, Added), from) || !slices.Equal(without(lines, Removed), to) {
			t.Fatalf("got %q, want the lines of both texts", lines)
		}
		if want := len(from) + len(to) - commonLength(from, to); len(lines) != want {
			t.Fatalf("got %d lines, want %d: %q", len(lines), want, lines)
		}
	})
}

func TestDiffOfUnrelatedTexts(t *testing.T) {
	from, to := slices.Repeat([]string{"a"}, 50_000), slices.Repeat([]string{"b"}, 50_000)
	if lines := Diff(from, to); !slices.Equal(without(lines, Added), from) || !slices.Equal(without(lines, Removed), to) {
		t.Errorf("got %d lines that do not give the two texts, want 100000 that do", len(lines))
	}
}

func TestPretty(t *testing.T) {
	deep := strings.Repeat("[", 9000) + strings.Repeat("]", 9000)
	for _, c := range []struct {
		format     schema.Type
		text, want string
	}{
		{schema.Avro, `{"z":1.0,"a":["<\"["]}`, "{\n  \"z\": 1.0,\n  \"a\": [\n    \"<\\\"[\"\n  ]\n}"},
		{schema.JSON, `{"broken`, `{"broken`},
		{schema.JSON, deep, deep},
		{schema.Protobuf, "message A {\r\n}\r\n", "message A {\n}"},
	} {
		if got := Pretty(c.format, c.text); got != c.want {
			t.Errorf("Pretty(%.40q): got %.80q, want %.80q", c.text, got, c.want)
		}
	}
}

package movecmd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"millrace/cmd/millrace/internal/cli"
)

// TestPlanFiles reads plans in several encodings, and malformed ones.
func TestPlanFiles(t *testing.T) {
	const plan = `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2,1],"log_dirs":["any","any"]}]}`
	wide := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(plan + "\r\n")) {
		wide = append(wide, byte(u), byte(u>>8))
	}
	s := &cli.Session{}
	for name, c := range map[string]struct{ text, wrong string }{
		"plain":                {plan, ""},
		"mark and CRLF":        {"\ufeff" + strings.ReplaceAll(plan, ",", ",\r\n"), ""},
		"UTF-16":               {string(wide), ""},
		"what --generate says": {"Current partition replica assignment\n{\"version\":1,\"partitions\":[]}\n\n" + proposed + "\n" + plan + "\n", ""},
		"no plan":              {"replicas: 1", "not a plan"},
		"empty":                {"", "not a plan"},
		"another version":      {`{"version":2,"partitions":[]}`, "version 2"},
		"no replicas":          {`{"partitions":[{"topic":"t","partition":0}]}`, "entry 1 has no replicas"},
		"empty replicas":       {`{"partitions":[{"topic":"t","partition":0,"replicas":[]}]}`, "t-0 has no replicas"},
		"misspelt key":         {strings.Replace(plan, `"partition"`, `"partiton"`, 1), `the key is "partition", not "partiton"`},
		"null partition":       {strings.Replace(plan, `:0`, `:null`, 1), `null in "partition"`},
		"null replica":         {strings.Replace(plan, `[2,1]`, `[2,null]`, 1), `null in "replicas"`},
		"further key":          {strings.Replace(plan, `"log_dirs"`, `"comment"`, 1), ""},
		"no topic":             {`{"partitions":[{"partition":0,"replicas":[1]}]}`, "entry 1 has no topic"},
		"twice":                {strings.Replace(plan, "]}]}", `]},{"topic":"t","partition":0,"replicas":[1]}]}`, 1), "t-0 is listed twice"},
	} {
		file := filepath.Join(t.TempDir(), "plan.json")
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := readPlan(s, file)
		switch {
		case c.wrong == "" && (err != nil || len(got.Partitions) != 1 || !slices.Equal(got.Partitions[0].Replicas, []int32{2, 1})):
			t.Errorf("%s: %+v, %v", name, got, err)
		case c.wrong != "" && (err == nil || !strings.Contains(err.Error(), c.wrong)):
			t.Errorf("%s: %v, want %q", name, err, c.wrong)
		}
	}
}

package main

import (
	"os"
	"strings"
	"testing"

	"millrace/net/wire"
	"millrace/node"
)

func TestPagesAreUpToDate(t *testing.T) {
	pages, err := generate("../../..")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range pages {
		if got, err := os.ReadFile("../../../" + name); string(got) != want {
			t.Errorf("%s is stale (read error: %v): run go generate ./node", name, err)
		}
	}
}

func TestEveryServedAPIHasANote(t *testing.T) {
	for line := range strings.Lines(page(node.Served(), wire.APIs())) {
		if strings.HasSuffix(line, "| |\n") {
			t.Errorf("got the row %q, want a note from groups.go", line)
		}
	}
}

func TestLevelTable(t *testing.T) {
	if got, want := levelTable(), "needs no higher level |\n| 14 | concurrent requests of the old AlterConfigs API"; !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant %q in it", got, want)
	}
}

// TestEveryAPIHasItsPlace: what is served is told with its versions, once, also when no group has it; what is not, below.
func TestEveryAPIHasItsPlace(t *testing.T) {
	fetch, other, gone := wire.API{Key: 1, Name: "Fetch", Min: 4, Max: 18}, wire.API{Key: 900, Name: "Other", Max: 0}, wire.API{Key: 0, Name: "Produce"}
	served, missing, _ := strings.Cut(page([]wire.API{fetch, other}, []wire.API{gone, fetch, other}), "## Not supported")
	if strings.Count(served, "| Fetch 4–18 |") != 1 || strings.Count(served, "| Other 0 |") != 1 || strings.Contains(served, "| Produce") {
		t.Errorf("served: %s", served)
	}
	if !strings.HasSuffix(missing, "\nProduce.\n") {
		t.Errorf("not served: %s", missing)
	}
}

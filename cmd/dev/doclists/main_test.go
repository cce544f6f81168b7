package main

import (
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"
)

var checkout = os.DirFS("../../..")

func mustRead(t *testing.T, name string) string {
	t.Helper()
	text, err := readText(checkout, name)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestListsAreUpToDate(t *testing.T) {
	for _, p := range parts {
		want, err := p.updated(checkout)
		if err != nil {
			t.Fatal(err)
		}
		if mustRead(t, p.file) != want {
			t.Errorf("%s is stale: run go run ./cmd/dev/doclists", p.file)
		}
	}
}

func TestIndexLinksEveryPage(t *testing.T) {
	index := mustRead(t, "docs/README.md")
	for _, pattern := range []string{"docs/*.md", "docs/deploy/*.md", "docs/internals/*.md", "docs/testing/*.md"} {
		pages, err := fs.Glob(checkout, pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("%s: got %d pages and error %v, want some pages", pattern, len(pages), err)
		}
		for _, page := range pages {
			link := "](" + strings.TrimPrefix(page, "docs/")
			if page != "docs/README.md" && !strings.Contains(index, link) {
				t.Errorf("docs/README.md has no link to %s, want one in its tables", page)
			}
		}
	}
}

func TestArchitectureHasARowForEveryRole(t *testing.T) {
	page := mustRead(t, "docs/architecture.md")
	dirs, err := productPackages(checkout, "internal")
	if err != nil || len(dirs) == 0 {
		t.Fatalf("got %d directories in internal and error %v, want some directories", len(dirs), err)
	}
	for _, dir := range dirs {
		if !strings.Contains(page, "| `"+path.Base(dir)+"` |") {
			t.Errorf("docs/architecture.md has no row for %s, want one in the table of directories", dir)
		}
	}
}

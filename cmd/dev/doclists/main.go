package main

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// part is the generated text between two markers of a hand-written file.
type part struct {
	file       string
	begin, end string
	generate   func(repository fs.FS) (string, error)
}

// The markers in a Markdown page.
const (
	pageBegin = "<!-- Written by `go run ./cmd/dev/doclists`: do not edit. -->\n\n"
	pageEnd   = "\n<!-- End of the generated part. -->\n"
)

var parts = []part{
	{"README.md", pageBegin, pageEnd, headlineFigures},
	{"docs/sizing.md", "the whole cluster needs:\n\n" + pageBegin, pageEnd, sizingCosts},
	{"docs/sizing.md", "## Examples\n\n" + pageBegin, pageEnd, sizingExamples},
	{"docs/health.md", pageBegin, pageEnd, healthKinds},
	{"node/doc.go", "// cmd/dev/doclists writes this list from the package comments below internal:\n//\n", "//\n", brokerPackages},
}

func main() {
	root := flag.String("root", ".", "the directory of the module")
	flag.Parse()
	if err := write(*root); err != nil {
		fmt.Fprintln(os.Stderr, "doclists:", err)
		os.Exit(1)
	}
}

func write(root string) error {
	for _, p := range parts {
		text, err := p.updated(os.DirFS(root))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(root, p.file), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// updated returns the whole file, with the part up to date.
func (p part) updated(repository fs.FS) (string, error) {
	text, err := readText(repository, p.file)
	if err != nil {
		return "", err
	}
	before, rest, _ := strings.Cut(text, p.begin)
	_, after, found := strings.Cut(rest, p.end)
	if !found {
		return "", fmt.Errorf("%s lacks the markers %q and %q", p.file, p.begin, p.end)
	}
	generated, err := p.generate(repository)
	if err != nil {
		return "", fmt.Errorf("%s: %w", p.file, err)
	}
	return before + p.begin + generated + p.end + after, nil
}

// readText reads a file with the line endings of Unix, which a checkout on Windows may have converted.
func readText(repository fs.FS, name string) (string, error) {
	text, err := fs.ReadFile(repository, name)
	return strings.ReplaceAll(string(text), "\r\n", "\n"), err
}

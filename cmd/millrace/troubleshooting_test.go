package main

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// TestTroubleshootingQuotesTheCode checks that each message in the first column of docs/troubleshooting.md is part of a string
// literal, so that a reworded message cannot leave the page behind.
func TestTroubleshootingQuotesTheCode(t *testing.T) {
	if testing.Short() {
		t.Skip("reads all source files")
	}
	page, err := os.ReadFile("../../docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile("(?m)^\\| `([^`]+)`").FindAllStringSubmatch(string(page), -1)
	if len(rows) < 40 {
		t.Fatalf("found %d messages, want at least 40", len(rows))
	}
	literals := sourceStringLiterals(t, "../..")
	for _, row := range rows {
		if !strings.Contains(literals, row[1]) {
			t.Errorf("docs/troubleshooting.md quotes %q, which is in no string literal", row[1])
		}
	}
}

// sourceStringLiterals returns the string literals of the non-test Go files below root, separated by newlines.
func sourceStringLiterals(t *testing.T, root string) string {
	t.Helper()
	var literals []string
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		name := entry.Name()
		if entry.IsDir() && (name == "build" || name == "testdata" || strings.HasPrefix(name, ".")) {
			return filepath.SkipDir
		}
		if entry.IsDir() || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return nil
		}
		source, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(path, -1, len(source)), source, nil, 0)
		for {
			_, kind, literal := s.Scan()
			if kind == token.EOF {
				return nil
			}
			if kind != token.STRING {
				continue
			}
			text, err := strconv.Unquote(literal)
			if err != nil {
				return err
			}
			literals = append(literals, text)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(literals, "\n")
}

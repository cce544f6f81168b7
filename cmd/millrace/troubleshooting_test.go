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

// TestTroubleshootingQuotesTheCode checks that each message in the first column of the troubleshooting pages is part of a string
// literal, so that a reworded message cannot leave the manual behind.
func TestTroubleshootingQuotesTheCode(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("reads all source files")
	}
	pages, err := filepath.Glob("../../docs/troubleshooting*.md")
	if err != nil {
		t.Fatal(err)
	}
	firstCell, quoted := regexp.MustCompile("(?m)^\\| `[^|]+"), regexp.MustCompile("`([^`]+)`")
	literals := sourceStringLiterals(t, "../..")
	messages := 0
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, cell := range firstCell.FindAllString(string(text), -1) {
			for _, message := range quoted.FindAllStringSubmatch(cell, -1) {
				messages++
				if !strings.Contains(literals, message[1]) {
					t.Errorf("docs/%s quotes %q, which is in no string literal", filepath.Base(page), message[1])
				}
			}
		}
	}
	if messages < 150 {
		t.Errorf("found %d messages, want at least 150", messages)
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

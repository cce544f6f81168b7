package millracetest

import (
	"go/scanner"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"millrace/internal/testkit/failtest"
	"millrace/internal/testkit/verdict"
)

// TestReportsNameNoTermOfTheCommand reads the texts in the source of the analysis and the harness.
func TestReportsNameNoTermOfTheCommand(t *testing.T) {
	term := regexp.MustCompile(`--[a-z]+|SIG[A-Z]+|MILLRACE_[A-Z]+|status 0|check command`)
	// Chaos has no calm run and no generated keys, and always restarts.
	unreachable := regexp.MustCompile(`--calm|--keys|--restart|^"MILLRACE_CHAOS_FAULTS"$|^"status 0"$`)
	files, _ := filepath.Glob("../internal/testkit/verdict/*.go")
	more, _ := filepath.Glob("../internal/testkit/verdict/*/*.go")
	texts := 0
	for _, file := range append(files, more...) {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(file, "_test.go") || strings.HasPrefix(string(source), "//go:build") {
			continue
		}
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(file, -1, len(source)), source, nil, 0)
		for _, kind, text := s.Scan(); kind != token.EOF; _, kind, text = s.Scan() {
			if kind != token.STRING || !term.MatchString(text) || unreachable.MatchString(text) {
				continue
			}
			texts++
			if got := inGo.Replace(text); term.MatchString(got) {
				t.Errorf("%s: got %s, want a replacement for %s in inGo", file, got, term.FindString(got))
			}
		}
	}
	if texts < 40 {
		t.Errorf("got %d texts with a term of the command, want at least 40", texts)
	}
}

func TestRunWithoutEvidenceFailsTheTest(t *testing.T) {
	skip := verdict.Skip{Check: verdict.CheckLoss, Needed: true, Reason: "no fault reached the program"}
	report := &verdict.Report{Inconclusive: true, Skipped: []verdict.Skip{skip}}
	failtest.Want(t, func(t *failtest.T) { publish(t, report) }, "INCONCLUSIVE  no fault reached the program")
}

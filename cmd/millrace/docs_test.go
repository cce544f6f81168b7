package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
	"millrace/node/config"
)

// typed takes a line of a shell apart, up to what is not for the command.
func typed(line string) []string {
	var words []string
	for _, w := range regexp.MustCompile(`'[^']*'|\S+`).FindAllString(line, -1) {
		if strings.ContainsAny(w[:1], "#&|<>") {
			break
		}
		words = append(words, strings.Trim(w, "'"))
	}
	return words
}

// manual lists the Markdown pages of the repository's root and of docs, including its subdirectories.
func manual(t *testing.T) []string {
	t.Helper()
	pages := []string{"../../README.md", "../../CONTRIBUTING.md", "../../CHANGELOG.md", "../../SECURITY.md"}
	err := filepath.WalkDir("../../docs", func(path string, _ os.DirEntry, err error) error {
		if strings.HasSuffix(path, ".md") {
			pages = append(pages, path)
		}
		return err
	})
	if err != nil || len(pages) < 10 {
		t.Fatal(pages, err)
	}
	return pages
}

// TestDocsLinks follows the links between the pages, also to their headings.
func TestDocsLinks(t *testing.T) {
	skipTextCheck(t)
	t.Parallel()
	link, heading := regexp.MustCompile(`\]\(([^)#\s]*)(?:#([^)\s]+))?\)`), regexp.MustCompile(`(?m)^#+ (.*)$`)
	punctuation := regexp.MustCompile(`[^\w -]`)
	for _, page := range manual(t) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range link.FindAllStringSubmatch(string(text), -1) {
			if strings.Contains(l[1], "://") {
				continue
			}
			to := page
			if l[1] != "" {
				to = filepath.Join(filepath.Dir(page), l[1])
			}
			if _, err := os.Stat(to); err != nil {
				t.Errorf("%s: %v", page, err)
			}
			if l[2] == "" {
				continue
			}
			text, err := os.ReadFile(to)
			there := false
			for _, h := range heading.FindAllStringSubmatch(string(text), -1) {
				name := punctuation.ReplaceAllString(strings.ToLower(h[1]), "")
				there = there || strings.ReplaceAll(name, " ", "-") == l[2]
			}
			if !there {
				t.Errorf("%s: %s has no heading %s, %v", page, to, l[2], err)
			}
		}
	}
}

// TestDocsProperties checks the examples of listeners as the start of a broker does.
func TestDocsProperties(t *testing.T) {
	examples := 0
	for _, page := range manual(t) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range regexp.MustCompile("(?ms)^```\n(listeners=.*?)^```").FindAllStringSubmatch(string(text), -1) {
			examples++
			p, err := config.ParseProperties([]byte(block[1]))
			if err != nil {
				t.Fatal(err)
			}
			_, unknown, err := config.CheckProperties(p)
			if idle := config.Unheard(p, unknown); err != nil || len(idle) > 0 {
				t.Errorf("%s: without effect: %q, %v", page, idle, err)
			}
			if err := config.CheckSecurity(p); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
	}
	if examples < 2 {
		t.Errorf("%d examples were found", examples)
	}
}

// TestDocsCommands reads the command lines of the README and the pages as the command does: each line of a block must be one that
// can be pasted, and a command that a sentence names must be there, with its flags.
func TestDocsCommands(t *testing.T) {
	skipTextCheck(t)
	t.Parallel()
	block, named := regexp.MustCompile(`^(?:\$ )?millrace ([^:].*)`), regexp.MustCompile("`millrace ([^`]+)`")
	lines := 0
	// Reading a line builds the whole command tree, and the pages repeat many lines.
	type reading struct {
		line  string
		whole bool
	}
	valid := map[reading]bool{}
	for _, page := range manual(t) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		inside := false
		for line := range strings.Lines(string(text)) {
			if strings.HasPrefix(line, "```") {
				inside = !inside
			}
			commands := named.FindAllStringSubmatch(line, -1)
			if inside {
				commands = block.FindAllStringSubmatch(line, -1)
			}
			for _, c := range commands {
				lines++
				if valid[reading{c[1], inside}] {
					continue
				}
				err := readTyped(typed(c[1]), inside)
				valid[reading{c[1], inside}] = err == nil
				if err != nil {
					t.Errorf("%s: millrace %s: %v", filepath.Base(page), c[1], err)
				}
			}
		}
	}
	if lines < 100 {
		t.Errorf("%d commands were found", lines)
	}
}

// readTyped finds the command and reads its flags, and its arguments, too, when the line is whole.
func readTyped(words []string, whole bool) error {
	root := rootCommand(cli.NewSession(cli.Streams{}))
	root.InitDefaultCompletionCmd()
	c, rest, err := root.Find(words)
	if err != nil {
		return err
	}
	var open *pflag.ValueRequiredError // a sentence may leave the value out
	switch err := c.ParseFlags(rest); {
	case errors.Is(err, pflag.ErrHelp):
		whole = false
	case err != nil && (whole || !errors.As(err, &open)):
		return err
	}
	switch args := c.Flags().Args(); {
	case c.HasSubCommands() && len(args) > 0:
		return fmt.Errorf("unknown command %q", args[0])
	case whole:
		return c.ValidateArgs(args)
	}
	return nil
}

// skipTextCheck skips a test of text under -short. The race detector makes it take minutes, and has nothing to find in it.
func skipTextCheck(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it only reads text")
	}
}

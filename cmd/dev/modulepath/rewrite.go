package main

import (
	"bytes"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// rewriter replaces the module's path. The first path is also the name of the binary and of its directories, so it is
// replaced only where its context shows that it is an import path.
type rewriter struct {
	from, to string
	// contexts have two groups: the text before the path, and the text after it.
	contexts []*regexp.Regexp
}

// newRewriter takes the files of the repository, to learn which directories have packages.
func newRewriter(from, to string, files []string) *rewriter {
	directories := map[string]bool{}
	for _, name := range files {
		if top, _, nested := strings.Cut(strings.TrimPrefix(name, ".ci/"), "/"); nested && strings.HasSuffix(name, ".go") {
			directories[regexp.QuoteMeta(top)] = true
		}
	}
	packages := strings.Join(slices.Sorted(maps.Keys(directories)), "|")
	r := &rewriter{from: from, to: to}
	for _, context := range [][2]string{
		{`^|[^\w/.-]`, `/(?:` + packages + `)(?:\b|_test)`}, // a package below the root
		{`^[ +-]?\s*(?:import )?(?:\w+ )?"`, `"$`},          // an import of the root, in code, pages and planted bugs
		{`^module `, `(?:/\w+)?$`},                          // go.mod
		{`^\t|^require |^replace `, ` (?:v0\.0\.0|=>)`},     // a nested module's go.mod
		{` -require=| "?-replace=`, `[@=]`},                 // go mod edit
		{`^const module = "`, `/?"$`},                       // tools
	} {
		pattern := "(" + context[0] + ")" + regexp.QuoteMeta(from) + "(" + context[1] + ")"
		r.contexts = append(r.contexts, regexp.MustCompile(pattern))
	}
	return r
}

// rewrite returns a file's text with the new path.
func (r *rewriter) rewrite(text []byte) []byte {
	// The new path may contain the old one, so a marker stands for it until no context matches any more.
	const marker = "\x00"
	out := make([]byte, 0, len(text))
	for line := range bytes.Lines(text) {
		content := bytes.TrimRight(line, "\r\n")
		ending := line[len(content):]
		if bytes.HasPrefix(bytes.TrimSpace(content), []byte(`return "`)) { // it has the form of a named import
			out = append(out, line...)
			continue
		}
		for _, context := range r.contexts {
			for bytes.Contains(content, []byte(r.from)) && context.Match(content) {
				content = context.ReplaceAll(content, []byte("${1}"+marker+"${2}"))
			}
		}
		out = append(out, bytes.ReplaceAll(content, []byte(marker), []byte(r.to))...)
		out = append(out, ending...)
	}
	return out
}

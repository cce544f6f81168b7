package apply

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"millrace/internal/client/admin"
	"millrace/internal/system/textfile"
)

// stdinName stands for standard input in messages.
const stdinName = "stdin"

// Load reads files, the YAML files below directories, and stdin for "-". It also reads the secrets and schemas that they refer to.
func Load(paths []string, stdin io.Reader) (*Spec, error) { return loadAll(paths, stdin, false) }

// LoadForDryRun is Load, but accepts that secrets are missing. The result can then be planned, but not applied.
func LoadForDryRun(paths []string, stdin io.Reader) (*Spec, error) {
	return loadAll(paths, stdin, true)
}

func loadAll(paths []string, stdin io.Reader, dryRun bool) (*Spec, error) {
	spec := &Spec{arguments: paths}
	r := &reader{budget: maxValues, declared: map[ID]*item{}, topics: map[string]*item{}, used: map[string]bool{}, dryRun: dryRun}
	loaded := map[string]bool{}
	for _, path := range paths {
		names, skipped, err := expand(path)
		spec.Skipped = append(spec.Skipped, skipped...)
		if err == nil && len(names) == 0 {
			err = fmt.Errorf("%s has no file that ends in .yaml or .yml", path)
		}
		if err != nil {
			r.problems = append(r.problems, err.Error())
		}
		for _, name := range names {
			resolved := realPath(name)
			if loaded[resolved] || r.budget < 0 {
				continue
			}
			loaded[resolved], r.used[resolved] = true, true
			r.load(name, stdin)
			if other := spec.fileOf(r.file.owner); other != nil && other.owner != "" {
				r.failAt(1, "%s has the owner %s too; each file needs an owner of its own", other.path, other.owner)
			}
			spec.files = append(spec.files, r.file)
		}
	}
	if len(r.problems) == 0 {
		r.linkSchemas(spec)
	}
	if len(r.problems) > 0 {
		return nil, &admin.Error{Kind: admin.Invalid, Message: listProblems(r.problems), Hint: "nothing was changed; docs/apply.md describes the format"}
	}
	spec.Skipped = slices.DeleteFunc(spec.Skipped, func(s Skipped) bool { return r.used[realPath(s.Path)] })
	return spec, nil
}

// maxMarks limits the memory of the YAML parser, which builds a whole document before anything can count its nodes.
const maxMarks = 1_000_000

const largeFile = 512 << 10

// countMarks counts the characters that can begin an entry or a comment, or end a document.
// Each accounts for at most two nodes. Those in strings count too, since only a parser can tell them apart.
func countMarks(text []byte) int {
	n := bytes.Count(text, []byte("\n..."))
	for i, c := range text {
		switch c {
		case ':', ',', '[', '{', '?', '#':
			n++
		case '-':
			inWord := i+1 < len(text) && text[i+1] > ' ' && text[i+1] <= '~'
			if !inWord {
				n++
			}
		}
	}
	return n
}

// load parses a file into r.file.
func (r *reader) load(name string, stdin io.Reader) {
	r.file = &file{path: name}
	if name == "-" {
		r.file.path = stdinName
	}
	text, err := textfile.ReadInput(name, stdin)
	if err != nil {
		r.problems = append(r.problems, err.Error())
		return
	}
	if n := countMarks(text); n > maxMarks {
		r.failAt(1, "the file is too large: it has %d of YAML's punctuation marks, and the limit is %d; divide it, or move its schemas to files", n, maxMarks)
		return
	}
	if len(text) > largeFile { // the collector would otherwise let the next file or the plan double the parser's memory
		defer runtime.GC()
	}
	r.file.name, r.file.location = locate(name)
	r.file.endMarkers, r.file.complete = findEndMarkers(text)
	before := len(r.problems)
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			r.problems = append(r.problems, r.file.path+":"+explainSyntax(err, text))
			return
		}
		if top := document.Content[0]; !isNull(top) {
			r.document(top)
		}
	}
	if r.file.owner == "" && len(r.problems) == before {
		r.failAt(1, "the file is empty or states no owner; begin it with a line such as `owner: shop`")
	}
}

// findEndMarkers also reports whether a marker is the last content.
func findEndMarkers(text []byte) (lines []int, last bool) {
	number := 0
	for line := range bytes.Lines(text) {
		number++
		line, _, _ = bytes.Cut(line, []byte("#"))
		line = bytes.TrimRight(line, " \t\r\n")
		if len(line) == 0 {
			continue
		}
		last = string(line) == "..."
		if last {
			lines = append(lines, number)
		}
	}
	return lines, last
}

var (
	syntaxLine    = regexp.MustCompile(`^yaml: (?:line (\d+): )?`)
	unknownAnchor = regexp.MustCompile(`unknown anchor '(.*)' referenced`)
	tabIndent     = regexp.MustCompile(`(?m)^ *\t`)
)

// explainSyntax returns "LINE: CAUSE". It omits the name of an unknown anchor, which may be a password that begins with *.
func explainSyntax(err error, text []byte) string {
	lineAt := func(offset int) int { return 1 + bytes.Count(text[:max(offset, 0)], []byte("\n")) }
	message := err.Error()
	if m := unknownAnchor.FindStringSubmatch(message); m != nil {
		return fmt.Sprintf("%d: an alias refers to no anchor; quote a value that begins with *", lineAt(bytes.Index(text, []byte("*"+m[1]))))
	}
	blamesTab := strings.Contains(message, "tab character") || strings.Contains(message, "cannot start any token")
	if at := tabIndent.FindIndex(text); at != nil && blamesTab {
		return fmt.Sprintf("%d: the line is indented with a tab; YAML requires spaces", lineAt(at[0]))
	}
	if m := syntaxLine.FindStringSubmatch(message); m != nil && m[1] != "" {
		return m[1] + ": invalid YAML: " + message[len(m[0]):]
	}
	return "1: invalid YAML: " + strings.TrimPrefix(message, "yaml: ")
}

package apply

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"millrace/node/config"
)

const (
	// maxValues limits the expansion of aliases. A long scalar counts once for every bytesPerValue.
	maxValues     = 2_000_000
	bytesPerValue = 64
	maxMergeDepth = 16
	// maxItems limits what all files declare, and so the memory of a plan. An item counts once more for every bytesPerItem.
	maxItems     = 100_000
	bytesPerItem = 256
	// After maxReadProblems the rest of the input is not read. A problem can quote the input, so it has a limit too.
	maxReadProblems = 1000
	maxProblemRunes = 2000
)

// reader walks YAML nodes, and collects the problems with their positions. It takes scalars as they are written, so that YAML's
// implicit types never change a value.
type reader struct {
	file     *file
	problems []string
	budget   int
	declared map[ID]*item
	items    int
	// topics has the declared topics by their names with _ for each dot, which brokers do not tell apart.
	topics map[string]*item
	// used has the real paths of the files that were read.
	used map[string]bool
	// dryRun means that secrets may be missing.
	dryRun bool
}

func (r *reader) failAt(line int, format string, args ...any) {
	if r.budget < 0 { // later problems are consequences
		return
	}
	for i, arg := range args {
		if text := fmt.Sprint(arg); inlineSecret.MatchString(text) {
			args[i] = inlineSecret.ReplaceAllString(text, "${1}"+hiddenValue)
		}
	}
	r.problems = append(r.problems, fmt.Sprintf("%s:%d: %.*s", r.file.path, line, maxProblemRunes, fmt.Sprintf(format, args...)))
	if len(r.problems) >= maxReadProblems {
		r.budget = -1
	}
}

func (r *reader) fail(n *yaml.Node, format string, args ...any) { r.failAt(n.Line, format, args...) }

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }

func target(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// visit follows an alias and charges the budget. It returns nil for a node that must not be read.
func (r *reader) visit(n *yaml.Node) *yaml.Node {
	to := target(n)
	cost := 1 + len(to.Value)/bytesPerValue
	if cost > r.budget {
		r.fail(n, "the input is too large: with its aliases expanded, it has more than %d values", maxValues)
		r.budget = -1
		return nil
	}
	r.budget -= cost
	if to.Style&yaml.TaggedStyle != 0 && to.Tag != "!!str" {
		r.fail(n, "YAML tags are not supported; quote a value that begins with !")
		return nil
	}
	return to
}

// pair is an entry of a mapping.
type pair struct {
	name       string
	key, value *yaml.Node
}

// pairs returns the entries of a mapping, with those of merge keys. Null is an empty mapping.
func (r *reader) pairs(n *yaml.Node, what string) []pair { return r.merged(n, what, 0) }

func (r *reader) merged(at *yaml.Node, what string, depth int) (list []pair) {
	n := r.visit(at)
	switch {
	case n == nil || isNull(n):
		return nil
	case n.Kind != yaml.MappingNode:
		r.fail(at, "%s must be a mapping of KEY: VALUE", what)
		return nil
	case depth > maxMergeDepth:
		r.fail(at, "merge keys are nested more than %d deep", maxMergeDepth)
		r.budget = -1
		return nil
	}
	lines := map[string]int{}
	var inherited []pair
	for i := 0; i < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		name := r.scalar(key, "a key")
		if first, seen := lines[name]; seen {
			r.fail(key, "duplicate key %q; it is also on line %d", shownKey(name), first)
			continue
		}
		lines[name] = key.Line
		if key.ShortTag() != "!!merge" {
			list = append(list, pair{name, key, value})
			continue
		}
		for _, source := range r.oneOrMore(value) {
			inherited = append(inherited, r.merged(source, "the value of <<", depth+1)...)
		}
	}
	for _, p := range inherited {
		if _, overridden := lines[p.name]; !overridden {
			lines[p.name] = p.key.Line
			list = append(list, p)
		}
	}
	return list
}

// handlers has a function for each key that a mapping may have.
type handlers map[string]func(*yaml.Node)

func (r *reader) fields(n *yaml.Node, what string, known handlers) {
	for _, p := range r.pairs(n, what) {
		if r.budget < 0 {
			return
		}
		if handle := known[p.name]; handle != nil {
			handle(p.value)
			continue
		}
		names := slices.Sorted(maps.Keys(known))
		meant := config.Nearest(p.name, names)
		switch {
		case isNull(p.value) && meant == "":
			r.fail(p.key, "unknown key without a value in %s; %s", what, strayKeyHint)
		case meant != "":
			r.fail(p.key, "unknown key %q in %s; did you mean %s?", shownKey(p.name), what, meant)
		default:
			r.fail(p.key, "unknown key %q in %s; the keys are %s", shownKey(p.name), what, strings.Join(names, ", "))
		}
	}
}

// list returns the elements of a sequence. Null is an empty one.
func (r *reader) list(at *yaml.Node, what string) []*yaml.Node {
	n := r.visit(at)
	if n == nil || isNull(n) {
		return nil
	}
	if n.Kind != yaml.SequenceNode {
		r.fail(at, "%s must be a list", what)
		return nil
	}
	return n.Content
}

func (r *reader) oneOrMore(n *yaml.Node) []*yaml.Node {
	if target(n).Kind == yaml.SequenceNode {
		return r.list(n, "")
	}
	return []*yaml.Node{n}
}

func (r *reader) scalar(at *yaml.Node, what string) string {
	n := r.visit(at)
	switch {
	case n == nil:
	case n.Kind != yaml.ScalarNode:
		r.fail(at, "%s must be a single value", what)
	case isNull(n):
		r.fail(at, "%s has no value", what)
	default:
		return n.Value
	}
	return ""
}

// text returns a handler that stores a scalar, which must not be empty.
func (r *reader) text(into *string, what string) func(*yaml.Node) {
	return func(n *yaml.Node) {
		before := len(r.problems)
		*into = r.scalar(n, what)
		if *into == "" && len(r.problems) == before {
			r.fail(n, "%s is empty", what)
		}
	}
}

// leadingZero matches the numbers that some YAML parsers read as octal.
var leadingZero = regexp.MustCompile(`^[-+]?0\d`)

// count returns a handler that stores a number from 1 to limit.
func (r *reader) count(into *int32, what string, limit int32) func(*yaml.Node) {
	return func(n *yaml.Node) {
		before := len(r.problems)
		text := r.scalar(n, what)
		if len(r.problems) > before {
			return
		}
		v, err := strconv.ParseInt(text, 10, 32)
		if err != nil || v < 1 || v > int64(limit) || leadingZero.MatchString(text) {
			r.fail(n, "%s is %q; write a whole number from 1 to %d, without a leading zero", what, text, limit)
		}
		*into = int32(v)
	}
}

func (r *reader) boolean(into *bool, what string) func(*yaml.Node) {
	return func(n *yaml.Node) {
		text := strings.ToLower(r.scalar(n, what))
		*into = text == "true"
		if !*into && text != "false" {
			r.fail(n, "%s must be true or false", what)
		}
	}
}

// referenced resolves the path of a secret or a schema against the directory of the current file, and marks it as used.
func (r *reader) referenced(path string) string {
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(r.file.path), path)
	}
	r.used[realPath(path)] = true
	return path
}

// declare adds an item to the current file. Only an ACL may be declared twice, since it has no value to disagree on.
func (r *reader) declare(at *yaml.Node, it *item) {
	it.file, it.line = r.file, at.Line
	r.visit(&yaml.Node{Line: at.Line, Value: it.Name}) // each config and each operation of an ACL repeats the name
	weight := 1 + (len(it.Name)+len(it.Key)+len(it.value))/bytesPerItem
	first := r.declared[it.ID]
	switch {
	case r.items+weight > maxItems:
		r.fail(at, "the input is too large: it declares more than %d items; divide it among owners, and apply their files in separate runs", maxItems)
		r.budget = -1
	case first != nil && it.Kind != kindACL:
		r.fail(at, "%v is also declared at %s", it.ID, first.position())
	case first == nil || first.file != r.file:
		r.items += weight
		r.declared[it.ID] = it
		r.file.items = append(r.file.items, it)
	}
}

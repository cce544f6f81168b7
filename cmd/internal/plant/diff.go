package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// diffName is the file of a room that holds its planted bugs.
//
// Its form is that of a unified diff without line numbers. A line "--- NAME" begins the changes of a file of the room, a
// line "@@" begins one change. The lines of a change begin with a space when they stay, with "-" when the bug replaces
// them, and with "+" when the bug brings them. What stays and what is replaced must be in the file exactly once, one line
// after the other. Lines before the first "---" are comments.
const diffName = "mutants.diff"

// change is one "@@" of a diff.
type change struct {
	line  int // where it begins in the diff
	lines []string
}

// old is the text that the file must have.
func (c change) old() []string { return c.without('+') }

func (c change) without(mark byte) []string {
	var kept []string
	for _, l := range c.lines {
		if l == "" {
			kept = append(kept, "")
		} else if l[0] != mark {
			kept = append(kept, l[1:])
		}
	}
	return kept
}

// parse reads a diff: the changes of each file, by its name.
func parse(text string) (map[string][]change, error) {
	files := map[string][]change{}
	name := ""
	for i, l := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		switch {
		case strings.HasPrefix(l, "--- "):
			name = strings.TrimSpace(l[4:])
			if _, again := files[name]; again || name == "" {
				return nil, fmt.Errorf("line %d: file header %q is repeated or has no name", i+1, l)
			}
			files[name] = nil
		case name == "": // a comment
		case l == "@@":
			files[name] = append(files[name], change{line: i + 1})
		case len(files[name]) == 0:
			return nil, fmt.Errorf("line %d: %q precedes the first @@ of %s", i+1, l, name)
		case l != "" && !strings.ContainsRune(" -+", rune(l[0])):
			return nil, fmt.Errorf("line %d: %q does not begin with a space, - or +", i+1, l)
		default:
			c := &files[name][len(files[name])-1]
			c.lines = append(c.lines, l)
		}
	}
	return files, nil
}

// edit is what happens at one line of a file.
type edit struct {
	before []string // lines that come before it
	gone   bool
}

// apply makes the changes in a file's text.
func apply(text string, changes []change) (string, error) {
	lines := strings.Split(text, "\n")
	edits := make([]edit, len(lines)+1)
	for _, c := range changes {
		at, err := find(lines, c.old())
		if err != nil {
			return "", fmt.Errorf("line %d: %w", c.line, err)
		}
		for _, l := range c.lines {
			switch {
			case l != "" && l[0] == '+':
				edits[at].before = append(edits[at].before, l[1:])
				continue
			case l != "" && l[0] == '-':
				if edits[at].gone {
					return "", fmt.Errorf("line %d: two changes replace %q", c.line, l[1:])
				}
				edits[at].gone = true
			}
			at++
		}
	}
	var planted []string
	for i, e := range edits {
		planted = append(planted, e.before...)
		if i < len(lines) && !e.gone {
			planted = append(planted, lines[i])
		}
	}
	return strings.Join(planted, "\n"), nil
}

// find returns where the old lines begin; they must be there exactly once.
func find(lines, old []string) (int, error) {
	found, times := 0, 0
	for at := 0; at+len(old) <= len(lines); at++ {
		same := true
		for i := range old {
			if lines[at+i] != old[i] {
				same = false
				break
			}
		}
		if same {
			found, times = at, times+1
		}
	}
	if len(old) == 0 || times != 1 {
		return 0, fmt.Errorf("the old text occurs %d times in the file, want once:\n%s", times, strings.Join(old, "\n"))
	}
	return found, nil
}

var (
	packageClause = regexp.MustCompile(`(?m)^package \w+`)
	asksForBug    = regexp.MustCompile(`\bmutant\.(On|Built)\b`)
)

// imported adds the import of the planted bugs' names on the line of the package clause, so that no line moves.
func imported(text string) string {
	const name = `"millrace/node/host/mutant"`
	if !asksForBug.MatchString(text) || strings.Contains(text, name) {
		return text
	}
	at := packageClause.FindStringIndex(text)
	if at == nil {
		return text
	}
	return text[:at[1]] + "; import " + name + text[at[1]:]
}

// plantAll plants the bugs of all rooms below root and returns the text of each file that holds one, by its name below
// root.
func plantAll(root string) (map[string]string, error) {
	planted := map[string]string{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && path != root && (d.Name() == "build" || strings.HasPrefix(d.Name(), ".")) {
			return filepath.SkipDir
		}
		if d.IsDir() || d.Name() != diffName {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		files, err := parse(string(text))
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		for name, changes := range files {
			file := filepath.Join(filepath.Dir(path), name)
			source, err := os.ReadFile(file)
			if err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
			with, err := apply(string(source), changes)
			if err != nil {
				return fmt.Errorf("%s: %s: %w", path, name, err)
			}
			below, err := filepath.Rel(root, file)
			if err != nil {
				return err
			}
			planted[below] = imported(with)
		}
		return nil
	})
	return planted, err
}

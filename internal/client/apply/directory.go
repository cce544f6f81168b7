package apply

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"millrace/internal/base/human"
)

// Skipped is an entry of a directory that was not read.
type Skipped struct {
	Path   string `json:"path"`
	Reason string `json:"reason"`
	// Unreadable means that it may stand for files that should have been read.
	Unreadable bool `json:"unreadable,omitempty"`
}

func (s Skipped) String() string { return human.OneLine(s.Path + ": " + s.Reason) }

// realPath returns the same text for all paths of a file, as far as they can be resolved.
func realPath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

// walker finds the YAML files below a directory.
type walker struct {
	// root and the keys of visited are real paths.
	root    string
	visited map[string]bool
	// queue has the linked directories. They come last, so that a new link does not change the path by which a file is recognized.
	queue   []string
	names   []string
	skipped []Skipped
}

// expand returns the files that an argument stands for.
func expand(path string) ([]string, []Skipped, error) {
	if info, err := os.Stat(path); path == "-" || err != nil || !info.IsDir() {
		return []string{path}, nil, nil
	}
	w := &walker{root: realPath(path), visited: map[string]bool{}, queue: []string{path}}
	for i := 0; i < len(w.queue); i++ {
		if err := w.walk(w.queue[i]); err != nil {
			return nil, nil, err
		}
	}
	return w.names, w.skipped, nil
}

func (w *walker) skip(path, reason string) {
	w.skipped = append(w.skipped, Skipped{Path: path, Reason: reason})
}

func (w *walker) walk(dir string) error {
	resolved := realPath(dir)
	if w.visited[resolved] {
		return nil
	}
	w.visited[resolved] = true
	if down, err := filepath.Rel(resolved, w.root); err == nil && down != "." && filepath.IsLocal(down) {
		w.skip(dir, "it is a link to a parent directory") // which may have the files of other clusters
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := w.add(filepath.Join(dir, e.Name()), e); err != nil {
			return err
		}
	}
	return nil
}

func (w *walker) add(path string, e fs.DirEntry) error {
	info, err := os.Stat(path)
	switch {
	case e.Name() == ".git" || strings.HasPrefix(e.Name(), ".."): // a mounted ConfigMap has second copies of its files in ..data
	case strings.HasPrefix(e.Name(), "."):
		w.skip(path, "it is hidden")
	case e.IsDir():
		return w.walk(path)
	case err == nil && info.IsDir():
		w.queue = append(w.queue, path)
	case slices.Contains([]string{".yaml", ".yml"}, strings.ToLower(filepath.Ext(path))):
		w.names = append(w.names, path)
	case err != nil:
		w.skipped = append(w.skipped, Skipped{Path: path, Reason: "it is a link that cannot be followed", Unreadable: true})
	default:
		w.skip(path, "its name does not end in .yaml or .yml")
	}
	return nil
}

// Command crossvet type-checks packages and their tests for another operating system or other build tags, and runs
// the analyzers of go vet on them.
//
//	go run ./cmd/dev/crossvet -os darwin,windows ./...
//
// It finds what GOOS=darwin go vet finds. That command first compiles every dependency again, which takes several minutes.
// This one reads only the source. The flags -tags and -overlay are those of go build.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"

	"golang.org/x/tools/go/analysis/checker"
	"golang.org/x/tools/go/analysis/suite/vet"
	"golang.org/x/tools/go/packages"
)

func main() {
	systems := flag.String("os", "linux", "comma-separated values of GOOS")
	tags := flag.String("tags", "", "comma-separated build tags")
	overlay := flag.String("overlay", "", "a JSON `file` that names replacements of source files")
	flag.Parse()
	// Nearly all of the heap stays in use until a system is done, so frequent collections would free nothing.
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(6 << 30)
	status := 0
	for system := range strings.SplitSeq(*systems, ",") {
		if err := check(os.Stderr, build{system: system, tags: *tags, overlay: *overlay}, flag.Args()); err != nil {
			fmt.Fprintf(os.Stderr, "crossvet: %s: %v\n", system, err)
			status = 1
		}
	}
	os.Exit(status)
}

// build selects the source files. Only system is required.
type build struct {
	dir, system, tags, overlay string
}

// readOverlay returns the contents of the replacements in an overlay file of go build, by the path that each replaces.
func readOverlay(path string) (map[string][]byte, error) {
	if path == "" {
		return nil, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var overlay struct{ Replace map[string]string }
	if err := json.Unmarshal(text, &overlay); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	contents := map[string][]byte{}
	for original, replacement := range overlay.Replace {
		absolute, err := filepath.Abs(original)
		if err != nil {
			return nil, err
		}
		contents[absolute], err = os.ReadFile(replacement)
		if err != nil {
			return nil, fmt.Errorf("the replacement of %s: %w", original, err)
		}
	}
	return contents, nil
}

// check prints the findings in the packages that match the patterns, and returns an error if there are any.
func check(out io.Writer, b build, patterns []string) error {
	overlay, err := readOverlay(b.overlay)
	if err != nil {
		return err
	}
	config := &packages.Config{
		Mode:       packages.LoadAllSyntax | packages.NeedModule,
		Dir:        b.dir,
		Env:        append(os.Environ(), "GOOS="+b.system, "CGO_ENABLED=0"),
		BuildFlags: []string{"-tags=" + b.tags},
		Overlay:    overlay,
		Tests:      true,
	}
	roots, err := packages.Load(config, patterns...)
	if err != nil {
		return err
	}
	if len(roots) == 0 {
		return errors.New("no package matches")
	}
	// A file is part of a package and of its test variant, so most findings occur twice.
	seen := map[string]bool{}
	report := func(finding string) {
		if !seen[finding] {
			seen[finding] = true
			fmt.Fprintln(out, finding)
		}
	}
	for p := range packages.Postorder(roots) {
		for _, err := range p.Errors {
			report(err.Error())
		}
	}
	if len(seen) > 0 {
		return fmt.Errorf("%d errors", len(seen))
	}
	graph, err := checker.Analyze(vet.Suite, roots, nil)
	if err != nil {
		return err
	}
	for _, action := range graph.Roots {
		if action.Err != nil {
			report(fmt.Sprintf("%s: %v", action, action.Err))
		}
		for _, d := range action.Diagnostics {
			report(fmt.Sprintf("%s: %s", action.Package.Fset.Position(d.Pos), d.Message))
		}
	}
	if len(seen) > 0 {
		return fmt.Errorf("%d findings", len(seen))
	}
	return nil
}

package wasmtest

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

const (
	maxGoroutines = 40
	maxFrames     = 16
)

// goroutine is one of a dump by Go's runtime, without the frames of that runtime.
type goroutine struct {
	state string
	// frames start with the innermost. The last may be the go statement.
	frames []frame
}

type frame struct {
	function, place string
	// own reports that the code is the user's.
	own bool
}

var (
	goroutineHead = regexp.MustCompile(`^goroutine \d+ .*?\[(.*)\].*:$`)
	// frameNoise is what follows the name of a function: its arguments, or the goroutine that has created this one.
	frameNoise = regexp.MustCompile(`(\([^()]*\)| in goroutine \d+)$`)
)

// parseGoroutines reads a dump, in which each frame is a line with the function and an indented line with its place.
func parseGoroutines(dump string, p Package) (all []goroutine) {
	function := ""
	for line := range strings.SplitSeq(dump, "\n") {
		if head := goroutineHead.FindStringSubmatch(line); head != nil {
			all = append(all, goroutine{state: head[1]})
			continue
		}
		place, isPlace := strings.CutPrefix(line, "\t")
		if !isPlace {
			function = frameNoise.ReplaceAllString(line, "")
			continue
		}
		place, _, _ = strings.Cut(place, " ")
		if len(all) > 0 && !isPlumbing(function, place) {
			g := &all[len(all)-1]
			g.frames = append(g.frames, frame{function, place, p.owns(place)})
		}
	}
	return all
}

// isPlumbing reports whether a frame says nothing about the program.
func isPlumbing(function, place string) bool {
	return strings.HasPrefix(function, "runtime.") || strings.HasPrefix(place, "internal/") ||
		strings.HasPrefix(place, "runtime/sema.go") || strings.HasPrefix(place, "testing/") ||
		strings.Contains(place, "/"+agentName+"/") || strings.Contains(function, ".gowrap")
}

// owns reports whether a file of a stack trace is the user's. Those of other modules have a version in their paths.
// In Millrace's own module, only the tested package counts, or all goroutines of the brokers would.
func (p Package) owns(file string) bool {
	root := p.ModulePath
	if strings.HasPrefix(reflect.TypeFor[Package]().PkgPath(), root+"/") {
		root = p.ImportPath
	}
	inside := strings.HasPrefix(file, root+"/") || strings.HasPrefix(file, root+"_test/")
	return inside && !strings.Contains(file, "@")
}

func (g goroutine) isForeign() bool {
	return !slices.ContainsFunc(g.frames, func(f frame) bool { return f.own })
}

// stack formats the frames, without the libraries and the recursion in the middle of a deep stack.
func (g goroutine) stack() string {
	var text strings.Builder
	for i, f := range g.frames {
		switch fromEnd := len(g.frames) - i; {
		case i < maxFrames/2 || fromEnd <= maxFrames/2 || (f.own && f != g.frames[i-1]):
			fmt.Fprintf(&text, "\n    %s\n        %s", f.function, f.place)
		case i == maxFrames/2:
			text.WriteString("\n    ...")
		}
	}
	return text.String()
}

// describeGoroutines lists goroutines below a title, with equal ones once. It returns "" if there are none.
func describeGoroutines(title string, goroutines []goroutine) string {
	if len(goroutines) == 0 {
		return ""
	}
	var distinct []string
	counts := map[string]int{}
	for _, g := range goroutines {
		text := "[" + g.state + "]:" + g.stack()
		if counts[text]++; counts[text] == 1 {
			distinct = append(distinct, text)
		}
	}
	lines := []string{"", title}
	for _, text := range distinct[:min(len(distinct), maxGoroutines)] {
		if n := counts[text]; n > 1 {
			lines = append(lines, fmt.Sprintf("%d goroutines %s", n, text))
		} else {
			lines = append(lines, "goroutine "+text)
		}
	}
	if more := len(distinct) - maxGoroutines; more > 0 {
		lines = append(lines, fmt.Sprintf("and %d other stacks", more))
	}
	return strings.Join(lines, "\n")
}

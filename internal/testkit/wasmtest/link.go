package wasmtest

import (
	"context"
	_ "embed" // for the agent's source
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

//go:embed agent/agent_wasip1.go
var agentSource []byte

// agentName is the directory below the tested package in which the go command sees the agent. Nothing is written there.
const agentName = "millrace_sim_agent"

// BuildError means that a package's tests do not compile for wasip1.
type BuildError struct {
	Package string
	// Output is what the go command printed.
	Output string
	// Cgo has the dependencies with cgo, as CgoUsers returns them.
	Cgo []string
}

func (e *BuildError) Error() string {
	text := fmt.Sprintf("the tests of %s do not compile for WebAssembly (GOOS=wasip1):\n%s", e.Package, e.Output)
	if len(e.Cgo) > 0 {
		text += "\nWebAssembly has no cgo, which these packages use:\n    " + strings.Join(e.Cgo, "\n    ")
	}
	return text
}

// Link compiles a package's tests, and returns the path of the WebAssembly file in the cache. The go command leaves
// that file as it is if the source has not changed.
func (t *Tool) Link(ctx context.Context, cache Cache, p Package) (string, error) {
	dir, err := cache.entry("link", []byte(p.Dir+"\x00"+t.Tags))
	if err != nil {
		return "", err
	}
	// The go command replaces the file atomically only from the same file system. Another process may be reading it.
	work, err := os.MkdirTemp(dir, "work")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(work)
	overlay, err := writeOverlay(work, p)
	if err != nil {
		return "", err
	}
	env := []string{"GOTMPDIR=" + work}
	if os.Getenv("GOGC") == "" {
		env = append(env, "GOGC=300") // saves the compiler and the linker about a quarter of their time
	}
	wasm := filepath.Join(dir, "test.wasm")
	_, err = t.forGuest(ctx, env, "test", "-c", "-o", wasm, "-overlay", overlay, "-trimpath", "-vet=off", "-pgo=off",
		"-ldflags=-checklinkname=0", p.ImportPath)
	if failure, ok := errors.AsType[*GoError](err); ok {
		cgo, _ := t.CgoUsers(ctx, p) // without them, the go command's output is the explanation
		return "", &BuildError{p.ImportPath, failure.Output, cgo}
	}
	return wasm, err
}

// writeOverlay writes the file for the go command's -overlay that adds the agent to a package's tests.
func writeOverlay(dir string, p Package) (string, error) {
	importer := fmt.Appendf(nil, "package %s\n\nimport _ %q\n", p.Name, p.ImportPath+"/"+agentName)
	replace := map[string]string{}
	for name, source := range map[string][]byte{
		filepath.Join(p.Dir, agentName, "agent.go"): agentSource,
		filepath.Join(p.Dir, agentName+"_test.go"):  importer,
	} {
		replace[name] = filepath.Join(dir, filepath.Base(name))
		if err := os.WriteFile(replace[name], source, 0o666); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, text, 0o666)
}

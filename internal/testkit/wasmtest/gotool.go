package wasmtest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// ErrNoGo means that the go command is not installed.
var ErrNoGo = errors.New("the go command is not in PATH")

// Tool runs the go command for guests.
type Tool struct {
	// Dir is the working directory, or "" for the process's own.
	Dir string
	// Tags are the build tags, separated by commas.
	Tags string
	// moduleFlags are those of the user's GOFLAGS that say where modules are.
	moduleFlags []string
}

// NewTool reads the user's GOFLAGS, and keeps only those that select source code. The others, such as -race or
// -ldflags, would break the build, or make a seed run differently on another machine. Tags of nil takes the tags from
// there too.
func NewTool(ctx context.Context, dir string, tags *string) (*Tool, error) {
	t := &Tool{Dir: dir}
	flags, err := t.output(ctx, nil, "env", "GOFLAGS")
	if err != nil {
		return nil, err
	}
	for _, flag := range splitQuoted(string(flags)) {
		name, value, _ := strings.Cut(strings.TrimLeft(flag, "-"), "=")
		switch name {
		case "tags":
			t.Tags = value
		case "mod", "modfile", "modcacherw":
			t.moduleFlags = append(t.moduleFlags, flag)
		}
	}
	if tags != nil {
		t.Tags = *tags
	}
	return t, nil
}

// splitQuoted splits as the go command splits GOFLAGS: at spaces, except within a field that quotes enclose.
func splitQuoted(text string) (fields []string) {
	for text = strings.TrimSpace(text); text != ""; text = strings.TrimSpace(text) {
		ends := " \t\r\n"
		if text[0] == '\'' || text[0] == '"' {
			ends, text = text[:1], text[1:]
		}
		end := strings.IndexAny(text, ends)
		if end < 0 {
			return append(fields, text)
		}
		fields, text = append(fields, text[:end]), text[end+1:]
	}
	return fields
}

// guestEnvironment overrides every setting that changes a guest's code. An empty value would select the user's default.
var guestEnvironment = []string{
	"GOOS=wasip1", "GOARCH=wasm", "GOWASM=satconv,signext", "GOFIPS140=off", "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false",
}

// forGuest runs a subcommand that loads packages for wasip1.
func (t *Tool) forGuest(ctx context.Context, env []string, subcommand string, args ...string) ([]byte, error) {
	all := slices.Concat([]string{subcommand, "-tags=" + t.Tags}, t.moduleFlags, args)
	return t.output(ctx, slices.Concat(guestEnvironment, env), all...)
}

// GoError is a failure of the go command, with what that printed.
type GoError struct{ Output string }

func (e *GoError) Error() string { return e.Output }

func (t *Tool) output(ctx context.Context, env []string, args ...string) ([]byte, error) {
	var out, messages bytes.Buffer
	c := exec.CommandContext(ctx, "go", args...)
	c.Dir, c.Stdout, c.Stderr = t.Dir, &out, &messages
	c.Env = append(c.Environ(), env...)
	c.Cancel = func() error { // an interrupted go command ends its compilers, and removes its files
		if c.Process.Signal(os.Interrupt) != nil {
			return c.Process.Kill()
		}
		return nil
	}
	switch err := c.Run(); {
	case err == nil:
		return out.Bytes(), nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, exec.ErrNotFound):
		return nil, ErrNoGo
	case messages.Len() == 0:
		return nil, fmt.Errorf("go %s: %w", args[0], err)
	}
	return nil, &GoError{strings.TrimSpace(messages.String())}
}

// listed is a package as go list describes it.
type listed struct {
	ImportPath, Name, Dir string
	Standard              bool
	Module                *struct {
		Path, Dir string
		Main      bool
	}
	CgoFiles, TestGoFiles, XTestGoFiles, Imports []string
}

func (t *Tool) list(ctx context.Context, env []string, args ...string) ([]listed, error) {
	const fields = "-json=ImportPath,Name,Dir,Standard,Module,CgoFiles,TestGoFiles,XTestGoFiles,Imports"
	out, err := t.forGuest(ctx, env, "list", append([]string{fields}, args...)...)
	if err != nil {
		return nil, err
	}
	var packages []listed
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p listed
		if err := d.Decode(&p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		packages = append(packages, p)
	}
	return packages, nil
}

//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"millrace/cmd/internal/broker"
	"millrace/net/ports"
)

const (
	quickStartPage = "docs/clients.md"
	quickStartArea = "quick start"
	// pageAddress is the broker's address in the examples. Nothing else in them is changed.
	pageAddress = "127.0.0.1:9092"
)

// quickStart is the example in one section of the page.
type quickStart struct {
	title string
	// file and program are empty if the commands are the whole example.
	file, program string
	// commands and output are the lines of the console block with and without a prompt.
	commands, output string
}

// embedded reports whether the example starts its own broker.
func (q quickStart) embedded() bool { return strings.Contains(q.program, "\t\"millrace") }

var (
	programBlock = regexp.MustCompile("(?ms)^Save as `([\\w.]+)`:\n\n```\\w+\n(.*?)^```$")
	consoleBlock = regexp.MustCompile("(?ms)^```console\n(.*?)^```$")
)

// parseQuickStarts extracts one example from each section of the page that CI runs.
func parseQuickStarts(page string) ([]quickStart, error) {
	var all []quickStart
	for _, section := range strings.Split(page, "\n## ")[1:] {
		var q quickStart
		q.title, _, _ = strings.Cut(section, "\n")
		if strings.Contains(section, "This example is not run in CI.") {
			continue
		}
		if m := programBlock.FindStringSubmatch(section); m != nil {
			q.file, q.program = m[1], m[2]
		}
		consoles := consoleBlock.FindAllStringSubmatch(section, -1)
		if len(consoles) != 1 {
			return nil, fmt.Errorf("section %q has %d console blocks, want 1", q.title, len(consoles))
		}
		for line := range strings.Lines(consoles[0][1]) {
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				q.commands += command
			} else {
				q.output += line
			}
		}
		if q.commands == "" || q.output == "" {
			return nil, fmt.Errorf("section %q needs a command and its output", q.title)
		}
		// With any other address the example would connect to a broker that is not this check's.
		if !q.embedded() && !strings.Contains(q.program+q.commands, pageAddress) {
			return nil, fmt.Errorf("section %q does not connect to %s", q.title, pageAddress)
		}
		all = append(all, q)
	}
	return all, nil
}

// quickStarts runs the examples. The page's install commands are not run: the examples get the
// pinned clients that the harnesses use.
type quickStarts struct {
	// links are the directories that the install commands would create, by name.
	links map[string]string
	env   []string
}

func installQuickStarts(ctx context.Context) (runner, error) {
	page, err := os.ReadFile(quickStartPage)
	if err != nil {
		return nil, err
	}
	examples, err := parseQuickStarts(string(page))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", quickStartPage, err)
	}
	jars, javaErr := javaClient(ctx, "java-4.4.0", "4.4.0", java44...)
	venv, pythonErr := pythonEnvironment(ctx)
	modules, nodeErr := nodeModules(ctx)
	if err := errors.Join(javaErr, pythonErr, nodeErr); err != nil {
		return nil, err
	}
	s := &quickStarts{
		links: map[string]string{"lib": filepath.Join(jars, "lib"), "node_modules": filepath.Join(modules, "node_modules")},
		env: append(os.Environ(),
			"PATH="+filepath.Join(venv, "bin")+string(os.PathListSeparator)+os.Getenv("PATH"),
			"JAVA_TOOL_OPTIONS="+strings.Join(jvm, " "),
			"GOFLAGS="+os.Getenv("GOFLAGS")+" -buildvcs=false -vet=off"),
	}
	return func(ctx context.Context, p *place, r *report) {
		r.is("the examples in [clients.md](clients.md)")
		s.runAll(ctx, p, r, examples)
	}, nil
}

// runAll runs the examples concurrently, since most wait for a rebalance, and reports them in page order.
func (s *quickStarts) runAll(ctx context.Context, p *place, r *report, examples []quickStart) {
	if !slices.Contains(p.areas, quickStartArea) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, harnessTime)
	defer cancel()
	errs := make([]error, len(examples))
	var wg sync.WaitGroup
	for i, q := range examples {
		wg.Go(func() { errs[i] = s.run(ctx, p.binary, q) })
	}
	wg.Wait()
	for i, q := range examples {
		r.check(ctx, p, quickStartArea, q.title, func(context.Context) (string, error) {
			return "prints the documented output", errs[i]
		})
	}
}

// run runs one example against a new broker with the default configuration.
func (s *quickStarts) run(ctx context.Context, binary string, q quickStart) error {
	// The directory is inside this module, which resolves the imports of the Go examples.
	// The underscore hides it from ./... patterns.
	dir, err := os.MkdirTemp("build", "_quickstart-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if !q.embedded() {
		b, err := startDefaultBroker(ctx, binary, filepath.Join(dir, "broker"))
		if err != nil {
			return err
		}
		defer b.Kill() //nolint:errcheck // it may have exited
		q.program = strings.ReplaceAll(q.program, pageAddress, b.Listen)
		q.commands = strings.ReplaceAll(q.commands, pageAddress, b.Listen)
	}
	for name, target := range s.links {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	if q.file != "" {
		if err := os.WriteFile(filepath.Join(dir, q.file), []byte(q.program), 0o644); err != nil {
			return err
		}
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "bash", "-e", "-c", q.commands)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, s.env, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // the shell and its children
	cmd.WaitDelay = time.Second
	if out, err := cmd.Output(); err != nil || string(out) != q.output {
		return fmt.Errorf("printed %q, want %q (error: %v; stderr: %s)", out, q.output, err, stderr.Bytes())
	}
	return nil
}

// startDefaultBroker starts a broker on a free port and waits until it accepts connections.
func startDefaultBroker(ctx context.Context, binary, dir string) (*broker.Broker, error) {
	free, err := ports.Addresses(1)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	b := broker.Command("millrace", broker.MillraceLine(binary), dir, free[0])
	if err := b.Start(ctx); err != nil {
		return nil, err
	}
	if err := b.WaitReady(ctx); err != nil {
		return nil, errors.Join(err, b.Kill())
	}
	return b, nil
}

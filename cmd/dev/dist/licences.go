package main

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

//go:generate go run . -licences ../../millrace/licences.txt

// licenceFile matches the files of a module that say on what terms it may be given on.
var licenceFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)([.-]|$)`)

func writeLicences(name string) error {
	text, err := collectLicences()
	if err != nil {
		return err
	}
	return os.WriteFile(name, text, 0o644)
}

// collectLicences puts together what the modules in the binary, for any platform, say of their use, and Go itself.
func collectLicences() ([]byte, error) {
	root, err := output("go", "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	modules := map[string]string{"Go, its runtime and standard library": strings.TrimSpace(root)} // directories by name
	for _, p := range platforms {
		const others = "{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}\t{{.Dir}}{{end}}{{end}}"
		c := exec.Command("go", "list", "-deps", "-f", others, "millrace/cmd/millrace")
		c.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+p.system, "GOARCH="+p.processor)
		out, err := c.Output()
		if err != nil {
			return nil, fmt.Errorf("list the modules of the binary: %w", err)
		}
		for line := range strings.Lines(string(out)) {
			if name, dir, _ := strings.Cut(strings.TrimSpace(line), "\t"); name != "" {
				modules[name] = dir
			}
		}
	}
	text := bytes.NewBufferString("Millrace holds code of others, on the terms that follow.\n")
	for _, name := range slices.Sorted(maps.Keys(modules)) {
		if err := addLicences(text, name, modules[name]); err != nil {
			return nil, err
		}
	}
	return text.Bytes(), nil
}

func addLicences(text *bytes.Buffer, module, dir string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("%s: %w", module, err)
	}
	found := false
	for _, f := range files {
		if !licenceFile.MatchString(f.Name()) {
			continue
		}
		b, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			return err
		}
		found = true
		fmt.Fprintf(text, "\n%s\n%s: %s\n\n%s\n", strings.Repeat("=", 80), module, f.Name(), bytes.TrimSpace(b))
	}
	if !found {
		return errors.New(module + " has no licence: it must not be in the binary")
	}
	return nil
}

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// fixtures writes a platform's wheel, npm package and jar. compileJava must have run.
func (d *dist) fixtures(p platform) error {
	suffix := fmt.Sprintf("-%s-%s-%s", d.version, p.system, p.processor)
	for _, f := range []struct {
		name    string
		entries func(platform) ([]entry, error)
		write   func(io.Writer, []entry, time.Time) error
	}{
		{d.wheelName(p), d.wheelEntries, writeZip},
		{"millrace-test" + suffix + ".tgz", d.npmEntries, writeTarGzip},
		{"millrace-junit" + suffix + ".jar", d.jarEntries, writeZip},
	} {
		entries, err := f.entries(p)
		if err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
		out, err := os.Create(filepath.Join(d.out, f.name))
		if err != nil {
			return err
		}
		if err := errors.Join(f.write(out, entries, d.date), out.Close()); err != nil {
			return err
		}
	}
	return nil
}

// matching returns a source in the directory to for each file in the directory from that matches a pattern.
func matching(from, to string, patterns ...string) (files []source, _ error) {
	for _, pattern := range patterns {
		names, _ := filepath.Glob(filepath.Join(from, pattern))
		if len(names) == 0 {
			return nil, fmt.Errorf("%s has no %s", from, pattern)
		}
		for _, name := range names {
			files = append(files, source{name, path.Join(to, filepath.Base(name))})
		}
	}
	return files, nil
}

func (d *dist) npmEntries(p platform) ([]entry, error) {
	text, err := os.ReadFile("fixtures/node/package.json")
	if err != nil {
		return nil, err
	}
	var listed struct{ Files []string }
	var raw map[string]json.RawMessage // keeps the order of the conditions in "exports", which is their priority
	if err := errors.Join(json.Unmarshal(text, &listed), json.Unmarshal(text, &raw)); err != nil {
		return nil, err
	}
	files, err := matching("fixtures/node", "", append(listed.Files, "README.md")...)
	if err != nil {
		return nil, err
	}
	binary := "bin/" + filepath.Base(d.binary(p))
	nodeName := strings.NewReplacer("windows", "win32", "amd64", "x64").Replace
	manifest := map[string]any{
		"version": d.version, "bin": map[string]string{"millrace": binary}, "files": append(listed.Files, "bin", "licences.txt"),
		"os": []string{nodeName(p.system)}, "cpu": []string{nodeName(p.processor)},
	}
	for name, value := range raw {
		if manifest[name] == nil {
			manifest[name] = value
		}
	}
	if text, err = json.MarshalIndent(manifest, "", "  "); err != nil {
		return nil, err
	}
	entries, err := d.readEntries(p, "package", append(files, source{d.binary(p), binary}, source{licencesFile, "licences.txt"}))
	return append(entries, textEntry("package/package.json", string(text)+"\n")), err
}

// compileJava compiles a copy of the JUnit extension, so that no stale class of the checkout is shipped.
func (d *dist) compileJava() error {
	project := filepath.Join(d.work, "java")
	for _, name := range []string{"pom.xml", "src"} {
		if err := d.stage(filepath.Join("fixtures", "java", name), filepath.Join(project, name)); err != nil {
			return err
		}
	}
	if err := run(exec.Command("mvn", "--quiet", "--batch-mode", "--file", project, "compile")); err != nil {
		return fmt.Errorf("compile the JUnit extension, which needs JDK 25 and Maven: %w", err)
	}
	return nil
}

func (d *dist) javaClasses() string { return filepath.Join(d.work, "java", "target", "classes") }

// jarEntries includes the POM, from which Maven's install-file takes the coordinates.
func (d *dist) jarEntries(p platform) ([]entry, error) {
	pom, err := os.ReadFile("fixtures/java/pom.xml")
	if err != nil {
		return nil, err
	}
	before, _, _ := strings.Cut(string(pom), "<version>") // the first one is the project's
	_, after, _ := strings.Cut(string(pom), "</version>")
	entries, err := d.readEntries(p, "", []source{
		{d.javaClasses(), ""},
		{d.binary(p), path.Join("millrace/junit/bin", p.system+"-"+p.processor, filepath.Base(d.binary(p)))},
		{licencesFile, "META-INF/licences.txt"},
	})
	return slices.Insert(entries, 0,
		textEntry("META-INF/MANIFEST.MF", "Manifest-Version: 1.0\r\nAutomatic-Module-Name: millrace.junit\r\n\r\n"),
		textEntry("META-INF/maven/millrace/millrace-junit/pom.xml", before+"<version>"+d.version+"</version>"+after),
	), err
}

func textEntry(name, text string) entry { return entry{name: name, mode: 0o644, data: []byte(text)} }

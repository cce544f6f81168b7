package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// wantEntry checks that a package has a file with the given parts, apart from white space.
func wantEntry(t *testing.T, entries []entry, name string, mode os.FileMode, parts ...string) {
	t.Helper()
	i := slices.IndexFunc(entries, func(e entry) bool { return e.name == name && e.mode == mode })
	if i < 0 {
		t.Fatalf("got no %s, want it with the mode %v", name, mode)
	}
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(string(entries[i].data)), ""), part) {
			t.Errorf("%s: got %s, want it to contain %s", name, entries[i].data, part)
		}
	}
}

func TestFixturePackages(t *testing.T) {
	d := stubDist(t)
	if err := copyFile("go.mod", filepath.Join(d.javaClasses(), "millrace/junit/Millrace.class")); err != nil {
		t.Fatal(err)
	}
	for _, p := range platforms {
		name := p.system + "-" + p.processor
		want := map[string]struct{ binary, tag, os, cpu string }{
			"linux-amd64":   {"millrace", "manylinux2014_x86_64", "linux", "x64"},
			"linux-arm64":   {"millrace", "musllinux_1_1_aarch64", "linux", "arm64"},
			"darwin-arm64":  {"millrace", "macosx_12_0_arm64", "darwin", "arm64"},
			"windows-amd64": {"millrace.exe", "win_amd64", "win32", "x64"},
		}[name]
		if err := os.WriteFile(d.binary(p), []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := d.fixtures(p); err != nil {
			t.Fatal(err)
		}
		wheel, _ := d.wheelEntries(p)
		wantEntry(t, wheel, "pytest_millrace-1.2.3.data/scripts/"+want.binary, 0o755, name)
		wantEntry(t, wheel, "pytest_millrace-1.2.3.dist-info/WHEEL", 0o644, "Tag:py3-none-"+want.tag)
		wantEntry(t, wheel, "pytest_millrace-1.2.3.dist-info/RECORD", 0o644, want.binary+",sha256=",
			"pytest_millrace/py.typed,sha256=47DEQpj8HBSa-_TImW-5JCeuQeRkm5NMpJWZG3hSuFU,0")
		npm, _ := d.npmEntries(p)
		wantEntry(t, npm, "package/bin/"+want.binary, 0o755, name)
		wantEntry(t, npm, "package/package.json", 0o644, `"version":"1.2.3"`, `"os":["`+want.os+`"]`, `"cpu":["`+want.cpu+`"]`, `"exports":{"types"`)
		jar, _ := d.jarEntries(p)
		wantEntry(t, jar, "millrace/junit/bin/"+name+"/"+want.binary, 0o755, name)
		wantEntry(t, jar, "millrace/junit/Millrace.class", 0o644)
		wantEntry(t, jar, "META-INF/maven/millrace/millrace-junit/pom.xml", 0o644, "millrace-junit</artifactId><version>1.2.3</version>")
	}
	if files, err := os.ReadDir(d.out); len(files) != 3*len(platforms) {
		t.Errorf("got %v and the error %v, want three files for each platform", files, err)
	}
}

func TestWheelMatchesPyproject(t *testing.T) {
	project, err := os.ReadFile("../../../fixtures/python/pyproject.toml")
	if err != nil {
		t.Fatal(err)
	}
	for format, value := range map[string]string{
		"description = %q": wheelSummary, "requires-python = %q": wheelPython, "dependencies = [%q]": wheelDependency, "millrace = %q": wheelPlugin,
	} {
		if line := fmt.Sprintf(format, value); !strings.Contains(string(project), line) {
			t.Errorf("pyproject.toml lacks the line %s; update wheel.go", line)
		}
	}
}

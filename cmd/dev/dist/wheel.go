package main

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"path/filepath"
	"strings"
)

// wheelTags are Python's platform tags. The Linux binary is static, so it runs with glibc and musl.
var wheelTags = map[platform][]string{
	{"linux", "amd64"}:   {"manylinux2014_x86_64", "musllinux_1_1_x86_64"},
	{"linux", "arm64"}:   {"manylinux2014_aarch64", "musllinux_1_1_aarch64"},
	{"darwin", "arm64"}:  {"macosx_12_0_arm64"},
	{"windows", "amd64"}: {"win_amd64"},
}

// These repeat fixtures/python/pyproject.toml, whose build backend cannot tag a wheel with a platform. A test compares them.
const (
	wheelSummary    = "Kafka-compatible brokers with fault injection for pytest, without Docker"
	wheelPython     = ">=3.15"
	wheelDependency = "pytest>=9.2"
	wheelPlugin     = "pytest_millrace.plugin"
)

func (d *dist) wheelName(p platform) string {
	return fmt.Sprintf("pytest_millrace-%s-py3-none-%s.whl", d.version, strings.Join(wheelTags[p], "."))
}

// wheelEntries ships the binary as a script, so that it is also a command of the virtual environment.
func (d *dist) wheelEntries(p platform) ([]entry, error) {
	if wheelTags[p] == nil {
		return nil, fmt.Errorf("there is no wheel for %s/%s", p.system, p.processor)
	}
	files, err := matching("fixtures/python/pytest_millrace", "pytest_millrace", "*.py", "py.typed")
	if err != nil {
		return nil, err
	}
	name := "pytest_millrace-" + d.version
	info := name + ".dist-info/"
	entries, err := d.readEntries(p, "", append(files,
		source{d.binary(p), name + ".data/scripts/" + filepath.Base(d.binary(p))}, source{licencesFile, info + "licences.txt"}))
	if err != nil {
		return nil, err
	}
	var wheel strings.Builder
	wheel.WriteString("Wheel-Version: 1.0\nGenerator: millrace-dist\nRoot-Is-Purelib: false\n")
	for _, tag := range wheelTags[p] {
		wheel.WriteString("Tag: py3-none-" + tag + "\n")
	}
	metadata := fmt.Sprintf("Metadata-Version: 2.1\nName: pytest-millrace\nVersion: %s\nSummary: %s\nRequires-Python: %s\nRequires-Dist: %s\n",
		d.version, wheelSummary, wheelPython, wheelDependency)
	entries = append(entries, textEntry(info+"WHEEL", wheel.String()), textEntry(info+"METADATA", metadata),
		textEntry(info+"entry_points.txt", "[pytest11]\nmillrace = "+wheelPlugin+"\n"))
	var record strings.Builder
	for _, e := range entries {
		sum := sha256.Sum256(e.data)
		fmt.Fprintf(&record, "%s,sha256=%s,%d\n", e.name, base64.RawURLEncoding.EncodeToString(sum[:]), len(e.data))
	}
	return append(entries, textEntry(info+"RECORD", record.String()+info+"RECORD,,\n")), nil
}

package main

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"millrace/cmd/internal/install"
)

//go:embed pom.xml
var pom embed.FS

//go:embed Oracle.java
var oracleSource []byte

// fetchJars returns the directory of Apache Avro's jars.
func fetchJars(ctx context.Context) (string, error) {
	dir, err := install.Spec{Name: "avro", Files: pom, Sources: []string{"pom.xml"}}.Dir(func(dir string) error {
		return install.Run(ctx, dir, "mvn", "--quiet", "--batch-mode", "dependency:copy-dependencies",
			"-DoutputDirectory=lib", "-DincludeScope=runtime")
	})
	if err != nil {
		return "", fmt.Errorf("fetching Avro's jars with Maven (apt-get install maven): %w", err)
	}
	return filepath.Join(dir, "lib"), nil
}

// askJava returns Apache Avro's verdict on each pair.
func askJava(ctx context.Context, jars string, pairs []pair) ([]verdict, error) {
	dir, err := os.MkdirTemp("", "avrooracle")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	source := filepath.Join(dir, "Oracle.java")
	if err := os.WriteFile(source, oracleSource, 0o644); err != nil {
		return nil, err
	}
	var in, out, diagnostics bytes.Buffer
	for _, p := range pairs {
		if err := json.NewEncoder(&in).Encode(p); err != nil {
			return nil, err
		}
	}
	java := exec.CommandContext(ctx, "java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", filepath.Join(jars, "*"), source)
	java.Stdin, java.Stdout, java.Stderr = &in, &out, &diagnostics
	if err := java.Run(); err != nil {
		return nil, fmt.Errorf("running Java (JDK 25 must be installed): %w\n%.4000s", err, &diagnostics)
	}
	verdicts, lines := make([]verdict, len(pairs)), json.NewDecoder(&out)
	for i := range verdicts {
		if err := lines.Decode(&verdicts[i]); err != nil {
			return nil, fmt.Errorf("reading Java's verdict on pair %d: %w", i, err)
		}
	}
	return verdicts, nil
}

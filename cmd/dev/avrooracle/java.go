package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

//go:embed pom.xml
var pom []byte

//go:embed Oracle.java
var oracleSource []byte

// fetchJars returns the directory of Apache Avro's jars.
func fetchJars(ctx context.Context) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("finding the cache directory for Avro's jars: %w", err)
	}
	sum := sha256.Sum256(pom)
	dir := filepath.Join(cache, "millrace", fmt.Sprintf("avro-%x", sum[:6]))
	jars, done := filepath.Join(dir, "lib"), filepath.Join(dir, "complete")
	if _, err := os.Stat(done); err == nil {
		return jars, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	if err := os.WriteFile(filepath.Join(dir, "pom.xml"), pom, 0o644); err != nil {
		return "", err
	}
	mvn := exec.CommandContext(ctx, "mvn", "--quiet", "--batch-mode", "dependency:copy-dependencies", "-DoutputDirectory="+jars, "-DincludeScope=runtime")
	mvn.Dir, mvn.Stdout, mvn.Stderr = dir, os.Stderr, os.Stderr
	if err := mvn.Run(); err != nil {
		return "", fmt.Errorf("fetching Avro's jars with Maven (apt-get install maven): %w", err)
	}
	return jars, os.WriteFile(done, nil, 0o644)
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
		return nil, fmt.Errorf("running Java (apt-get install openjdk-17-jdk-headless): %w\n%.4000s", err, &diagnostics)
	}
	verdicts, lines := make([]verdict, len(pairs)), json.NewDecoder(&out)
	for i := range verdicts {
		if err := lines.Decode(&verdicts[i]); err != nil {
			return nil, fmt.Errorf("reading Java's verdict on pair %d: %w", i, err)
		}
	}
	return verdicts, nil
}

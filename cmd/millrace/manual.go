//go:build manual

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/spf13/cobra/doc"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/release"
)

// A binary built with the tag manual only writes the man pages and shell completions to the given directory. cmd/dev/dist
// builds it; the released binary contains none of this.
func init() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "specify the output directory for man pages and completions")
		os.Exit(cli.ExitUsage)
	}
	if err := writeManual(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(cli.ExitFailed)
	}
	os.Exit(cli.ExitOK)
}

func writeManual(dir string) error {
	seconds, err := strconv.ParseInt(os.Getenv("SOURCE_DATE_EPOCH"), 10, 64)
	if err != nil {
		return fmt.Errorf("SOURCE_DATE_EPOCH, the date on the pages: %w", err)
	}
	date := time.Unix(seconds, 0).UTC()
	pages, completions := filepath.Join(dir, "man"), filepath.Join(dir, "completions")
	for _, d := range []string{pages, completions} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			return err
		}
	}
	root := rootCommand(cli.NewSession(cli.Streams{}))
	root.DisableAutoGenTag = true
	header := &doc.GenManHeader{Section: "1", Date: &date, Source: "Millrace " + release.Version, Manual: "Millrace"}
	if err := doc.GenManTree(root, header, pages); err != nil {
		return err
	}
	for name, write := range map[string]func(string) error{
		"millrace.bash": func(name string) error { return root.GenBashCompletionFileV2(name, true) },
		"_millrace":     root.GenZshCompletionFile,
		"millrace.fish": func(name string) error { return root.GenFishCompletionFile(name, true) },
		"millrace.ps1":  root.GenPowerShellCompletionFileWithDesc,
	} {
		if err := write(filepath.Join(completions, name)); err != nil {
			return err
		}
	}
	return nil
}

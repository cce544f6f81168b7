//go:build unix

package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
)

// referenceHead is the beginning of docs/cli.md, as a format with the connect timeout and the table of connection flags.
//
//go:embed testdata/cli-head.md
var referenceHead string

// TestCLIReference fails if docs/cli.md does not match the commands.
func TestCLIReference(t *testing.T) {
	t.Setenv(cli.BrokersVariable, "") // they change the flags' defaults
	t.Setenv(cli.ClientConfigVariable, "")
	want := reference(rootCommand(cli.NewSession(cli.Streams{})))
	if *update {
		if err := os.WriteFile("../../docs/cli.md", []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if read(t, "cli.md") != want {
		t.Error("docs/cli.md is stale: run go test ./cmd/millrace -run CLIReference -update")
	}
}

func reference(root *cobra.Command) string {
	client := &cobra.Command{Use: "any"}
	cli.NewSession(cli.Streams{}).AddClientCommands(&cobra.Command{}, client)
	var b strings.Builder
	fmt.Fprintf(&b, referenceHead, cli.ConnectTimeout, flagTable(client.Flags(), nil))
	root.InitDefaultCompletionCmd()
	b.WriteString("## Commands\n\n| command | purpose |\n|---|---|\n")
	for _, c := range root.Commands() {
		fmt.Fprintf(&b, "| [%s](#millrace-%[1]s) | %s |\n", c.Name(), markdown(c.Short))
	}
	for _, c := range root.Commands() {
		if c.Name() == "completion" { // cobra's own texts are for terminals
			b.WriteString("\n## millrace completion\n\nPrint the completion script for bash, zsh, fish or powershell. `--help` after the shell's name shows how to install it.\n")
			continue
		}
		describeCommand(&b, c, "##", client.Flags())
	}
	return b.String()
}

func describeCommand(b *strings.Builder, c *cobra.Command, heading string, common *pflag.FlagSet) {
	fmt.Fprintf(b, "\n%s %s\n\n", heading, c.CommandPath())
	// Indented lines at the end of a description are examples with remarks. They stay indented, as a code block.
	text, remarks, _ := strings.Cut(cmp.Or(c.Long, c.Short+"."), "\n\n  ")
	b.WriteString(regexp.MustCompile(`docs/([\w/-]+\.md)`).ReplaceAllString(markdown(text), "[$1]($1)") + "\n")
	if remarks != "" {
		b.WriteString("\n    " + strings.ReplaceAll(remarks, "\n", "\n  ") + "\n")
	}
	if !c.HasSubCommands() {
		fmt.Fprintf(b, "\nUsage: `%s`\n", strings.TrimSpace(strings.TrimPrefix(c.Parent().CommandPath(), "millrace")+" "+c.Use))
	}
	if len(c.Aliases) > 0 {
		fmt.Fprintf(b, "\nAliases: `%s`\n", strings.Join(c.Aliases, "`, `"))
	}
	if c.Example != "" {
		examples := regexp.MustCompile(`\\\n\s*`).ReplaceAllString(c.Example, "")
		fmt.Fprintf(b, "\n```%s\n```\n", strings.ReplaceAll("\n"+examples, "\n  ", "\n"))
	}
	if table := flagTable(c.LocalFlags(), common); table != "" {
		b.WriteString("\n" + table)
	}
	if c.Flags().Lookup("profile") != nil {
		b.WriteString("\nTakes the [connection flags](#connection-flags)")
		if c.Flags().Lookup("timeout") == nil {
			b.WriteString(", except `--timeout`")
		}
		b.WriteString(".\n")
	}
	for _, sub := range c.Commands() {
		describeCommand(b, sub, heading+"#", common)
	}
}

// flagTable lists the visible flags, except those that common has with the same meaning.
func flagTable(flags, common *pflag.FlagSet) string {
	rows := ""
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || common != nil && common.Lookup(f.Name) != nil && common.Lookup(f.Name).Usage == f.Usage {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		fallback := strings.Trim(f.DefValue, "[]")
		if slices.Contains([]string{"", "false", "0", "0s"}, fallback) {
			fallback = ""
		} else {
			fallback = "`" + fallback + "`"
		}
		name := "--" + f.Name
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		rows += fmt.Sprintf("| `%s` | %s | %s |\n", strings.TrimSpace(name+" "+value), fallback, markdown(usage))
	})
	if rows == "" {
		return ""
	}
	return "| flag | default | description |\n|---|---|---|\n" + rows
}

// markdown escapes the characters of help texts that Markdown would interpret.
var markdown = strings.NewReplacer("*", `\*`, "|", `\|`).Replace

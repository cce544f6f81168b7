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

// referenceHead is the beginning of docs/cli.md, as a format with the commands that do not connect, the connect timeout,
// the connection flags and the rows of the exit codes.
//
//go:embed testdata/cli-head.md
var referenceHead string

// TestCLIReference fails if docs/cli.md does not match the commands.
func TestCLIReference(t *testing.T) {
	t.Setenv(cli.BrokersVariable, "") // they change the flags' defaults
	t.Setenv(cli.ClientConfigVariable, "")
	want := reference(t, rootCommand(cli.NewSession(cli.Streams{})))
	if *update {
		if err := os.WriteFile("../../docs/cli.md", []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if read(t, "cli.md") != want {
		t.Error("docs/cli.md is stale: run go test ./cmd/millrace -run CLIReference -update")
	}
}

func reference(t *testing.T, root *cobra.Command) string {
	client := &cobra.Command{Use: "any"}
	cli.NewSession(cli.Streams{}).AddClientCommands(&cobra.Command{}, client)
	root.InitDefaultCompletionCmd()
	var b strings.Builder
	b.WriteString("## Commands\n\n")
	for _, c := range root.Commands() {
		fmt.Fprintf(&b, "- [%s](#millrace-%[1]s): %s\n", c.Name(), markdown(c.Short))
	}
	var unconnected []string
	for _, c := range root.Commands() {
		if c.Name() == "completion" { // cobra's own texts are for terminals
			b.WriteString("\n## millrace completion\n\nPrint the completion script for bash, zsh, fish or powershell. `--help` after the shell's name shows how to install it.\n")
		} else {
			describeCommand(&b, c, "##", client.Flags(), map[string]bool{})
		}
		unconnected = append(unconnected, withoutConnectionFlags(c)...)
	}
	connectionFlags := flagList(client.Flags(), nil, map[string]bool{})
	return fmt.Sprintf(referenceHead, strings.Join(unconnected, ", "), cli.ConnectTimeout, connectionFlags, exitCodeRows(t, root)) + b.String()
}

// connects reports whether c or a command below it takes the connection flags.
func connects(c *cobra.Command) bool {
	return c.Flags().Lookup("profile") != nil || slices.ContainsFunc(c.Commands(), connects)
}

// withoutConnectionFlags names the largest families of commands, from c down, in which none takes the connection flags.
func withoutConnectionFlags(c *cobra.Command) []string {
	if !connects(c) {
		return []string{"`" + strings.TrimPrefix(c.CommandPath(), "millrace ") + "`"}
	}
	var names []string
	for _, sub := range c.Commands() {
		names = append(names, withoutConnectionFlags(sub)...)
	}
	return names
}

// describeCommand writes the sections of c and its subcommands. described has the flags that its family has listed so far.
func describeCommand(b *strings.Builder, c *cobra.Command, heading string, common *pflag.FlagSet, described map[string]bool) {
	fmt.Fprintf(b, "\n%s %s\n\n", heading, c.CommandPath())
	// Indented lines at the end of a description are examples with remarks. They stay indented, as a code block.
	text, remarks, _ := strings.Cut(cmp.Or(c.Long, c.Short+"."), "\n\n  ")
	b.WriteString(regexp.MustCompile(`docs/([\w/-]+\.md)`).ReplaceAllString(markdown(text), "[$1]($1)") + "\n")
	if remarks != "" {
		b.WriteString("\n    " + strings.ReplaceAll(remarks, "\n", "\n  ") + "\n")
	}
	if effect, _, _ := strings.Cut(cli.DescribeEffect(c), " On a terminal"); effect != "" { // the conventions say that once
		b.WriteString("\n" + effect + "\n")
	}
	if !c.HasSubCommands() && c.Use != c.Name() {
		fmt.Fprintf(b, "\nUsage: `%s`\n", c.Use)
	}
	if len(c.Aliases) > 0 {
		fmt.Fprintf(b, "\nAliases: `%s`\n", strings.Join(c.Aliases, "`, `"))
	}
	if c.Example != "" {
		examples := regexp.MustCompile(`\\\n\s*`).ReplaceAllString(c.Example, "")
		fmt.Fprintf(b, "\n```%s\n```\n", strings.ReplaceAll("\n"+examples, "\n  ", "\n"))
	}
	if list := flagList(c.LocalFlags(), common, described); list != "" {
		b.WriteString("\n" + list)
	}
	if c.Flags().Lookup("profile") != nil && c.Flags().Lookup("timeout") == nil {
		b.WriteString("\nIt has no `--timeout`.\n")
	}
	for _, sub := range c.Commands() {
		describeCommand(b, sub, heading+"#", common, described)
	}
}

// flagList lists the visible flags, except those that common has with the same meaning. A flag whose line is in described is
// only named; the other lines are added to described.
func flagList(flags, common *pflag.FlagSet, described map[string]bool) string {
	list := ""
	var repeated []string
	flags.VisitAll(func(f *pflag.Flag) {
		isCommon := common != nil && common.Lookup(f.Name) != nil && common.Lookup(f.Name).Usage == f.Usage
		if f.Hidden || isCommon {
			return
		}
		line := flagLine(f)
		if described[line] {
			repeated = append(repeated, "`--"+f.Name+"`")
			return
		}
		described[line] = true
		list += line
	})
	if len(repeated) > 0 {
		list += "- " + strings.Join(repeated, ", ") + ": as above\n"
	}
	return list
}

func flagLine(f *pflag.Flag) string {
	value, usage := pflag.UnquoteUsage(f)
	name := "--" + f.Name
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	line := fmt.Sprintf("- `%s`: %s", strings.TrimSpace(name+" "+value), markdown(usage))
	if fallback := strings.Trim(f.DefValue, "[]"); !slices.Contains([]string{"", "false", "0", "0s"}, fallback) {
		line += " (default `" + fallback + "`)"
	}
	return line + "\n"
}

// markdown escapes the characters of help texts that Markdown would interpret.
var markdown = strings.NewReplacer("*", `\*`, "|", `\|`).Replace

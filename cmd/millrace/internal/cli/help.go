package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpColumns is the maximum width of help texts.
const helpColumns = 80

// Cobra's template functions are global and unsynchronized, so they are registered once.
func init() {
	cobra.AddTemplateFunc("wrapText", func(text string) string { return wrapText(text, helpColumns) })
	cobra.AddTemplateFunc("wrapFlags", wrapFlags)
	cobra.AddTemplateFunc("wrapBeside", wrapBeside)
	cobra.AddTemplateFunc("describeEffect", DescribeEffect)
}

// shapeHelp makes the help of all commands fit helpColumns, and show their effect.
func shapeHelp(root *cobra.Command) {
	root.SetHelpTemplate(strings.NewReplacer(
		"{{. | trimTrailingWhitespaces}}", "{{wrapText . | trimTrailingWhitespaces}}",
		"{{if or .Runnable", "{{with describeEffect .}}{{wrapText .}}\n\n{{end}}{{if or .Runnable",
	).Replace(root.HelpTemplate()))
	root.SetUsageTemplate(strings.NewReplacer(
		".LocalFlags.FlagUsages", "wrapFlags .LocalFlags",
		".InheritedFlags.FlagUsages", "wrapFlags .InheritedFlags",
		"for more information about a command.", "for more about a command.",
		"{{rpad .Name .NamePadding }} {{.Short}}", "{{rpad .Name .NamePadding }} {{wrapBeside .NamePadding .Short}}",
	).Replace(root.UsageTemplate()))
}

// wrapFlags describes flags. It keeps pflag from appending [=true|false] to each switch, which would take a quarter of
// the width of every description.
func wrapFlags(flags *pflag.FlagSet) string {
	shown := pflag.NewFlagSet(flags.Name(), pflag.ContinueOnError)
	shown.SortFlags = flags.SortFlags
	flags.VisitAll(func(original *pflag.Flag) {
		f := *original
		if f.Value.Type() == "bool" {
			f.Value = plainSwitch{f.Value}
		}
		shown.AddFlag(&f)
	})
	return shown.FlagUsagesWrapped(helpColumns)
}

// plainSwitch is a boolean flag that pflag shows without its values.
type plainSwitch struct{ pflag.Value }

func (plainSwitch) Type() string     { return "boolfunc" }
func (plainSwitch) IsBoolFlag() bool { return true }

// wrapText rewraps paragraphs. Indented lines, such as examples, are kept.
func wrapText(text string, columns int) string {
	var lines []string
	open := false // the last line can be continued
	for line := range strings.SplitSeq(text, "\n") {
		if line == "" || line[0] == ' ' || line[0] == '\t' {
			lines, open = append(lines, strings.Replace(line, "\t", "  ", 1)), false
			continue
		}
		for word := range strings.FieldsSeq(line) {
			last := len(lines) - 1
			if open && len(lines[last])+1+len(word) <= columns {
				lines[last] += " " + word
				continue
			}
			lines, open = append(lines, word), true
		}
	}
	return strings.Join(lines, "\n")
}

// wrapBeside wraps a command's summary next to its padded name.
func wrapBeside(padding int, text string) string {
	indent := padding + len("   ")
	return strings.ReplaceAll(wrapText(text, helpColumns-indent), "\n", "\n"+strings.Repeat(" ", indent))
}

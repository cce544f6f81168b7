// Package human formats and parses values for people: counts, sizes, rates, times, and names that clients have chosen.
//
// [ParseDuration], [ParseTime] and [ParseRate] are the only parsers of their kinds for flags, HTTP parameters, forms
// and plans, so that a value that works in one place works in all. docs/cli.md has their syntax.
//
// The names are untrusted. [Escape], [Printable] and [ShellArgument] keep them from controlling a terminal, forging
// lines of output, or injecting into a suggested command.
package human

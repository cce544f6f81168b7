// Package human formats and parses values for people: counts, sizes, rates, times, and names that clients have chosen.
//
// Those names are untrusted. [Escape], [Printable] and [ShellArgument] keep them from controlling a terminal, forging lines of
// output, or injecting into a suggested command.
package human

// Package reportfile writes a [verdict.Report] as JUnit XML, and as an HTML timeline without scripts or external
// resources. Both formats escape ids, topic names and the program's output, which are untrusted.
//
// Package millracetest must not import it, because a template makes the linker keep every method of a program.
package reportfile

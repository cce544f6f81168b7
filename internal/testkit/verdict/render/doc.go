// Package render writes a [verdict.Report] as text for a terminal, as JUnit XML, and as an HTML timeline without scripts or
// external resources. Ids, topic names and the program's output are untrusted: each format escapes them, and control
// characters are written as in JSON.
//
// The wasip1 target has only the text, because a template makes the linker keep every method of the program.
package render

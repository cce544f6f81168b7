// Package render writes a [verdict.Report] as text for a terminal, and has the wording that package reportfile shares.
// Ids, topic names and the program's output are untrusted, so control characters are written as in JSON.
package render

// Package schematext shows schemas to people: it indents their text, and compares two texts line by line. The console and the command
// line share it.
//
// Both take bounded time and memory on any text, since a stored schema need not be valid.
package schematext

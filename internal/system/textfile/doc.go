// Package textfile decodes text to UTF-8 without a byte-order mark. Text is UTF-8, or UTF-16 with a byte-order mark,
// and its lines end in LF or CRLF.
//
// Every text file given to a command is read through it. [ReadFile] and [Decode] validate a whole text. [Load] leaves
// bytes that are not UTF-8 to the caller's parser. [NewReader] streams input of any size, and keeps its line endings.
package textfile

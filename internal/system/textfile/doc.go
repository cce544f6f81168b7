// Package textfile decodes text files to UTF-8 without a byte-order mark. It accepts UTF-8, UTF-16 and UTF-32, with LF or CRLF
// line endings.
//
// Every text file given to a command is read through it. [ReadFile] reads and validates a whole file. [Load] leaves validation
// to the caller's parser. [NewReader] streams input of any size, and keeps its line endings.
package textfile

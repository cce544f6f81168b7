// Command apicheck prints the exported API of Millrace's public packages, one declaration per line, in the format of Go's own api
// directory.
//
//	go run ./cmd/dev/apicheck [MODULE DIRECTORY]
//
// Its test compares the output with the files in api/: a listed line must still exist, and a new one must be listed. An interface
// has one line with all of its method names, so adding a method to it fails, as it would break its implementations.
//
// A type that is an alias of a type in an internal package is listed as if it were declared in the public package. Moving code
// behind an alias therefore changes no line.
package main

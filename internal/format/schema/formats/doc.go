// Package formats selects a schema's parser by its type.
//
// All parsing of untrusted schemas goes through [Parse]. A parse cannot be interrupted, so at most two run at once in a process,
// which bounds the CPU and memory that uploads take from the broker. A panic in a library becomes an error.
package formats

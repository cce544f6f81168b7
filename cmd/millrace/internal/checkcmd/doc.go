// Package checkcmd implements `millrace check`, which runs package linearizability on a history file.
package checkcmd

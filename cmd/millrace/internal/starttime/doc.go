// Package starttime records when a command began, for commands that must not affect what happened later.
//
// Initializing the binary's packages can take hundreds of milliseconds on a busy machine. Go initializes a package as soon as
// its imports are ready, so this one comes before nearly all others as long as it imports only context and time.
package starttime

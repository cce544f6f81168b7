// Package cli is the framework of the millrace commands.
//
// A [Session] holds what the commands of one invocation share: the streams, the global flags and the connection settings. A command
// is a function that takes the session and returns a *cobra.Command. It calls [Session.Do] for a client of package admin, and
// prints the result with [Session.Print], a [List] or a [Table], which take care of --json and of escaping. It returns errors
// as they are: [Session.Execute] turns them into a message, a hint and an exit code.
//
// Every command declares its [Effect] where it is defined: it reads, changes or destroys. The help and the reference show that, and
// a command that destroys asks on a terminal.
package cli

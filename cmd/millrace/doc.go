// Command millrace is the broker and its command-line client. docs/cli.md is the reference of all commands and exit codes.
//
// The client commands use a public Kafka client library, so most of them work with any Kafka-compatible broker. Results go to
// standard output, as text or with --json as one JSON value (consume: one per line). Errors go to standard error, with a hint.
//
// This package only lists the commands. Each family is a package below internal, built on internal/cli. Requests to a cluster and
// the conclusions drawn from them belong in millrace/internal/client/admin. To add a command, write a function that takes the
// *cli.Session, add it to its family or to rootCommand, and run `go test ./cmd/millrace -run CLIReference -update`. A
// top-level command belongs in helpGroups. Every command declares its effect (cli.Effect), and one that destroys needs a case
// in destroyingLines.
package main

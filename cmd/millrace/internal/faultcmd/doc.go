// Package faultcmd implements `millrace fault`, the client of the HTTP API of `millrace start --faults` (internal/testkit/faultapi). Each
// subcommand that needs the cluster is one request.
package faultcmd

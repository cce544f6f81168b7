// Package offline inspects and repairs the data directory of a stopped broker, for the `millrace recover` commands.
// Each function holds the directory's lock while it runs, and starts no shard.
package offline

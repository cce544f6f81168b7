// Package applycmd implements `millrace apply`, `millrace export` and `millrace start --apply`. The logic is in
// millrace/internal/client/apply; this package connects it to a cluster and a Schema Registry, and prints its results.
package applycmd

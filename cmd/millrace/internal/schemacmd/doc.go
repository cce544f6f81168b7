// Package schemacmd implements `millrace schema`. Except for the check and repair of the registry itself, the commands use only
// Confluent's API, so they also work with other registries.
package schemacmd

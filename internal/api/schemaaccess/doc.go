// Package schemaaccess has the rule by which ACLs authorize subjects and schemas (decision 28). The Schema Registry
// applies it to requests, and the broker to what tables and validation errors reveal of a schema. It does no I/O.
package schemaaccess

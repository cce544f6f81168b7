// Package registry is the Schema Registry as a service for the HTTP APIs. It adds parsing, authorization and the audit log to the
// decisions of node/schemas.
//
// A schema found by its id is returned from the broker's own image at once, because it never changes. Every other read, and above
// all "not found", first waits until the image holds all acknowledged writes. If the log's leader cannot confirm that within a
// second, the read uses what is here and reports it through [OnStale].
//
// Kafka has no resource type for subjects. The subjects T-key and T-value take the permissions of topic T: DESCRIBE to read, WRITE to
// register and to soft-delete. Everything else needs DESCRIBE or ALTER on the cluster. Reading by id needs no permission.
//
// Refusals are of type [*Error].
package registry

// Package registry is the Schema Registry as a service for the HTTP APIs. It adds parsing, authorization and the audit log to the
// decisions of node/schemas.
//
// An exact match of an id is returned from the broker's own image at once, because it never changes. Every other read, and above
// all "not found", first waits until the image holds all acknowledged writes. If the log's leader cannot confirm that within a
// second, the read uses what is here and reports it through [OnStale]. Such an image shows only what exists, so a refusal or an
// empty list becomes the status 503, as does every read before the broker has loaded an image (freshness.go).
//
// An ACL on a subject is one on the TOPIC resource "subject:NAME". Without one, a topic's subjects take its permissions for reading,
// registering and soft-deleting, and everything else needs DESCRIBE or ALTER on the cluster (access.go). An id or a GUID
// is readable through any subject that has it or refers to it.
//
// Refusals are of type [*Error].
package registry

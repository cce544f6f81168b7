// Package faultapi is the JSON HTTP API of `millrace start --faults`. It exposes a testcluster.Cluster and a faultrule.Injector to
// tests in any language; docs/testing/faults.md lists the routes.
//
// The API has no authentication, so it listens on loopback only. It serves no page, and therefore refuses every request that a
// web page has caused, and every Host header that is not a loopback name (DNS rebinding).
//
// A response is sent when the operation has taken effect. Bodies are JSON whatever their Content-Type, so that `curl -d` works.
// Unknown fields and query parameters are errors, since a misspelled selector would widen a rule. An error is {"error": "..."}.
package faultapi

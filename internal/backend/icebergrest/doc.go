// Package icebergrest is a client of an Iceberg REST catalog, with bearer, OAuth 2 or AWS SigV4 authentication.
//
// It never resends a commit and follows no redirect. Credentials go only to the configured URLs. Storage credentials
// that a catalog vends are not used.
package icebergrest

// Package gcsstore implements host.Bucket for Google Cloud Storage, by its XML API with a bearer token (decision 64).
// A request is repeated only once, with a new token after the old one was rejected.
package gcsstore

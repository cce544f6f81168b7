// Package objectstore implements host.Bucket for S3, Google Cloud Storage, Azure Blob Storage and a directory. Retries and
// rate limits are the simulated code's. A deadline is extended while the request makes progress. docs/object-stores.md
// describes the URLs, and contract_test.go has what every driver must do. Decision 63 explains the Azure driver.
//
// By default, S3 requests use what every S3-compatible store has: single PUTs, ranged GETs, ListObjectsV2 and single
// DELETEs, without checksum headers. A PUT is repeated only to adapt to the store: without a condition that it does
// not implement, with a checksum that it demands, or with the right checksum after it has rejected a wrong one.
//
// Google Cloud Storage is reached by its XML API with a bearer token (decision 64). A request is repeated only once,
// with a new token after the old one was rejected.
//
// A successful status alone is no evidence, because a gateway's page has one too. A listing, a download and the
// confirmation of a write must each have the form that a store gives it.
//
// Open, Get and List never write.
package objectstore

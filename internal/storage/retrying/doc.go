// Package retrying is the one policy for requests to an object store: deadlines, retries with backoff, Retry-After, the
// verification of uploads, and counters. A [Bucket] applies it to a host.Bucket, whose calls are single requests.
// docs/object-stores.md has the figures.
//
// Tiered storage and backups use it through remote.Client, and tables directly. Package relay does not: when a request
// fails, it sends the records over the link, which is faster than a retry.
//
// # Repeating a request
//
// A request that failed may have taken effect, or may still do so. Repeating it is safe because every attempt carries the
// same bytes. Only a conditional PUT can notice its own earlier attempt, and [Bucket.Put] does not report that as a conflict.
// The commit of a table is not a request to the bucket, and is never repeated here.
package retrying

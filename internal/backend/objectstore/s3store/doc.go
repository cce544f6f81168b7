// Package s3store implements host.Bucket for Amazon S3 and compatible stores.
//
// By default, its requests use what every S3-compatible store has: single PUTs, ranged GETs, ListObjectsV2 and single
// DELETEs, without checksum headers. A PUT is repeated only to adapt to the store: without a condition that it does
// not implement, with a checksum that it demands, or with the right checksum after it has rejected a wrong one.
package s3store

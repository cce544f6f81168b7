// Package bucketio has what the drivers of object stores and the broker share beyond host.Bucket: listings by the
// store's own continuation tokens, and the error of a full bucket.
//
// A listing is complete or fails, and has no order. docs/decisions/0068 has the reasons.
package bucketio

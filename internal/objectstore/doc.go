// Package objectstore implements host.Bucket for S3 and for a directory. It sends each request once: retries, deadlines and
// limits are the simulated code's.
//
// Requests use what every S3-compatible store has: single PUTs, ranged GETs, ListObjectsV2 and single DELETEs, without the newer
// checksum headers. A conditional PUT that the store does not implement is repeated without its condition.
package objectstore

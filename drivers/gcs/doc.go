// Package gcs lets an embedded broker use Google Cloud Storage, by gs:// URLs.
//
//	import _ "millrace/drivers/gcs"
//
// The package is empty under `millrace sim test`.
package gcs

// Package s3 lets an embedded broker use Amazon S3 and compatible stores, by s3:// URLs. It also signs the
// requests of tables with table.catalog.auth=sigv4.
//
//	import _ "millrace/drivers/s3"
//
// The package is empty under `millrace sim test`.
package s3

// Package tables lets an embedded broker write Iceberg tables. Tables in a cloud also need the driver of that cloud.
//
//	import _ "millrace/drivers/tables"
//
// The package is empty under `millrace sim test`.
package tables

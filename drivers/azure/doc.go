// Package azure lets an embedded broker use Azure Blob Storage, by az:// URLs.
//
//	import _ "millrace/drivers/azure"
//
// The package is empty under `millrace sim test`.
package azure

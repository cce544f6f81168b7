// Package console lets an embedded broker serve the web console.
//
//	import _ "millrace/drivers/console"
//
// The package is empty under `millrace sim test`.
package console

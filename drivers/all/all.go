// Package all gives an embedded broker every driver that the binary has: the clouds' object stores, Amazon MSK's IAM,
// Iceberg tables and the console.
//
//	import _ "millrace/drivers/all"
//
// A program that imports only the packages that it needs compiles faster, and requires fewer modules.
package all

import (
	_ "millrace/drivers/azure" // each package registers its driver
	_ "millrace/drivers/console"
	_ "millrace/drivers/gcs"
	_ "millrace/drivers/mskiam"
	_ "millrace/drivers/s3"
	_ "millrace/drivers/tables"
)

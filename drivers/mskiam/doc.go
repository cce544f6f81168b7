// Package mskiam lets the mirrors of an embedded broker authenticate at Amazon MSK with sasl.mechanism=AWS_MSK_IAM.
//
//	import _ "millrace/drivers/mskiam"
//
// The package is empty under `millrace sim test`.
package mskiam

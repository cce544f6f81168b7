// Package driver lets the parts of Millrace that need large libraries register themselves, as the drivers of
// database/sql do, so that a program compiles only those that it imports (decision 162).
//
// The package that uses such a part declares a [Slot] for it. A public package below drivers fills the slot in its init
// function. While a slot is empty, its error gives the import line.
package driver

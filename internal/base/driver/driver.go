package driver

import (
	"fmt"
	"runtime"
)

// directory has the public packages that register the drivers.
const directory = "millrace/drivers/"

// Name identifies a driver to users.
type Name struct{ feature, pkg string }

// The drivers.
var (
	S3      = Name{"S3", "s3"}
	SigV4   = Name{"AWS's signatures", "s3"}
	GCS     = Name{"Google Cloud Storage", "gcs"}
	Azure   = Name{"Azure Blob Storage", "azure"}
	MSKIAM  = Name{"AWS_MSK_IAM", "mskiam"}
	Tables  = Name{"Iceberg tables", "tables"}
	Console = Name{"the console", "console"}
)

// MissingError means that the program has not imported a driver that it needs.
type MissingError struct{ Driver Name }

func (e *MissingError) Error() string {
	if runtime.GOOS == "wasip1" { // the import would not help, since the packages are empty there
		return "the WebAssembly build, which `millrace sim test` runs, has no driver for " + e.Driver.feature
	}
	return fmt.Sprintf("the broker's program has no driver for %s; add to it: import _ %q",
		e.Driver.feature, directory+e.Driver.pkg)
}

// Slot holds the implementation of a driver. It changes only while packages are initialized, so it needs no lock.
type Slot[T any] struct {
	implementation T
	missing        error
}

// NewSlot returns an empty slot.
func NewSlot[T any](name Name) *Slot[T] { return &Slot[T]{missing: &MissingError{name}} }

// Register fills the slot. It must be called before any broker starts.
func (s *Slot[T]) Register(implementation T) { s.implementation, s.missing = implementation, nil }

// Get returns the implementation, or a *MissingError.
func (s *Slot[T]) Get() (T, error) { return s.implementation, s.missing }

// Check returns the error of Get.
func (s *Slot[T]) Check() error { return s.missing }

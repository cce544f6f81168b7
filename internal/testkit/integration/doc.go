// Package integration holds the tests of other packages that need a running broker. They share one test binary,
// because each further one links the whole broker, and recompiles the packages between it and the package under test.
package integration

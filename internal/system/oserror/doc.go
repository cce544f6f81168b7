// Package oserror classifies the errors of the operating system (decision 50).
//
// Windows has its own error numbers, and errors.Is does not match them with the POSIX names of package syscall: a refused
// connection is WSAECONNREFUSED there, and never syscall.ECONNREFUSED. Code that runs on every system asks this package
// instead. The POSIX names match on Windows too, because the in-memory network of the test cluster returns them.
package oserror

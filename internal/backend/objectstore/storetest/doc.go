// Package storetest has the tests that every driver of an object store must pass, and their helpers. Each driver's
// package runs them on its mock. This package's own TestContract runs them on a real server that its flags name.
package storetest

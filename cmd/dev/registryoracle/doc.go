// Command registryoracle compares Millrace's Schema Registry API with Karapace's.
//
// It starts a Millrace broker, and sends the requests of script.go to it and to a running Karapace, which must be empty.
// The responses are compared field by field (compare.go). A difference that known.go does not explain fails the run, and so
// does an entry of known.go that explains nothing.
//
// The two registries may assign different numbers, so an id is replaced by the name of the step that first received it. The
// comparison still shows whether two registrations have the same id.
package main

// Package foreigntext recognizes the errors of libraries and of Apache Kafka that have neither a type nor a code.
//
// The tests provoke each library's real error, so that an upgrade which rewords one fails there. Kafka's messages are
// met by cmd/dev/compat.
package foreigntext

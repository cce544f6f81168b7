// Package source is a mirror's Kafka client. It sends the requests of a consumer and of an administrator, in
// versions from Apache Kafka 2.1 on. TLS and SASL are below the host interface, in a host.Dialer.
package source

// Package clientconfig reads a Kafka client's properties: bootstrap brokers, TLS and SASL authentication.
//
// It uses the Java client's names, and also accepts librdkafka's. [Load] reads a file, [Parse] takes parsed properties, and
// [Config.Options] configures franz-go. Unrelated settings such as acks are ignored, so a file can be shared with applications.
package clientconfig

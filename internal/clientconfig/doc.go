// Package clientconfig reads the properties of a Kafka client: how it reaches brokers, whom it trusts, and as whom it logs in.
//
// The names are those of Java's clients. librdkafka's names for the same things are read, too, so that its files need no second
// copy. [Load] reads a file, [Parse] what was read; [Config.Options] are for franz-go. Settings of other things, such as acks,
// are passed over: a file may be shared with programs.
package clientconfig

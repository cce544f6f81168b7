// Package relay gives one start of a client program broker addresses of its own. Closing them cuts the program off from
// the cluster as a crash would, although its goroutines still run, and holding them stands for a pause.
//
// A [Relay] has a listener for each broker, and copies whole frames between each accepted connection and that broker.
// It replaces the brokers' addresses in all responses (addresses.go), so a client that knows only the relay never
// leaves it. It knows neither TLS nor the raw tokens of SaslHandshake version 0.
package relay

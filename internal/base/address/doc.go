// Package address parses the addresses in configs and flags, for brokers and commands. It does no I/O.
package address

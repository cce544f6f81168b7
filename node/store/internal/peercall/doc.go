// Package peercall makes the calls (RPCs) of a store to other nodes. It has their numbers, and decodes their fields.
// The comment of package store specifies the formats.
package peercall

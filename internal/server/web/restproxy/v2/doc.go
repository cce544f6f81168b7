// Package v2 serves version 2 of Confluent's REST Proxy API: metadata, produce, and consumer instances.
//
// An instance lives in the memory of the broker that created it, under its user, group and name. Another broker asks its peers once
// where it is, and relays requests there.
package v2

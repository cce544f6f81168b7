// Package keystore reads the certificates and keys that Kafka's ssl settings refer to, in PEM, PKCS12 and JKS
// format. It also formats distinguished names as Java does, because ACLs and principal mapping rules are
// matched against them.
//
//	Source (settings) → Read → Store{Certificate, Trusted}
//
// The format of a store is detected from its content. PEM is preferred; the others ease migration from Kafka.
package keystore

// Package icebergapi serves the built-in catalog's tables as a read-only Iceberg REST catalog.
//
// Clients authenticate as for the other HTTP APIs, and see the tables of the topics that they may read. They configure
// their own access to the object store. The catalog sends no credentials, and no endpoint: that would override the
// reader's, who may reach the store under another address than the brokers do.
package icebergapi

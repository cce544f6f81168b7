// Package objectstore opens a host.Bucket by its URL, and implements it for a directory. The packages s3store, gcsstore
// and azurestore implement it for the clouds, in a program that has registered them (decision 162). Retries and rate
// limits are the simulated code's. A deadline is extended while the request makes progress. docs/object-stores.md
// describes the URLs, and package storetest has what every driver must do.
//
// Open, Get and List never write.
package objectstore

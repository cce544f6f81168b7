// Package gcsmock is Google Cloud Storage in memory, for tests. It follows Google's documentation, and has never been
// compared with the service. The product does not link it.
//
// One loopback address serves:
//
//   - the XML API: single uploads with checksums, generation conditions and storage classes; ranged downloads;
//     listings; deletions; and the limit of one write a second to a name
//   - the part of the JSON API that readers of tables need, and a bucket's soft deletion and versioning settings
//   - access tokens: for a service account's key, by the exchange of a federated token with or without impersonation,
//     and as the metadata server
//
// Every storage request needs a token that the server has issued.
package gcsmock

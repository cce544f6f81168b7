// Package clusteradmin serves the APIs with which clients discover the cluster (ApiVersions, Metadata, FindCoordinator) and operators
// manage it: topics, configs, feature levels, log directories, leader elections, the controller quorum and broker removal.
//
// Tagged fields extend some of them for the millrace command: cluster health (health.go), the explanation of an offset
// (explain.go) and recovery from quorum loss (recover.go).
package clusteradmin

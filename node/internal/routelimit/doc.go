// Package routelimit takes topics off replication.route=bucket while the bucket's latency limits their producers.
//
// A [Producer] watches the requests of one connection (producer.go, window.go, record_age.go). If it is limited, its shards commit over
// links at once, and the broker reports its topics to the controller (feature.go). The controller records them in the
// cluster metadata, which moves their partitions to lanes with the route mixed, and removes the record when the reports
// have ended (controller.go). Decision 62 has the reasons.
//
// The record is the document catalog.RouteLimited.
package routelimit

// Package tiering moves the segments of tiered topics to the object store. Package remote has the formats, package
// partition the reads, and package buckets the ownership of the bucket and all deletions.
//
// # Tasks
//
// They work only while the cluster owns the bucket.
//
//	scheduler  has the local replicas apply local retention, and starts a worker for each led partition with something to do
//	worker     takes the steps of one partition, one at a time: roll, upload, publish, merge, check, turn off (plan.go)
//	retire     turns the retired uploads of led partitions, and purged topics, into decisions to delete them (retire.go)
//	orphans    on the active controller, reports the objects that the cluster does not know (orphans.go)
//
// Each step follows from the partition's replicated state, so a new leader just continues.
//
// # The life of an upload
//
//	pending -> listed -> retired -> decided -> deleted
//
// An upload is recorded as pending (remote.Ledger) before its first object is written, and only a pending upload can be
// listed. The entry that abandons it, or that takes it off the list, retires it on every replica. Nothing is inferred
// from a listing of the bucket.
//
// # Objects besides extents
//
// They are JSON with a checksum (remote.Client.PutJSON), and let a restore add what no backup has.
//
//	topics/<topic id>/topic                            a Topic
//	lists/<topic id>/<partition>/list-<claim>-<token>  a PublishedList, since feature level 7; see buckets.ListGeneration
package tiering

// Package tiering moves the segments of tiered topics to the object store, and deletes the objects that nothing needs. Package
// remote has the formats, and package partition the reads.
//
// # Tasks
//
//	claim      checks that the bucket belongs to this cluster (claim.go). Without that, nothing is uploaded, deleted or evicted
//	scheduler  has the local replicas apply local retention, and starts a worker for each led partition with something to do
//	worker     takes the steps of one partition, one at a time: roll, upload, merge, sweep, turn off (plan.go)
//	topics     on the active controller, deletes the objects of deleted topics (topics.go)
//
// Each step follows from the partition's replicated state, so a new leader just continues.
//
// # Safety of deletions
//
// An extent is listed only by the leader whose epoch is in its name, and only after all of it was read back. A leader that has
// no upload in flight therefore knows that an unlisted object of its own epoch or an earlier one will never be listed, even if
// that leader has been deposed. No clock and no conditional write is involved.
//
// A recovery that accepts a loss can take a list or the cluster metadata back in time. Unlisted objects may then hold the only
// copy of records, so catalog.RemoteHold keeps them until an operator has run a check.
//
// # Objects besides extents
//
// They are JSON with a checksum (remote.Client.PutJSON).
//
//	claims/<number>          a Claim; the highest number counts
//	topics/<topic id>/topic  a Topic, with which a restore needs no backup
//	test/<random>            what `millrace remote test` writes and deletes
package tiering
